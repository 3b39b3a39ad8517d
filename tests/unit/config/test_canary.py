"""Tests that no view of a message, log or capture shows a secret unless the user asks for it (C8).

A canary stands in for the secret. Add a row to ``VIEWS`` for each new way of showing a message.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Callable
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.constants import METADATA_TOPIC_ID
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import ConfigRecord, FetchResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.static_configs.register_broker_record import RegisterBrokerRecord
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records import Record, encode_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect import kafkaproto_command as kafkaproto_tool
from tests.unit.captures.conversations import build_pcap
from tests.unit.config.canary import (
    BROKER,
    CANARY,
    CODEC,
    MESSAGES,
    SECRET_NAMES,
    encode_latest,
    get_latest_version,
    leaks,
)

Capture = pytest.CaptureFixture[str]

SHOW_SECRETS = True
HIDE_SECRETS = False
REQUEST_KINDS = [kind for kind, build in MESSAGES.items() if build("any.config").schema().kind is MessageKind.REQUEST]


def test_leak_detection_finds_the_canary_in_every_encoding() -> None:
    raw = b"before " + CANARY.encode() + b" behind"
    for text in (raw.decode(), raw.hex(" "), raw.hex(), base64.b64encode(raw).decode(), repr(raw)):
        assert leaks(text)
    assert not leaks("canary")


def _explain(message: Message, data: bytes | None = None) -> kafkaproto.Explanation:
    return CODEC.explain(message.NAME, get_latest_version(message), encode_latest(message) if data is None else data)


def _render_invalid(message: Message, data: bytes, show: bool) -> str:
    """Render the explanation of invalid bytes. Its ``str`` can never show secrets, so ``show`` gives only JSON."""
    explanation = _explain(message, data)
    assert explanation.fault is not None
    json_view = str(explanation.to_json(show_secrets=show))
    if show:
        return json_view
    return f"{explanation} {json_view}"


def _render_json(message: Message, *, show: bool) -> str:
    form = CODEC.to_json(message, get_latest_version(message))
    if not show:
        hide_in_form(message, form)
    return json.dumps(form)


def _make_tool_view(command: str, *options: str) -> Callable[[Message, bool, Capture], str]:
    """Return a view that runs the tool, and checks that it mentions --show-secrets exactly when it hides values."""

    def run(message: Message, show: bool, capture: Capture) -> str:
        arguments = [command, message.NAME, str(get_latest_version(message)), encode_latest(message).hex(), *options]
        if show:
            arguments.append("--show-secrets")
        exit_code = kafkaproto_tool.main(["--overlay", "static-configs", *arguments])
        assert exit_code in (0, 1)
        out, err = capture.readouterr()
        assert ("--show-secrets shows" in err) is not show
        return f"{out} {err}"

    return run


# Each view takes a message, whether to show secrets, and the output capture.
VIEWS: dict[str, Callable[[Message, bool, Capture], str]] = {
    "explanation": lambda message, show, _: plain_text(_explain(message), show_secrets=show),
    "explanation in full": lambda message, show, _: plain_text(_explain(message), full=True, show_secrets=show),
    "explanation as JSON": lambda message, show, _: str(_explain(message).to_json(show_secrets=show)),
    "a byte too few": lambda message, show, _: _render_invalid(message, encode_latest(message)[:-1], show),
    "a byte too many": lambda message, show, _: _render_invalid(message, encode_latest(message) + b"x", show),
    "JSON form": lambda message, show, _: _render_json(message, show=show),
    "explain": _make_tool_view("explain"),
    "explain --full": _make_tool_view("explain", "--full"),
    "explain --format json": _make_tool_view("explain", "--format", "json"),
    "decode": _make_tool_view("decode"),
    "decode --compact": _make_tool_view("decode", "--compact"),
}


@pytest.mark.parametrize("name", SECRET_NAMES)
@pytest.mark.parametrize("kind", MESSAGES)
@pytest.mark.parametrize("view", VIEWS)
def test_view_shows_a_secret_only_on_request(view: str, kind: str, name: str, capsys: Capture) -> None:
    message = MESSAGES[kind](name)
    render = VIEWS[view]
    assert not leaks(render(message, HIDE_SECRETS, capsys))
    assert leaks(render(message, SHOW_SECRETS, capsys))


@pytest.mark.parametrize("name", SECRET_NAMES)
@pytest.mark.parametrize("kind", MESSAGES)
def test_repr_hides_secrets(kind: str, name: str) -> None:
    message = MESSAGES[kind](name)
    explained = _explain(message)
    assert leaks(str(encode_latest(message)))
    assert not leaks(f"{message} {message!r} {explained} {explained!r} {explained.rows!r}")


@pytest.mark.parametrize("name", SECRET_NAMES)
@pytest.mark.parametrize("kind", REQUEST_KINDS)
def test_decoded_and_explained_request_frames_hide_secrets(kind: str, name: str) -> None:
    request = MESSAGES[kind](name)
    frame = CODEC.encode_request(request, get_latest_version(request))
    assert not leaks(f"{CODEC.decode_request(frame)!r} {CODEC.explain_request(frame)}")


def test_encode_warns_about_values_that_decode_hid(capsys: Capture) -> None:
    record = ConfigRecord(resource_type=BROKER, resource_name="1", name="my.own", value=CANARY)
    data = encode_latest(record).hex()
    assert kafkaproto_tool.main(["decode", "ConfigRecord", "0", data]) == 0
    out, err = capsys.readouterr()
    assert err == "kafkaproto: hidden: 1 value; --show-secrets shows them\n"
    assert kafkaproto_tool.main(["encode", "ConfigRecord", "0", out]) == 0
    assert "[hidden]" in capsys.readouterr().err


def test_record_decoded_with_its_secrets_round_trips_without_a_warning(capsys: Capture) -> None:
    record = ConfigRecord(resource_type=BROKER, resource_name="1", name="my.own", value=CANARY)
    data = encode_latest(record).hex()
    assert kafkaproto_tool.main(["decode", "ConfigRecord", "0", data, "--show-secrets"]) == 0
    out, err = capsys.readouterr()
    assert err == ""
    assert kafkaproto_tool.main(["encode", "ConfigRecord", "0", out]) == 0
    assert capsys.readouterr() == (f"{data}\n", "")


@pytest.mark.parametrize(
    "options",
    [
        (),
        ("--format", "json"),
        ("--deep-iteration", "--print-data-log"),
    ],
    ids=str,
)
@pytest.mark.parametrize("directory", ["__cluster_metadata-0", "elsewhere-0"])
@pytest.mark.parametrize("kind", ["record", "registration record"])
def test_dump_shows_a_secret_only_on_request(
    kind: str, directory: str, options: tuple[str, ...], tmp_path: Path, capsys: Capture
) -> None:
    """This also holds for a metadata log in a directory with another name."""
    messages = [MESSAGES[kind](name) for name in SECRET_NAMES]
    records = [
        Record(encode_metadata_record(CODEC, message, get_latest_version(message)), offset=offset)
        for offset, message in enumerate(messages)
    ]
    file = tmp_path / directory / f"{0:020}.log"
    file.parent.mkdir()
    file.write_bytes(encode_batch(records))
    arguments = [str(file), *options]
    if directory != "__cluster_metadata-0":
        # The records of other topics are printed only on request.
        arguments.append("--print-data-log")

    assert dump_log.main(arguments) == 0
    out, err = capsys.readouterr()
    assert not leaks(out + err)
    assert out.count("[hidden]") == 3
    assert err == "dump-log: hidden: 3 values; --show-secrets shows them\n"

    assert dump_log.main([*arguments, "--show-secrets"]) == 0
    out, err = capsys.readouterr()
    assert out.count(CANARY) == 3
    assert err == ""


def _encode_exchange(message: Message) -> tuple[bytes, bytes]:
    """Encode a request and its response, one of which is the message. A record is wrapped in a Fetch response."""
    version = get_latest_version(message)
    if isinstance(message, ConfigRecord | RegisterBrokerRecord):
        batch = encode_batch([Record(encode_metadata_record(CODEC, message, version))])
        topic = FetchableTopicResponse(topic_id=METADATA_TOPIC_ID, partitions=[PartitionData(records=batch)])
        message = FetchResponse(responses=[topic])
        version = 17
    api_key = message.schema().api_key
    if message.schema().kind is MessageKind.REQUEST:
        request = message
        response = CODEC.response(api_key)()
    else:
        request = CODEC.request(api_key)()
        response = message
    return CODEC.encode_request(request, version), CODEC.encode_response(response, version, correlation_id=0)


def test_capture_shows_a_secret_only_on_request(tmp_path: Path, capsys: Capture) -> None:
    """This covers both the list of requests and each request shown with ``--open``."""
    messages = [build(name) for build in MESSAGES.values() for name in SECRET_NAMES]
    file = tmp_path / "all.pcap"
    file.write_bytes(build_pcap(frame for message in messages for frame in _encode_exchange(message)))
    arguments = ["--overlay", "static-configs", "explain", "--file", str(file)]

    def run_explain(*options: str) -> str:
        assert kafkaproto_tool.main([*arguments, *options]) == 0
        out, err = capsys.readouterr()
        return f"{out} {err}"

    assert not leaks(run_explain())
    assert not leaks(run_explain("--full"))
    assert not leaks(run_explain("--format", "json"))
    assert leaks(run_explain("--format", "json", "--show-secrets"))
    for number in range(1, len(messages) + 1):
        for options in ((), ("--full",), ("--format", "json")):
            assert not leaks(run_explain("--open", str(number), *options))
            assert leaks(run_explain("--open", str(number), *options, "--show-secrets"))

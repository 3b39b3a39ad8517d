"""Tests that no view of a message shows a secret unless the user asks for it.

A canary stands in for the secret. Add a test for each new way of showing a message.
An unknown config, such as "my.own", counts as secret.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import base64
import json

import pytest

import kafkaproto
from kafkaproto.config.secrets import hide_in_form
from kafkaproto.explanation.text import plain_text
from kafkaproto.messages import ConfigRecord
from kafkaproto.messages.base import Message
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import kafkaproto_command as kafkaproto_tool
from tests.support.codec.canary import (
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

REQUEST_KINDS = [kind for kind, build in MESSAGES.items() if build("any.config").schema().kind is MessageKind.REQUEST]


def _explain(message: Message, data: bytes | None = None) -> kafkaproto.Explanation:
    """Explain the message's bytes, or ``data`` in their place."""
    if data is None:
        data = encode_latest(message)
    return CODEC.explain(message.NAME, get_latest_version(message), data)


@pytest.fixture(params=SECRET_NAMES)
def secret_name(request) -> str:
    return request.param


@pytest.fixture(params=MESSAGES)
def message(request, secret_name) -> Message:
    """Each kind of message, with the canary as the value of each secret config."""
    return MESSAGES[request.param](secret_name)


@pytest.mark.parametrize("full", [False, True], ids=["abridged", "full"])
def test_text_explanation_shows_a_secret_only_on_request(message, full):
    explanation = _explain(message)
    assert not leaks(plain_text(explanation, full=full, show_secrets=False))
    assert leaks(plain_text(explanation, full=full, show_secrets=True))


def test_json_explanation_shows_a_secret_only_on_request(message):
    explanation = _explain(message)
    assert not leaks(str(explanation.to_json(show_secrets=False)))
    assert leaks(str(explanation.to_json(show_secrets=True)))


@pytest.mark.parametrize(
    "damage",
    [pytest.param(lambda data: data[:-1], id="truncated"), pytest.param(lambda data: data + b"x", id="trailing byte")],
)
def test_explanation_of_invalid_bytes_shows_a_secret_only_on_request(message, damage):
    explanation = _explain(message, damage(encode_latest(message)))
    assert explanation.fault is not None
    assert not leaks(f"{explanation} {explanation.to_json(show_secrets=False)}")
    assert leaks(str(explanation.to_json(show_secrets=True)))


def test_hide_in_form_removes_the_secret_from_the_json_form(message):
    form = CODEC.to_json(message, get_latest_version(message))
    assert leaks(json.dumps(form))
    hide_in_form(message, form)
    assert not leaks(json.dumps(form))


@pytest.mark.parametrize(
    "command_line", ["explain", "explain --full", "explain --format json", "decode", "decode --compact"]
)
def test_tool_shows_a_secret_only_on_request(message, command_line, capsys):
    command, *options = command_line.split()
    version = str(get_latest_version(message))
    arguments = ["--overlay", "static-configs", command, message.NAME, version, encode_latest(message).hex(), *options]

    assert kafkaproto_tool.main(arguments) == 0
    out, err = capsys.readouterr()
    assert not leaks(f"{out} {err}")
    assert "--show-secrets shows" in err

    assert kafkaproto_tool.main([*arguments, "--show-secrets"]) == 0
    out, err = capsys.readouterr()
    assert leaks(f"{out} {err}")
    assert "--show-secrets shows" not in err


def test_repr_hides_secrets(message) -> None:
    explained = _explain(message)
    assert leaks(str(encode_latest(message)))
    assert not leaks(f"{message} {message!r} {explained} {explained!r} {explained.rows!r}")


@pytest.mark.parametrize("name", SECRET_NAMES)
@pytest.mark.parametrize("kind", REQUEST_KINDS)
def test_decoded_and_explained_request_frames_hide_secrets(kind: str, name: str) -> None:
    request = MESSAGES[kind](name)
    frame = CODEC.encode_request(request, get_latest_version(request))
    assert not leaks(f"{CODEC.decode_request(frame)!r} {CODEC.explain_request(frame)}")


def test_leak_detection_finds_the_canary_in_every_encoding() -> None:
    raw = b"before " + CANARY.encode() + b" behind"
    for text in (raw.decode(), raw.hex(" "), raw.hex(), base64.b64encode(raw).decode(), repr(raw)):
        assert leaks(text)
    assert not leaks("canary")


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

"""Tests that the tools show a secret in a log segment or packet capture only on request.

A canary stands in for the secret. ``MESSAGES`` builds each kind of message that can carry it.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.messages import ConfigRecord, FetchResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.static_configs.register_broker_record import RegisterBrokerRecord
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records import Record, encode_batch
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.inspect import kafkaproto_command as kafkaproto_tool
from tests.support.captures.conversations import build_pcap
from tests.support.codec.canary import CANARY, CODEC, MESSAGES, SECRET_NAMES, get_latest_version, leaks

Capture = pytest.CaptureFixture[str]

FETCH_VERSION = 17
"""A version of Fetch that identifies topics by id."""


@pytest.mark.parametrize(
    "options",
    [
        (),
        ("--format", "json"),
        ("--deep-iteration", "--print-data-log"),
    ],
    ids=str,
)
@pytest.mark.parametrize(
    ("directory", "print_options"),
    [
        pytest.param("__cluster_metadata-0", [], id="metadata log"),
        pytest.param("elsewhere-0", ["--print-data-log"], id="renamed metadata log"),
    ],
)
@pytest.mark.parametrize("kind", ["record", "registration record"])
def test_dump_shows_a_secret_only_on_request(kind, directory, print_options, options, tmp_path, capsys) -> None:
    """In a directory with another name, records are printed only with ``--print-data-log``."""
    messages = [MESSAGES[kind](name) for name in SECRET_NAMES]
    records = [
        Record(encode_metadata_record(CODEC, message, get_latest_version(message)), offset=offset)
        for offset, message in enumerate(messages)
    ]
    file = tmp_path / directory / f"{0:020}.log"
    file.parent.mkdir()
    file.write_bytes(encode_batch(records))
    arguments = [str(file), *options, *print_options]

    assert dump_log.main(arguments) == 0
    out, err = capsys.readouterr()
    assert not leaks(out + err)
    assert out.count("[hidden]") == len(SECRET_NAMES)
    assert err == f"dump-log: hidden: {len(SECRET_NAMES)} values; --show-secrets shows them\n"

    assert dump_log.main([*arguments, "--show-secrets"]) == 0
    out, err = capsys.readouterr()
    assert out.count(CANARY) == len(SECRET_NAMES)
    assert err == ""


def _encode_exchange(message: Message) -> tuple[bytes, bytes]:
    """Encode a request and its response, one of which is the message. A record is wrapped in a Fetch response."""
    version = get_latest_version(message)
    if isinstance(message, ConfigRecord | RegisterBrokerRecord):
        batch = encode_batch([Record(encode_metadata_record(CODEC, message, version))])
        topic = FetchableTopicResponse(topic_id=METADATA_TOPIC_ID, partitions=[PartitionData(records=batch)])
        message = FetchResponse(responses=[topic])
        version = FETCH_VERSION
    api_key = message.schema().api_key
    if message.schema().kind is MessageKind.REQUEST:
        request = message
        response = CODEC.response(api_key)()
    else:
        request = CODEC.request(api_key)()
        response = message
    return CODEC.encode_request(request, version), CODEC.encode_response(response, version, correlation_id=0)


@pytest.fixture
def run_explain(tmp_path: Path, capsys: Capture) -> Callable[..., str]:
    """A function that explains a capture with an exchange for each message and secret, and returns the output."""
    messages = [build(name) for build in MESSAGES.values() for name in SECRET_NAMES]
    file = tmp_path / "all.pcap"
    file.write_bytes(build_pcap(frame for message in messages for frame in _encode_exchange(message)))
    arguments = ["--overlay", "static-configs", "explain", "--file", str(file)]

    def run(*options: str) -> str:
        assert kafkaproto_tool.main([*arguments, *options]) == 0
        out, err = capsys.readouterr()
        return f"{out} {err}"

    return run


def test_overview_of_a_capture_shows_a_secret_only_on_request(run_explain):
    assert not leaks(run_explain())
    assert not leaks(run_explain("--full"))
    assert not leaks(run_explain("--format", "json"))
    assert leaks(run_explain("--format", "json", "--show-secrets"))


@pytest.mark.extended
def test_opened_exchange_shows_a_secret_only_on_request(run_explain):
    exchange_count = len(MESSAGES) * len(SECRET_NAMES)
    for number in range(1, exchange_count + 1):
        for options in ((), ("--full",), ("--format", "json")):
            assert not leaks(run_explain("--open", str(number), *options))
            assert leaks(run_explain("--open", str(number), *options, "--show-secrets"))

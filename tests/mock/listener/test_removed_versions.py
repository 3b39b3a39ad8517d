"""Tests the warning for API versions that Kafka 3.9 serves and its mock does not."""

import socket
import struct

import pytest

from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from mockcontroller import running
from tests.mock.command.socket_client import send_request
from tests.mock.faults.topic_creation import CREATE_TOPICS_VERSION, build_creation
from tests.mock.handlers.envelopes import build_envelope

REASON = "Kafka 3.9 serves it, but the mock lacks the versions that 4.0 removed"


def build_header(api_key, version):
    """Build a request header with correlation id 1 and an empty client id."""
    return struct.pack(">hhih", api_key, version, 1, 0)


@pytest.mark.parametrize(
    ("options", "api_key", "version", "has_reason"),
    [
        pytest.param({"release": "3.9"}, ApiKey.CREATE_TOPICS, 0, True, id="removed version"),
        pytest.param({"release": "4.0"}, ApiKey.CREATE_TOPICS, 0, False, id="release without it"),
        pytest.param({"release": "3.9"}, ApiKey.CREATE_TOPICS, 99, False, id="future version"),
        pytest.param({"release": "3.9"}, ApiKey.LEADER_AND_ISR, 0, False, id="API of ZooKeeper mode"),
        pytest.param({"release": "3.9", "api_versions": "CreateTopics=7"}, ApiKey.CREATE_TOPICS, 2, False, id="option"),
    ],
)
def test_rejection_says_whether_the_real_release_serves_the_version(options, api_key, version, has_reason, caplog):
    with (
        running(behaviour="vanilla", broker_listen="127.0.0.1:0", **options) as mock,
        socket.create_connection(Address.parse(mock.bootstrap_server)) as client,
    ):
        client.sendall(with_length(build_header(api_key, version)))
        assert client.recv(1) == b""
    (warning,) = [record.message for record in caplog.records if record.levelname == "WARNING"]
    assert warning.endswith(REASON) == has_reason


def test_forwarded_request_of_a_removed_version_gets_one_warning(caplog):
    envelope = build_envelope(build_creation("a"), CREATE_TOPICS_VERSION)
    envelope.request_data = build_header(ApiKey.CREATE_TOPICS, version=0)
    # With a fault, the mock unwraps each Envelope twice.
    with running(release="3.9", fault="DeleteTopics drop=before optional") as mock:
        response = send_request(Address.parse(mock.bootstrap).port, envelope, version=0)
    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION
    assert caplog.text.count(REASON) == 1

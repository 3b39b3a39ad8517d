"""Tests that an unsupported version closes a connection, unless the request is ApiVersions.

A request in hex starts with its API key, version, correlation id and client id ("0003 726177" is "raw"). In flexible
versions the header's tags follow, and then comes the body. The keys are 0012 for ApiVersions, 003c for DescribeCluster
and 005e for UnregisterController. By default, a connection serves the APIs of a 4.4 controller. See
docs/dev/kafka-behaviour.md, section 3.
"""

from __future__ import annotations

import pytest

from kafkaproto.messages import ApiVersionsResponse
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.listener.connection import Closed, Connection
from tests.mock.listener.exchanges import DESCRIBE_CLUSTER
from tests.mock.listener.frames import build_frame, build_unregister
from tests.mock.listener.inputs import SCHEMA_SET, build_connection, feed_whole_and_split, respond, take_request


@pytest.mark.parametrize(
    ("version", "rest"),
    [
        pytest.param("0063", "00 02 78 02 31 00", id="version 99"),
        pytest.param("0006", "00 02 78 02 31 00 ffffffff 00", id="next version"),
        pytest.param("ffff", "", id="version -1 without header tags"),
        pytest.param("8000", "", id="lowest version"),
        pytest.param("7fff", "00", id="highest version without a body"),
    ],
)
def test_unsupported_api_versions_request_is_returned_undecoded(version: str, rest: str) -> None:
    data = build_frame(f"0012 {version} 00000007 0003 726177 {rest}")
    events = feed_whole_and_split(data + build_unregister(controller_id=1))
    assert [event.api_key for event in events] == [ApiKey.API_VERSIONS, ApiKey.UNREGISTER_CONTROLLER]
    assert events[0].unsupported_version is True
    assert events[1].unsupported_version is False


def test_response_to_unsupported_api_versions_has_version_0() -> None:
    connection = build_connection()
    request_body = bytes.fromhex("02 78 02 31 00")
    version_99_header = bytes.fromhex("0012 0063 00000007 0003 726177 00")
    connection.receive(build_frame(version_99_header + request_body))
    event = take_request(connection)
    assert event.client_id == "raw"
    assert event.header_version == 2
    assert event.trailing == len(request_body)
    body = ApiVersionsResponse(
        error_code=ErrorCode.UNSUPPORTED_VERSION,
        api_keys=[ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)],
    )
    # The correlation id, the error code, and one range, without any tags.
    assert connection.send_response(body, version=0) == build_frame("00000007 0023 00000001 0012 0000 0005")


def test_unsupported_api_versions_closes_a_listener_without_that_api() -> None:
    connection = Connection(SCHEMA_SET, {ApiKey.UNREGISTER_CONTROLLER: (0, 0)})
    connection.receive(build_frame("0012 0063 00000007 0003 726177 00"))
    assert isinstance(connection.next_request(), Closed)


def test_accepted_version_does_not_admit_other_versions_of_its_api() -> None:
    connection = Connection(SCHEMA_SET, {ApiKey.DESCRIBE_CLUSTER: (1, 1), ApiKey.UNREGISTER_CONTROLLER: (0, 0)})
    at_version_1 = build_frame("003c 0001 00000008 0003 726177 00  00 01 00")
    at_version_2 = DESCRIBE_CLUSTER
    connection.receive(at_version_1 * 2 + at_version_2)
    for _ in range(2):
        assert take_request(connection).api_version == 1
        respond(connection)
    assert isinstance(connection.next_request(), Closed)

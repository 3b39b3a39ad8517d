"""Tests a connection's version negotiation, its matching of responses to requests, and the failures that close it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    Address,
    AdminError,
    AuthenticationError,
    ClientConfig,
    ClientError,
    Connection,
    ConnectionClosedError,
    ConnectionLostError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    ListTransactionsRequest,
    ListTransactionsResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from tests.support.client.scripted import (
    CLOSE,
    CONTROLLER_APIS,
    LENGTH_PREFIX_BYTES,
    SCHEMAS,
    SILENCE,
    Handler,
    RawResponse,
    ScriptedNode,
    build_cluster_response,
    build_unregister_controller_response,
)
from tests.support.releases import get_versions

ADDRESS = Address("controller", 9093)
LATEST_VERSION = ApiVersionsRequest.schema().stable_versions.highest
"""The highest stable version of ApiVersions in the bundled schemas."""
DEFAULT_REQUEST_TIMEOUT_S = 30
TLS_ALERT = bytes.fromhex("15030300020250")

Opener = Callable[..., Awaitable[Connection]]


@pytest.fixture
def connect(nursery: trio.Nursery) -> Opener:
    async def open_connection(node: ScriptedNode, config: ClientConfig | None = None) -> Connection:
        client_stream, node_stream = trio.testing.memory_stream_pair()
        nursery.start_soon(node.serve, node_stream)
        return Connection(client_stream, ADDRESS, config)

    return open_connection


def add_length_prefix(payload: bytes) -> bytes:
    return len(payload).to_bytes(LENGTH_PREFIX_BYTES, "big") + payload


def build_length_prefix(length: int) -> RawResponse:
    """Build a response that ends after its length prefix, and leaves the connection open."""
    return RawResponse(length.to_bytes(LENGTH_PREFIX_BYTES, signed=True), then_close=False)


def encode_response(message: Message, version: int, correlation_id: int) -> bytes:
    return SCHEMAS.encode_response(message, version, correlation_id=correlation_id)


async def test_handshake_sends_api_versions_in_the_latest_version(connect: Opener) -> None:
    node = ScriptedNode()
    connection = await connect(node)
    versions = await connection.handshake()
    (request,) = node.received
    assert request.api_key == ApiKey.API_VERSIONS
    assert request.api_version == LATEST_VERSION
    assert request.correlation_id == 0
    assert request.client_id == "kafkaproto-admin"
    body = request.body
    assert isinstance(body, ApiVersionsRequest)
    assert body.client_software_name == "kafkaproto"
    assert body.client_software_version.replace(".", "").replace("-", "").isalnum()
    assert {key: (api.min, api.max) for key, api in versions.apis.items()} == CONTROLLER_APIS


@pytest.mark.parametrize("node_version", [4, 3, 0])
async def test_handshake_retries_in_the_highest_version_of_an_older_node(connect: Opener, node_version: int) -> None:
    """KIP-511: UNSUPPORTED_VERSION is encoded in version 0, with the range of ApiVersions alone."""
    node = ScriptedNode(apis={**CONTROLLER_APIS, ApiKey.API_VERSIONS: (0, node_version)})
    connection = await connect(node)
    versions = await connection.handshake()
    assert [request.api_version for request in node.received] == [LATEST_VERSION, node_version]
    assert [request.correlation_id for request in node.received] == [0, 1]
    assert node.connections == 1
    assert versions.apis[ApiKey.UNREGISTER_CONTROLLER].max == 0


async def test_handshake_falls_back_to_version_0_if_the_node_reports_no_range(connect: Opener) -> None:
    def respond(request: Request) -> Message | RawResponse:
        if request.api_version > 0:
            rejection = ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
            frame = encode_response(rejection, version=0, correlation_id=request.correlation_id)
            return RawResponse(frame, then_close=False)
        return ApiVersionsResponse()

    node = ScriptedNode(handlers={ApiKey.API_VERSIONS: respond})
    connection = await connect(node)
    await connection.handshake()
    assert [request.api_version for request in node.received] == [LATEST_VERSION, 0]


async def test_handshake_fails_without_a_common_version(connect: Opener) -> None:
    node = ScriptedNode(apis={ApiKey.API_VERSIONS: (7, 9)})
    connection = await connect(node)
    with pytest.raises(UnsupportedByServerError, match="no version in common"):
        await connection.handshake()
    assert connection.closed
    assert len(node.received) == 1


async def test_handshake_error_closes_the_connection(connect: Opener) -> None:
    connection = await connect(
        ScriptedNode(handlers={ApiKey.API_VERSIONS: ApiVersionsResponse(error_code=ErrorCode.INVALID_REQUEST)})
    )
    with pytest.raises(AdminError) as caught:
        await connection.handshake()
    assert caught.value.name == "INVALID_REQUEST"
    assert connection.closed is True


async def test_request_goes_in_the_highest_common_version(connect: Opener) -> None:
    node = ScriptedNode(
        apis={**CONTROLLER_APIS, ApiKey.DESCRIBE_CLUSTER: (0, 1)},
        handlers={ApiKey.DESCRIBE_CLUSTER: build_cluster_response(active_id=3000)},
    )
    connection = await connect(node)
    await connection.handshake()
    response = await connection.request(
        DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), DescribeClusterResponse
    )
    assert node.received[-1].api_version == 1
    assert response.controller_id == 3000


@pytest.mark.parametrize(
    ("apis", "reason"),
    [
        pytest.param({}, f"does not list API key {ApiKey.LIST_TRANSACTIONS:d}", id="API not listed"),
        pytest.param(
            {ApiKey.LIST_TRANSACTIONS: (7, 9)},
            f"7 to 9, this client {get_versions('ListTransactionsRequest')}",
            id="no common version",
        ),
    ],
)
async def test_unsupported_request_is_not_sent(connect: Opener, apis: dict[int, tuple[int, int]], reason: str) -> None:
    node = ScriptedNode(apis={**CONTROLLER_APIS, **apis})
    connection = await connect(node)
    await connection.handshake()
    with pytest.raises(UnsupportedByServerError, match=reason) as caught:
        await connection.request(ListTransactionsRequest(), ListTransactionsResponse)
    assert caught.value.api == "ListTransactions"
    assert node.keys() == []
    assert not connection.closed


async def test_unregister_controller_has_the_expected_bytes(connect: Opener) -> None:
    """The wire format is that of KIP-1312 (D14 in docs/dev/requirements.md)."""
    node = ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response()})
    connection = await connect(node, ClientConfig(client_id="op"))
    await connection.handshake()
    await connection.request(UnregisterControllerRequest(controller_id=9990), UnregisterControllerResponse)
    assert node.frames[-1] == bytes.fromhex(
        "00000012"  # length
        "005e 0000 00000001"  # API key, version, correlation id
        "0002 6f70 00"  # client id, no tagged fields
        "00002706 00"  # controller id, no tagged fields
    )


async def test_response_may_arrive_byte_by_byte(nursery: trio.Nursery) -> None:
    client_stream, node_stream = trio.testing.memory_stream_pair()
    nursery.start_soon(ScriptedNode().serve, node_stream)

    class BytewiseStream(trio.abc.Stream):
        async def receive_some(self, max_bytes: int | None = None) -> bytes | bytearray:
            return await client_stream.receive_some(1)

        async def send_all(self, data: bytes | bytearray | memoryview) -> None:
            for byte in bytes(data):
                await client_stream.send_all(bytes([byte]))

        async def wait_send_all_might_not_block(self) -> None:
            await client_stream.wait_send_all_might_not_block()

        async def aclose(self) -> None:
            await client_stream.aclose()

    versions = await Connection(BytewiseStream(), ADDRESS).handshake()
    assert ApiKey.UNREGISTER_CONTROLLER in versions.apis


def respond_with_other_id(request: Request) -> RawResponse:
    return RawResponse(
        encode_response(build_unregister_controller_response(), version=0, correlation_id=request.correlation_id + 1),
        then_close=False,
    )


def respond_truncated(request: Request) -> RawResponse:
    """Send 16 of the 17 bytes of a response, and close the connection."""
    frame = encode_response(build_unregister_controller_response(), version=0, correlation_id=request.correlation_id)
    return RawResponse(frame[:-1])


def respond_with_trailing_byte(request: Request) -> RawResponse:
    frame = encode_response(build_unregister_controller_response(), version=0, correlation_id=request.correlation_id)
    return RawResponse(add_length_prefix(frame[LENGTH_PREFIX_BYTES:] + b"\0"), then_close=False)


def respond_with_garbage(request: Request) -> RawResponse:
    return RawResponse(add_length_prefix(request.correlation_id.to_bytes(4, "big") + b"\0\xff\xff"), then_close=False)


@pytest.mark.parametrize(
    ("response", "error_class", "text"),
    [
        pytest.param(respond_with_other_id, ProtocolError, "correlation id 2 instead of 1", id="other correlation id"),
        pytest.param(respond_with_garbage, ProtocolError, "UnregisterController version 0: ", id="undecodable body"),
        pytest.param(
            respond_truncated,
            ConnectionLostError,
            "closed the connection after 16 bytes of a response",
            id="truncated body",
        ),
        pytest.param(CLOSE, ConnectionLostError, "closed the connection before a response", id="no response"),
        pytest.param(
            RawResponse(b"\0\0", then_close=True), ConnectionLostError, "after 2 bytes", id="truncated length"
        ),
        pytest.param(
            RawResponse(b"HTTP/1.1 400 Bad Request\r\n", then_close=False), ProtocolError, "speaks HTTP", id="HTTP"
        ),
        pytest.param(
            RawResponse(TLS_ALERT, then_close=False),
            AuthenticationError,
            "speaks TLS; security.protocol must be",
            id="TLS",
        ),
        pytest.param(build_length_prefix(2**31 - 1), ProtocolError, "a response of 2147483647 bytes", id="too long"),
        pytest.param(build_length_prefix(-1), ProtocolError, "a response of -1 bytes", id="negative length"),
        pytest.param(build_length_prefix(3), ProtocolError, "a response of 3 bytes", id="shorter than a header"),
    ],
)
async def test_invalid_response_closes_the_connection(
    connect: Opener, response: RawResponse | Handler, error_class: type[ClientError], text: str
) -> None:
    node = ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: response})
    connection = await connect(node)
    await connection.handshake()
    with pytest.raises(error_class, match=text) as caught:
        await connection.request(UnregisterControllerRequest(controller_id=1), UnregisterControllerResponse)
    assert "controller:9093" in str(caught.value)
    assert connection.closed
    # Later bytes would be mistaken for the response to another request.
    with pytest.raises(ConnectionClosedError, match="is closed"):
        await connection.request(UnregisterControllerRequest(controller_id=1), UnregisterControllerResponse)
    assert node.keys() == [ApiKey.UNREGISTER_CONTROLLER]


async def test_trailing_bytes_of_a_response_are_ignored(connect: Opener) -> None:
    connection = await connect(ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: respond_with_trailing_byte}))
    await connection.handshake()
    for controller_id in (1, 2):
        request = UnregisterControllerRequest(controller_id=controller_id)
        response = await connection.request(request, UnregisterControllerResponse)
        assert response.error_code == ErrorCode.NONE


async def test_oversized_response_is_rejected_by_its_length_prefix(connect: Opener) -> None:
    config = ClientConfig(max_frame_bytes=64)
    oversized_prefix = build_length_prefix(config.max_frame_bytes + 1)
    connection = await connect(ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: oversized_prefix}), config)
    await connection.handshake()
    with pytest.raises(ProtocolError, match="expected 4 to 64"):
        await connection.request(UnregisterControllerRequest(controller_id=1), UnregisterControllerResponse)


async def test_request_timeout_closes_the_connection(connect: Opener, autojump_clock: trio.testing.MockClock) -> None:
    connection = await connect(ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: SILENCE}))
    await connection.handshake()
    start = trio.current_time()
    with pytest.raises(ConnectionLostError, match="timed out"):
        await connection.request(UnregisterControllerRequest(controller_id=1), UnregisterControllerResponse)
    assert trio.current_time() - start == DEFAULT_REQUEST_TIMEOUT_S
    assert connection.closed


async def test_earlier_deadline_overrides_the_request_timeout(
    connect: Opener, autojump_clock: trio.testing.MockClock
) -> None:
    connection = await connect(ScriptedNode(handlers={ApiKey.API_VERSIONS: SILENCE}))
    start = trio.current_time()
    with pytest.raises(ConnectionLostError):
        await connection.handshake(start + 2)
    assert trio.current_time() - start == 2


async def test_cancelled_wait_ends_the_connection(connect: Opener, autojump_clock: trio.testing.MockClock) -> None:
    connection = await connect(ScriptedNode(handlers={ApiKey.UNREGISTER_CONTROLLER: SILENCE}))
    await connection.handshake()
    with trio.move_on_after(1):
        await connection.request(UnregisterControllerRequest(controller_id=1), UnregisterControllerResponse)
    assert connection.closed


async def test_requests_of_several_tasks_take_turns(connect: Opener) -> None:
    node = ScriptedNode(
        handlers={
            ApiKey.UNREGISTER_CONTROLLER: [
                build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
                build_unregister_controller_response(ErrorCode.INVALID_REQUEST),
                build_unregister_controller_response(ErrorCode.NONE),
            ]
        }
    )
    connection = await connect(node)
    await connection.handshake()
    codes: list[int] = []

    async def unregister(controller_id: int) -> None:
        request = UnregisterControllerRequest(controller_id=controller_id)
        response = await connection.request(request, UnregisterControllerResponse)
        codes.append(response.error_code)

    async with trio.open_nursery() as nursery:
        for controller_id in range(3):
            nursery.start_soon(unregister, controller_id)
    assert codes == [ErrorCode.CONTROLLER_ID_NOT_REGISTERED, ErrorCode.INVALID_REQUEST, ErrorCode.NONE]
    assert [request.correlation_id for request in node.received] == [0, 1, 2, 3]


async def test_request_is_sent_in_the_given_version(connect: Opener) -> None:
    node = ScriptedNode()
    connection = await connect(node)
    await connection.handshake()
    await connection.request(ApiVersionsRequest(), ApiVersionsResponse, version=1)
    assert node.received[-1].api_version == 1


async def test_request_in_a_version_that_the_node_lacks_is_not_sent(connect: Opener) -> None:
    node = ScriptedNode()
    connection = await connect(node)
    await connection.handshake()
    with pytest.raises(UnsupportedByServerError, match="version 9 was requested"):
        await connection.request(DescribeClusterRequest(), DescribeClusterResponse, version=9)
    assert [request.api_key for request in node.received] == [ApiKey.API_VERSIONS]

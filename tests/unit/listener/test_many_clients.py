"""Tests that pipelined requests of many clients get correct responses in order, without memory growth (K5)."""

from __future__ import annotations

import struct

import pytest
import trio

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.node.node import Node
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.committer import HeldCommitter
from tests.unit.command.process import MockProcess
from tests.unit.listener.inputs import build_frame, build_unregister
from tests.unit.listener.stand_ins import build_responses, open_client

CLIENT_COUNT = 100
REQUESTS_PER_CLIENT = 100
ROUNDS = 2
MAX_GROWTH_BYTES = 4_000_000
"""Less than a hundredth of what it would be if 20,000 requests with their responses were kept."""

# The API key and version that start a request header, and the client id and empty tags that end it.
DESCRIBE_CLUSTER_V2 = struct.pack(">hh", ApiKey.DESCRIBE_CLUSTER, 2)
UNREGISTER_CONTROLLER_V0 = struct.pack(">hh", ApiKey.UNREGISTER_CONTROLLER, 0)
HEADER_END = b"\x00\x01c\x00"
DESCRIBE_CONTROLLERS_BODY = b"\x00\x02\x00\x00"
NO_TAGS = b"\x00"


def is_describe_cluster(request_index: int) -> bool:
    return request_index % 2 == 1


def build_client_requests(client_index: int) -> bytes:
    """Alternate UnregisterController, each for a unique id, and DescribeCluster. Correlation ids count up."""
    frames = []
    for request_index in range(REQUESTS_PER_CLIENT):
        correlation_id = struct.pack(">i", request_index)
        if is_describe_cluster(request_index):
            frames.append(build_frame(DESCRIBE_CLUSTER_V2 + correlation_id + HEADER_END + DESCRIBE_CONTROLLERS_BODY))
        else:
            controller_id = struct.pack(">i", compute_controller_id(client_index, request_index))
            frames.append(build_frame(UNREGISTER_CONTROLLER_V0 + correlation_id + HEADER_END + controller_id + NO_TAGS))
    return b"".join(frames)


def compute_controller_id(client_index: int, request_index: int) -> int:
    return 100_000 + client_index * REQUESTS_PER_CLIENT + request_index


def check_response(response: bytes, *, client_index: int, request_index: int, cluster_id: bytes) -> None:
    """Check that a response belongs to this request of this client."""
    correlation_id, tag_count, _throttle_ms, error = struct.unpack_from(">iBih", response)
    assert correlation_id == request_index
    assert tag_count == 0
    if is_describe_cluster(request_index):
        assert error == ErrorCode.NONE
        assert cluster_id in response
    else:
        assert error == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert str(compute_controller_id(client_index, request_index)).encode() in response


async def run_client(port: int, client_index: int, cluster_id: bytes) -> None:
    async with await trio.open_tcp_stream("127.0.0.1", port) as stream:
        await stream.send_all(build_client_requests(client_index))
        await stream.send_eof()
        data = b"".join([piece async for piece in stream])
    offset = 0
    for request_index in range(REQUESTS_PER_CLIENT):
        (length,) = struct.unpack_from(">i", data, offset)
        offset += LENGTH_BYTES
        response = data[offset : offset + length]
        check_response(response, client_index=client_index, request_index=request_index, cluster_id=cluster_id)
        offset += length
    assert offset == len(data)


async def test_many_pipelining_clients_are_served_in_constant_memory() -> None:
    with MockProcess("--log-level", "warning") as mock:
        cluster_id = str(mock.ready["cluster_id"]).encode()
        peaks = []
        for _ in range(ROUNDS):
            async with trio.open_nursery() as nursery:
                for client_index in range(CLIENT_COUNT):
                    nursery.start_soon(run_client, mock.port, client_index, cluster_id)
            peaks.append(mock.peak_memory() or 0)
        print(f"peak memory after each round: {peaks}")
        # The first round pays once for what every connection needs.
        assert peaks[-1] - peaks[0] < MAX_GROWTH_BYTES
        assert mock.end().returncode == 0
        assert mock.log() == ""


@pytest.mark.parametrize("committer", [None, HeldCommitter(holding=False)])
async def test_responses_to_a_burst_of_writes_go_out_in_one_send(committer: HeldCommitter | None) -> None:
    """Each write waits for its commit, but not long enough to flush the earlier responses."""
    stale_ids = range(9_000, 9_032)
    register = [f"{node_id}=4.0" for node_id in stale_ids]
    burst = b"".join(build_unregister(node_id, correlation_id=index) for index, node_id in enumerate(stale_ids))
    node = Node(NodeConfig.of(register=register), committer=committer)
    async with trio.open_nursery() as nursery:
        await nursery.start(node.controller.run)
        await node.controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", 1))
        async with open_client(node.server) as client:
            await client.send(burst)
            await client.expect(build_responses(*range(len(stale_ids))))
            assert len(client.served.sent) == 1
        nursery.cancel_scope.cancel()
    assert list(node.controller.state.committed.registrations) == [3000]

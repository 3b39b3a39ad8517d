"""Tests that pipelined requests of many clients get correct responses in order, without memory growth.

This covers K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import struct

import trio

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.mock.listener.frames import build_frame
from tests.support.mocks.controller_process import MockProcess

CLIENT_COUNT = 100
REQUESTS_PER_CLIENT = 100
UNREGISTER_INDEXES = range(0, REQUESTS_PER_CLIENT, 2)
DESCRIBE_INDEXES = range(1, REQUESTS_PER_CLIENT, 2)
ROUNDS = 2
MAX_GROWTH_BYTES = 4_000_000
"""How much the peak memory may grow after the first round."""
FIRST_UNREGISTERED_ID = 100_000

# The API key and version that start a request header, and the client id and empty tags that end it.
DESCRIBE_CLUSTER_V2 = struct.pack(">hh", ApiKey.DESCRIBE_CLUSTER, 2)
UNREGISTER_CONTROLLER_V0 = struct.pack(">hh", ApiKey.UNREGISTER_CONTROLLER, 0)
HEADER_END = b"\x00\x01c\x00"
DESCRIBE_CONTROLLERS_BODY = b"\x00\x02\x00\x00"
NO_TAGS = b"\x00"


def build_client_requests(client_index: int) -> bytes:
    """Alternate UnregisterController, each for a unique id, and DescribeCluster. Correlation ids count up."""
    frames = []
    for request_index in range(REQUESTS_PER_CLIENT):
        correlation_id = struct.pack(">i", request_index)
        if request_index in DESCRIBE_INDEXES:
            frames.append(build_frame(DESCRIBE_CLUSTER_V2 + correlation_id + HEADER_END + DESCRIBE_CONTROLLERS_BODY))
        else:
            controller_id = struct.pack(">i", compute_controller_id(client_index, request_index))
            frames.append(build_frame(UNREGISTER_CONTROLLER_V0 + correlation_id + HEADER_END + controller_id + NO_TAGS))
    return b"".join(frames)


def compute_controller_id(client_index: int, request_index: int) -> int:
    return FIRST_UNREGISTERED_ID + client_index * REQUESTS_PER_CLIENT + request_index


def split_frames(data: bytes) -> list[bytes]:
    """Return the payloads of consecutive frames, which must be complete."""
    payloads = []
    offset = 0
    while offset < len(data):
        (length,) = struct.unpack_from(">i", data, offset)
        offset += LENGTH_BYTES
        payloads.append(data[offset : offset + length])
        offset += length
    assert offset == len(data)
    return payloads


def check_response(response: bytes, *, correlation_id: int, error_code: int, containing: bytes) -> None:
    actual_id, tag_count, _throttle_ms, actual_error = struct.unpack_from(">iBih", response)
    assert actual_id == correlation_id
    assert tag_count == 0
    assert actual_error == error_code
    assert containing in response


async def run_client(port: int, client_index: int, cluster_id: bytes) -> None:
    """Pipeline one client's requests, and check that each gets its own response."""
    async with await trio.open_tcp_stream("127.0.0.1", port) as stream:
        await stream.send_all(build_client_requests(client_index))
        await stream.send_eof()
        data = b"".join([piece async for piece in stream])

    responses = split_frames(data)
    assert len(responses) == REQUESTS_PER_CLIENT
    for index in DESCRIBE_INDEXES:
        check_response(responses[index], correlation_id=index, error_code=ErrorCode.NONE, containing=cluster_id)
    for index in UNREGISTER_INDEXES:
        controller_id = compute_controller_id(client_index, index)
        check_response(
            responses[index],
            correlation_id=index,
            error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
            containing=str(controller_id).encode(),
        )


async def test_many_pipelining_clients_are_served_in_constant_memory() -> None:
    with MockProcess("--log-level", "warning") as mock:
        cluster_id = str(mock.ready["cluster_id"]).encode()
        peaks = []
        for _ in range(ROUNDS):
            async with trio.open_nursery() as nursery:
                for client_index in range(CLIENT_COUNT):
                    nursery.start_soon(run_client, mock.port, client_index, cluster_id)
            peaks.append(mock.peak_memory())
        # The first round allocates what every connection needs, so it is the baseline.
        baseline, final_peak = peaks
        if baseline is not None:  # Only systems with /proc report the peak.
            assert final_peak - baseline < MAX_GROWTH_BYTES
        assert mock.end().returncode == 0
        assert mock.log() == ""

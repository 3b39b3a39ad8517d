"""The lifetime of a mock controller inside a program: in a thread of its own, and in a trio run.

``register`` adds the registration of a controller that does not run, as ``ID=RELEASE``.
"""

from __future__ import annotations

import contextlib
import socket
import threading

import pytest
import trio

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning, running
from mockcontroller.real_kafka.process import reserve_port
from tests.mock.embedded.node_requests import fetch_epoch, send_request, unregister

TIMEOUT_S = 30.0
DEFAULT_NODE_ID = 3000


def test_handle_has_the_identity_and_address_that_clients_see() -> None:
    with running(node_id=7, cluster_id="my-cluster") as mock:
        assert mock.host == "127.0.0.1"
        assert mock.node_id == 7
        assert mock.cluster_id == "my-cluster"
        assert mock.bootstrap == f"127.0.0.1:{mock.port}"
        assert repr(mock) == f"<MockController 7 of cluster my-cluster at {mock.bootstrap}>"
        body = send_request(mock, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2)
        assert isinstance(body, DescribeClusterResponse)
        assert [(broker.broker_id, broker.host, broker.port) for broker in body.brokers] == [(7, mock.host, mock.port)]


def test_thread_and_port_are_gone_after_the_block() -> None:
    before = set(threading.enumerate())
    # The reservation keeps parallel tests from listening on the port afterwards.
    with running(listen=f"127.0.0.1:{reserve_port()}") as mock:
        fetch_epoch(mock)
    assert set(threading.enumerate()) == before
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((mock.host, mock.port), timeout=TIMEOUT_S)


def test_handle_stays_readable_after_the_block() -> None:
    with running(node_id=7) as mock:
        send_request(mock, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2)
    assert list(mock.registrations) == [7]
    assert [request.api for request in mock.received] == ["DescribeCluster"]


def test_a_port_in_use_is_an_os_error() -> None:
    with running() as mock, pytest.raises(OSError, match="in use"), running(listen=mock.bootstrap):
        pytest.fail("it started")


def test_error_of_the_block_propagates_unwrapped() -> None:
    with pytest.raises(LookupError, match="mine"), running():
        raise LookupError("mine")


def test_concurrent_mocks_are_independent() -> None:
    with contextlib.ExitStack() as stack:
        mocks = [stack.enter_context(running(register=["9990=4.0"])) for _ in range(5)]
        assert len({mock.port for mock in mocks}) == len({mock.cluster_id for mock in mocks}) == 5
        changed, *others = mocks
        assert unregister(changed, controller_id=9990) == ErrorCode.NONE
        assert 9990 not in changed.registrations
        assert all(9990 in mock.registrations for mock in others)


async def test_async_mock_serves_until_the_block_ends() -> None:
    async with arunning(listen=f"127.0.0.1:{reserve_port()}", register=["9990=4.0"]) as mock:
        assert await trio.to_thread.run_sync(unregister, mock, 9990) == ErrorCode.NONE
        assert list(mock.registrations) == [DEFAULT_NODE_ID]
    with pytest.raises(OSError, match="all attempts to connect"):
        await trio.open_tcp_stream(mock.host, mock.port)


async def test_error_of_the_trio_block_propagates_unwrapped() -> None:
    with pytest.raises(LookupError, match="mine"):
        async with arunning():
            raise LookupError("mine")


async def test_exception_group_of_the_trio_block_stays_a_group() -> None:
    inner = LookupError("inner")
    with pytest.raises(ExceptionGroup, match="mine") as caught:
        async with arunning():
            raise ExceptionGroup("mine", [inner])
    # Trio itself makes a copy of the group.
    assert caught.value.exceptions == (inner,)


def test_blocking_mock_works_inside_a_trio_run() -> None:

    async def main() -> None:
        with running(register=["9990=4.0"]) as mock:
            assert await trio.to_thread.run_sync(unregister, mock, 9990) == ErrorCode.NONE
            mock.hold_commits()
            assert list(mock.registrations) == [DEFAULT_NODE_ID]

    trio.run(main)

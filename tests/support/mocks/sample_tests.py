"""The source of two sample test files that use the pytest plugin: one with sync tests, and one with trio tests.

The sync tests must run in order, since some check what the earlier ones have left behind.
"""

from __future__ import annotations

SAMPLE_TEST_COUNT = 6
"""The number of test cases in each file."""

SYNC_TESTS = """
    import socket
    import threading

    import pytest

    # The length, API key, version 2, correlation id, client id "raw", tags, and a body that asks for the controllers.
    DESCRIBE_CLUSTER = bytes.fromhex("00000012 003c 0002 00000007 0003726177 00 00020000")
    DEFAULT_NODE_ID = 3000
    UNSUPPORTED_RELEASE = "3.8"
    cluster_ids = []

    def describe(mock):
        with socket.create_connection((mock.host, mock.port), timeout=30) as client:
            client.sendall(DESCRIBE_CLUSTER)
            assert client.recv(4)

    @pytest.fixture
    def mock_with_one_request(mock_controller):
        describe(mock_controller)
        return mock_controller

    @pytest.mark.parametrize("run_number", [1, 2])
    def test_each_test_gets_a_new_mock(mock_controller, received, run_number):
        assert received == []
        describe(mock_controller)
        assert [request.api for request in received] == ["DescribeCluster"]
        assert received is mock_controller.received
        cluster_ids.append(mock_controller.cluster_id)
        assert len(set(cluster_ids)) == run_number

    def test_other_fixture_uses_the_same_mock(mock_with_one_request, received):
        assert len(received) == 1

    def test_factory_starts_separate_mocks(make_mock_controller, mock_controller):
        first = make_mock_controller(register=["9990=4.0"], metadata_version="3.7", release="4.2")
        second = make_mock_controller(node_id=5)
        assert list(first.registrations) == [DEFAULT_NODE_ID, 9990]
        assert len({first.port, second.port, mock_controller.port}) == 3

    def test_earlier_mocks_leave_no_thread():
        assert "mock-controller" not in [thread.name for thread in threading.enumerate()]

    def test_invalid_option_is_rejected(make_mock_controller):
        with pytest.raises(ValueError, match="release"):
            make_mock_controller(release=UNSUPPORTED_RELEASE)
"""

# The placeholder {mark} stands for the decorator of a trio test, if one is needed.
TRIO_TESTS = """
    import threading

    import pytest
    import trio

    # The length, API key, version 2, correlation id, client id "raw", tags, and a body that asks for the controllers.
    DESCRIBE_CLUSTER = bytes.fromhex("00000012 003c 0002 00000007 0003726177 00 00020000")
    DEFAULT_NODE_ID = 3000
    UNSUPPORTED_RELEASE = "3.8"

    async def describe(mock):
        async with await trio.open_tcp_stream(mock.host, mock.port) as client:
            await client.send_all(DESCRIBE_CLUSTER)
            assert await client.receive_some()

    @pytest.fixture
    async def mock_with_one_request(mock_controller):
        await describe(mock_controller)
        return mock_controller

    {mark}
    async def test_requests_are_recorded(mock_controller, received):
        await describe(mock_controller)
        assert [request.api for request in received] == ["DescribeCluster"]
        assert received is mock_controller.received

    {mark}
    async def test_other_fixture_uses_the_same_mock(mock_with_one_request, received):
        assert len(received) == 1

    {mark}
    async def test_factory_starts_separate_mocks(make_mock_controller, mock_controller, nursery):
        first = await make_mock_controller(register=["9990=4.0"])
        assert list(first.registrations) == [DEFAULT_NODE_ID, 9990]
        assert first.port != mock_controller.port
        nursery.start_soon(describe, first)

    {mark}
    async def test_mock_needs_no_thread(mock_controller):
        assert "mock-controller" not in [thread.name for thread in threading.enumerate()]

    {mark}
    async def test_invalid_option_is_rejected(make_mock_controller):
        with pytest.raises(ValueError, match="release"):
            await make_mock_controller(release=UNSUPPORTED_RELEASE)

    def test_sync_test_works_in_the_same_file(mock_controller, make_mock_controller):
        assert make_mock_controller().port != mock_controller.port
"""

WITH_ASYNCIO = ("-p", "asyncio", "-o", "asyncio_default_fixture_loop_scope=function")
"""The options of pytest that load pytest-asyncio, with the setting that it warns about if missing."""

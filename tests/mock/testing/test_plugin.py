"""The pytest plugin, used as in a project of its own: sync and trio tests, with and without pytest-trio."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest
import trio

from kafkaproto import encode_request
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest
from mockcontroller import MockController
from mockcontroller.exchange.received import ReceivedRequest
from mockcontroller.testing.plugin import AsyncMakeMockController, MakeMockController
from tests.support.mocks.sample_tests import SAMPLE_TEST_COUNT, SYNC_TESTS, TRIO_TESTS, WITH_ASYNCIO

pytest_plugins = ["pytester"]

FAILING_TESTS = """
    import trio
    from kafkaproto import encode_request
    from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
    from kafkaproto.messages import DescribeClusterRequest

    async def describe(mock):
        request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
        async with await trio.open_tcp_stream(mock.host, mock.port) as client:
            await client.send_all(encode_request(request, version=2, client_id="raw"))
            assert await client.receive_some()

    async def test_in_trio(mock_controller):
        await describe(mock_controller)
        assert False

    def test_sync(make_mock_controller):
        trio.run(describe, make_mock_controller())
        assert False

    def test_other():
        assert False
"""

TESTS_THAT_NEED_JAVA = """
    def test_one(kafka_tools):
        kafka_tools("4.4.0")

    def test_other(kafka_tools):
        kafka_tools("4.4.0")
"""

TESTS_THAT_WATCH_THEIR_MOCKS = """
    import gc
    import weakref
    import pytest

    clusters = weakref.WeakValueDictionary()

    @pytest.fixture(params=["passes", "fails"])
    def watch(request):
        def watch(mock):
            clusters[request.node.name] = mock.cluster
            assert request.param == "passes"
        return watch

    def test_default(mock_controller, received, watch):
        watch(mock_controller)

    def test_factory(make_mock_controller, watch):
        watch(make_mock_controller(topic="a:10", fault="Metadata hold optional"))

    def test_cluster(make_mock_cluster, watch):
        watch(make_mock_cluster(nodes="1=4.4,2=4.4", broker_listen="127.0.0.1:0"))

    @pytest.mark.asyncio
    async def test_factory_in_asyncio(make_mock_controller, watch):
        watch(await make_mock_controller())

    @pytest.mark.trio
    async def test_default_in_trio(mock_controller, received, watch):
        watch(mock_controller)

    @pytest.mark.trio
    async def test_factory_in_trio(make_mock_controller, watch):
        watch(await make_mock_controller())

    @pytest.mark.trio
    async def test_cluster_in_trio(make_mock_cluster, watch):
        watch(await make_mock_cluster(nodes="1=4.4,2=4.4"))

    def test_only_the_running_mock_is_left(mock_controller):
        clusters["running"] = mock_controller.cluster
        gc.collect()
        assert list(clusters) == ["running"]
"""


@pytest.mark.extended
def test_stopped_mocks_are_released_after_tests_that_pass_or_fail(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(TESTS_THAT_WATCH_THEIR_MOCKS)
    result = pytester.runpytest_subprocess("-v", "--tb=short", *WITH_ASYNCIO)
    result.stdout.fnmatch_lines(["*test_only_the_running_mock_is_left PASSED*"])
    result.assert_outcomes(passed=8, failed=7)


@pytest.mark.extended
def test_sync_tests_pass_without_pytest_trio(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SYNC_TESTS)
    result = pytester.runpytest_subprocess("-p", "no:trio", "-W", "error")
    result.assert_outcomes(passed=SAMPLE_TEST_COUNT)


@pytest.mark.extended
def test_sync_tests_pass_with_pytest_trio(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SYNC_TESTS)
    pytester.runpytest_subprocess("-W", "error").assert_outcomes(passed=SAMPLE_TEST_COUNT)


@pytest.mark.extended
def test_trio_tests_pass_with_the_marker(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(TRIO_TESTS.replace("{mark}", "@pytest.mark.trio"))
    pytester.runpytest_subprocess("-W", "error").assert_outcomes(passed=SAMPLE_TEST_COUNT)


@pytest.mark.extended
def test_trio_tests_pass_in_trio_mode(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ntrio_mode = true\n")
    pytester.makepyfile(TRIO_TESTS.replace("{mark}", ""))
    pytester.runpytest_subprocess("-W", "error").assert_outcomes(passed=SAMPLE_TEST_COUNT)


@pytest.mark.extended
def test_failure_report_lists_only_the_requests_of_its_own_test(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ntrio_mode = true\n")
    pytester.makepyfile(FAILING_TESTS)
    result = pytester.runpytest_subprocess("-W", "error")
    result.assert_outcomes(failed=3)
    *_, in_trio, sync, other = re.split(r"^_+ test_\w+ _+$", result.stdout.str(), flags=re.MULTILINE)
    for report in (in_trio, sync):
        assert len(re.findall(r"127\.0\.0\.1:\d+ raw DescribeCluster v2 NONE", report)) == 1
    assert "DescribeCluster" not in other


@pytest.mark.extended
def test_untriggered_fault_fails_the_test(pytester: pytest.Pytester) -> None:
    """A test that fails for another reason reports the fault too (P1 in docs/dev/requirements.md)."""
    pytester.makeini("[pytest]\ntrio_mode = true\n")
    pytester.makepyfile("""
    def test_sync(make_mock_controller):
        make_mock_controller().fault("UnregisterController", drop="after")

    async def test_in_trio(make_mock_cluster):
        cluster = await make_mock_cluster(nodes="3000=4.4,3001=4.4")
        cluster.fault("UnregisterController", kill=True)

    def test_that_fails(mock_controller):
        mock_controller.fault("UnregisterController", elect=True)
        raise LookupError("its own")

    def test_optional_fault(make_mock_controller):
        make_mock_controller(fault=["UnregisterController hold optional"])
    """)
    result = pytester.runpytest_subprocess("-W", "error")
    result.assert_outcomes(failed=3, passed=1)
    for action in ("drop=after", "kill", "elect"):
        result.stdout.fnmatch_lines(
            [f"E*no request triggered the fault UnregisterController {action}; received: nothing"]
        )
    result.stdout.fnmatch_lines(["E*LookupError: its own"])


@pytest.mark.extended
def test_missing_java_skips_tests_locally(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    pytester.makepyfile(TESTS_THAT_NEED_JAVA)
    monkeypatch.setenv("JAVA_HOME", str(pytester.path / "no-java-here"))
    monkeypatch.delenv("CI", raising=False)
    result = pytester.runpytest_subprocess("-rs")
    result.assert_outcomes(skipped=2)
    result.stdout.fnmatch_lines(["*real Kafka can't be run here: java: *"])


@pytest.mark.extended
def test_missing_java_fails_tests_in_ci(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    pytester.makepyfile(TESTS_THAT_NEED_JAVA)
    monkeypatch.setenv("JAVA_HOME", str(pytester.path / "no-java-here"))
    monkeypatch.setenv("CI", "true")
    pytester.runpytest_subprocess().assert_outcomes(failed=2)


def test_loading_the_plugin_imports_no_trio_and_no_codec() -> None:
    program = "import pytest, sys; before = set(sys.modules); import mockcontroller.testing.plugin;"
    program += "import mockcontroller.testing.real_nodes;"
    program += "print(*sorted(set(sys.modules) - before))"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert result.stdout.split() == [
        "mockcontroller",
        "mockcontroller.testing",
        "mockcontroller.testing.plugin",
        "mockcontroller.testing.real_nodes",
    ]


@pytest.mark.extended
def test_run_without_mock_fixtures_imports_no_trio(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        """
        import sys

        def test_one():
            assert not {"trio", "construct", "kafkaproto.messages"} & set(sys.modules)
        """
    )
    # These plugins import trio themselves.
    pytester.runpytest_subprocess("-p", "no:trio", "-p", "no:anyio").assert_outcomes(passed=1)


async def test_default_mock_records_requests_in_trio(
    mock_controller: MockController, received: list[ReceivedRequest]
) -> None:
    async with await trio.open_tcp_stream(mock_controller.host, mock_controller.port) as client:
        await client.send_all(encode_request(DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2))
        assert await client.receive_some()
    assert [request.api for request in received] == ["DescribeCluster"]


async def test_factory_is_awaited_in_trio(make_mock_controller: AsyncMakeMockController) -> None:
    mock = await make_mock_controller(register=["9990=4.0"])
    assert 9990 in mock.registrations


def test_factory_returns_the_mock_in_a_sync_test(make_mock_controller: MakeMockController) -> None:
    mock = make_mock_controller(register=["9990=4.0"])
    assert 9990 in mock.registrations

"""The pytest plugin: a mock controller for a test, and real Kafka's tools.

    def test_unregister(make_mock_controller):
        mock = make_mock_controller(register=["9990=4.0"])
        run("kafka-cluster.sh", "unregister-controller", "--bootstrap-controller", mock.bootstrap, "--id", "9990")
        assert 9990 not in mock.registrations

The report of a failing test lists the mocks' requests and results under "Captured log call".

In a sync or asyncio test the mock runs in a thread of its own. In a trio test (one with pytest-trio's ``trio`` marker,
which it gives to every async test where ``trio_mode`` is on) it runs in the test's own nursery, and
``make_mock_controller`` is awaited. Only trio tests need pytest-trio.

This module is loaded by every run of pytest in an environment that has the package, so it imports nothing but pytest.
It must also load with pluggy 1.0, which has no ``wrapper=True``. A ``hookwrapper`` must not raise, because that would
skip the cleanup of other plugins' wrappers.
"""

from __future__ import annotations

import logging
import os
import sys
from collections.abc import Awaitable, Callable, Generator, Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, NoReturn, Protocol, TypeVar, Unpack

import pytest

if TYPE_CHECKING:
    import trio
    from pluggy import Result

    from mockcontroller.embedded.cluster import AsyncMockCluster, MockCluster
    from mockcontroller.embedded.handle import _Handle
    from mockcontroller.embedded.node import AsyncMockController, MockController
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.options.typed import ClusterOptions, MockOptions
    from mockcontroller.real_kafka.quorum_member import JoiningNode, Role
    from mockcontroller.real_kafka.tools import KafkaTools

__all__ = [
    "AsyncMakeMockCluster",
    "AsyncMakeMockController",
    "GetKafkaTools",
    "MakeMockCluster",
    "MakeMockController",
    "StartRealNode",
]

pytest_plugins = ["mockcontroller.testing.real_nodes"]


class MakeMockController(Protocol):
    """The type of ``make_mock_controller`` in a sync test. It takes the options of ``mock-controller`` by name."""

    def __call__(self, **options: Unpack[MockOptions]) -> MockController: ...


class AsyncMakeMockController(Protocol):
    """The type of ``make_mock_controller`` in a trio test."""

    def __call__(self, **options: Unpack[MockOptions]) -> Awaitable[AsyncMockController]: ...


class MakeMockCluster(Protocol):
    """The type of ``make_mock_cluster`` in a sync test. It takes the options of ``mock-controller --nodes`` by name."""

    def __call__(self, **options: Unpack[ClusterOptions]) -> MockCluster: ...


class AsyncMakeMockCluster(Protocol):
    """The type of ``make_mock_cluster`` in a trio test."""

    def __call__(self, **options: Unpack[ClusterOptions]) -> Awaitable[AsyncMockCluster]: ...


HandleT = TypeVar("HandleT", bound="_Handle")

GetKafkaTools = Callable[[str], "KafkaTools"]
"""``kafka_tools`` takes a version, such as ``4.4.0``."""

_FIRST_BROKER_ID = 1
_FIRST_CONTROLLER_ID = 3101

_MOCKS = pytest.StashKey[list["_Handle"]]()
"""The mocks that a test has made, until its teardown."""


def _track_mock(request: pytest.FixtureRequest, mock: HandleT) -> HandleT:
    request.node.stash.setdefault(_MOCKS, []).append(mock)
    return mock


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Fail a test whose faults never triggered. This runs after the test, and only if that raised nothing."""
    for mock in item.stash.get(_MOCKS, []):
        mock.check_faults()


@pytest.hookimpl(hookwrapper=True, specname="pytest_runtest_call")
def pytest_note_untriggered_faults(item: pytest.Item) -> Generator[None, Result[None], None]:
    """Add untriggered faults to the error of a test that failed, as a possible cause."""
    outcome = yield
    error = outcome.excinfo[1] if outcome.excinfo else None
    if not isinstance(error, Exception):
        return
    for mock in item.stash.get(_MOCKS, []):
        try:
            mock.check_faults()
        except AssertionError as fault_error:
            error.add_note(str(fault_error))


def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Release the mocks of a test, since pytest keeps each item until the session ends."""
    if _MOCKS in item.stash:
        del item.stash[_MOCKS]


def _is_trio(request: pytest.FixtureRequest) -> bool:
    # pytest-trio decides by this marker too. It sets up the fixtures for trio later, when it runs the test.
    return request.node.get_closest_marker("trio") is not None


@pytest.fixture
def _request_logging() -> Iterator[None]:
    """Add the mocks' requests and results to the log that pytest captures."""
    from mockcontroller.logs.formatters import request_logger

    unconfigured_loggers = [
        logger
        for logger in (request_logger, logging.getLogger("mockcontroller.faults"))
        if logger.level == logging.NOTSET
    ]
    for logger in unconfigured_loggers:
        logger.setLevel(logging.INFO)
    yield
    for logger in unconfigured_loggers:
        logger.setLevel(logging.NOTSET)


@pytest.fixture
def make_mock_controller(
    request: pytest.FixtureRequest, _request_logging: None
) -> Iterator[MakeMockController | AsyncMakeMockController]:
    """Start mock controllers that stop with the test: ``make_mock_controller(register=["9990=4.0"])``.

    Options are those of ``mock-controller``, by name; ``listen`` defaults to any free port of 127.0.0.1. In a trio
    test the call is awaited.
    """
    if _is_trio(request):
        yield request.getfixturevalue("_make_mock_controller_in_trio")
        return
    with ExitStack() as running_mocks:

        def make(**options: Unpack[MockOptions]) -> MockController:
            from mockcontroller.embedded.start import running

            return _track_mock(request, running_mocks.enter_context(running(**options)))

        yield make


@pytest.fixture
def make_mock_cluster(
    request: pytest.FixtureRequest, _request_logging: None
) -> Iterator[MakeMockCluster | AsyncMakeMockCluster]:
    """Start mocks of several nodes that stop with the test: ``make_mock_cluster(nodes="3000=4.2,3001=4.2")``.

    It is used like `make_mock_controller`.
    """
    if _is_trio(request):
        yield request.getfixturevalue("_make_mock_cluster_in_trio")
        return
    with ExitStack() as running_mocks:

        def make(**options: Unpack[ClusterOptions]) -> MockCluster:
            from mockcontroller.embedded.start import running_cluster

            return _track_mock(request, running_mocks.enter_context(running_cluster(**options)))

        yield make


@pytest.fixture
def mock_controller(request: pytest.FixtureRequest, _request_logging: None) -> MockController | AsyncMockController:
    """A mock controller with the default options, fresh for this test."""
    if _is_trio(request):
        mock: AsyncMockController = request.getfixturevalue("_mock_controller_in_trio")
        return mock
    make: MakeMockController = request.getfixturevalue("make_mock_controller")
    return make()


@pytest.fixture
def _make_mock_controller_in_trio(request: pytest.FixtureRequest, nursery: trio.Nursery) -> AsyncMakeMockController:
    async def make(**options: Unpack[MockOptions]) -> AsyncMockController:
        from mockcontroller.embedded.start import start

        return _track_mock(request, await start(nursery, **options))

    return make


@pytest.fixture
def _make_mock_cluster_in_trio(request: pytest.FixtureRequest, nursery: trio.Nursery) -> AsyncMakeMockCluster:
    async def make(**options: Unpack[ClusterOptions]) -> AsyncMockCluster:
        from mockcontroller.embedded.start import start_cluster

        return _track_mock(request, await start_cluster(nursery, **options))

    return make


@pytest.fixture
async def _mock_controller_in_trio(_make_mock_controller_in_trio: AsyncMakeMockController) -> AsyncMockController:
    return await _make_mock_controller_in_trio()


@pytest.fixture
def received(mock_controller: MockController | AsyncMockController) -> list[ReceivedRequest]:
    """The live list of the requests that `mock_controller` has received, in order of arrival."""
    return mock_controller.received


@pytest.fixture(scope="session")
def kafka_tools() -> GetKafkaTools:
    """Real Kafka's command-line tools: ``kafka_tools("4.4.0").cluster("cluster-id", ...)``.

    They are fetched once by Maven and kept. Where Java or Maven is missing the test is skipped; with CI=true it fails.
    """
    tools_by_version: dict[str, KafkaTools | str] = {}

    def get_tools(version: str) -> KafkaTools:
        from kafkaproto.kraft.binaries.errors import KafkaUnavailable
        from mockcontroller.real_kafka.tools import KafkaTools

        if version not in tools_by_version:
            try:
                tools_by_version[version] = KafkaTools(version)
            except KafkaUnavailable as error:
                # The failure is kept too, because to try again would take as long.
                tools_by_version[version] = str(error)
        tools_or_reason = tools_by_version[version]
        if isinstance(tools_or_reason, str):
            _skip_or_fail(tools_or_reason)
        return tools_or_reason

    return get_tools


class StartRealNode(Protocol):
    """The type of ``real_broker`` and ``real_controller`` in a sync test. In a trio test the call is awaited.

    ``version`` defaults to that of a mock without ``release``.
    """

    def __call__(
        self,
        mock: MockController | MockCluster,
        version: str | None = None,
        *,
        node_id: int | None = None,
        **server_properties: object,
    ) -> JoiningNode: ...


@pytest.fixture
def real_broker(
    request: pytest.FixtureRequest, kafka_tools: GetKafkaTools, make_mock_controller: object
) -> Iterator[StartRealNode]:
    """Start real brokers with a mock as their controller: ``real_broker(mock, "4.2.1", log_retention_ms=1000)``.

    Returns once the broker is unfenced; clients use its ``bootstrap``. Keywords are server properties with ``_`` for
    ``.``. The brokers stop with the test, and their logs appear in a failure's report.
    """
    # Depending on the mock factories makes the mocks stop after their brokers.
    yield from _provide_real_nodes(request, kafka_tools, role="broker", first_id=_FIRST_BROKER_ID)


@pytest.fixture
def real_controller(
    request: pytest.FixtureRequest, kafka_tools: GetKafkaTools, make_mock_controller: object
) -> Iterator[StartRealNode]:
    """Start real controllers that join a mock's quorum.

    They are observers, or voters with ``controller_quorum_auto_join_enable=True``. It is used like `real_broker`, and
    returns once the controller is registered.

    A real voter counts: the mock commits nothing without a majority, and asks for its vote before it leads. If the mock
    is removed from the voters, the real controller leads, and the brokers follow it.
    """
    yield from _provide_real_nodes(request, kafka_tools, role="controller", first_id=_FIRST_CONTROLLER_ID)


def _provide_real_nodes(
    request: pytest.FixtureRequest, kafka_tools: GetKafkaTools, role: Role, first_id: int
) -> Iterator[StartRealNode]:
    """Yield the function that starts nodes of that role, and stop them afterwards."""
    started: list[JoiningNode] = []

    def start(
        mock: MockController | MockCluster,
        version: str | None = None,
        *,
        node_id: int | None = None,
        **server_properties: object,
    ) -> JoiningNode:
        from kafkaproto.protocol.releases import get_measured_version
        from mockcontroller.options.table import DEFAULT_RELEASE
        from mockcontroller.real_kafka.quorum_member import join_mock

        if version is None:
            version = get_measured_version(DEFAULT_RELEASE)
        # This skips the test if the release is unavailable.
        kafka_tools(version)
        if node_id is None:
            node_id = first_id + len(started)
        node = join_mock(mock, role, version, node_id, server_properties)
        started.append(node)
        return node.start()

    async def start_in_trio(*args: Any, **options: Any) -> JoiningNode:
        import trio

        return await trio.to_thread.run_sync(lambda: start(*args, **options))

    in_trio = _is_trio(request)
    yield start_in_trio if in_trio else start  # type: ignore[misc]
    for node in reversed(started):
        # In a trio test the mock has already stopped, so a controlled shutdown cannot complete.
        node.end(timeout=0.0 if in_trio else None)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Result[pytest.TestReport], None]:
    """Add the logs of real nodes to the report of a test that fails."""
    outcome = yield
    if outcome.excinfo:
        return
    report = outcome.get_result()
    process_module = sys.modules.get("mockcontroller.real_kafka.process")
    if report.failed and process_module is not None:
        # The log of a node that has exited may be the one that explains the failure.
        own_nodes = [process for mock in item.stash.get(_MOCKS, []) for process in mock.backend.list_processes()]
        nodes = dict.fromkeys([*process_module.running_nodes(), *own_nodes])
        report.sections += [(f"log of {node}", tail) for node in nodes if (tail := node.log_tail())]


def _skip_or_fail(reason: str) -> NoReturn:
    text = f"real Kafka can't be run here: {reason}"
    if os.environ.get("CI", "").lower() == "true":
        pytest.fail(text)
    pytest.skip(text)

"""The fixtures that start real Kafka nodes, which the ``conftest.py`` of each directory ``interop`` imports.

Before it starts a node, each fixture calls `kafka_tools`, which skips or fails the test if real Kafka cannot run.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache
from typing import NamedTuple

import pytest
import trustme

from mockcontroller import MockCluster, MockController, running, running_cluster
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster
from tests.support.certificates import Certificates
from tests.support.real_kafka.nodes import CLUSTER_ID, RealBroker, RealController
from tests.support.releases import NEWEST, list_tested_versions

from . import secured
from .shared_tools import SharedTools

_controller_ids = itertools.count(9000)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """``any_release`` is the newest release, or each of several in ``make soak``."""
    if "any_release" in metafunc.fixturenames:
        metafunc.parametrize("any_release", list_tested_versions(default=NEWEST))


@pytest.fixture(scope="session")
def kafka_tools(kafka_tools: GetKafkaTools) -> GetKafkaTools:
    """The fixture of the project's plugin, with tools that share a JVM."""
    return cache(lambda version: SharedTools(kafka_tools(version).version))


@pytest.fixture
def newest_kafka(kafka_tools: GetKafkaTools) -> None:
    """Skips the test if the newest release cannot run."""
    kafka_tools(NEWEST)


@pytest.fixture(scope="session")
def real_controller(kafka_tools: GetKafkaTools, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RealController]:
    """A 4.4.0 controller, alone in a dynamic quorum, at the latest metadata.version.

    It is shared, so take ids from the `controller_id` fixture, and expect the registrations of other tests.
    """
    kafka_tools(NEWEST)
    with RealController(NEWEST, folder=tmp_path_factory.mktemp("real-controller")) as controller:
        yield controller


@pytest.fixture(scope="session")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    """Certificates from the authority that the secured listeners of `real_cluster` trust."""
    return Certificates(tmp_path_factory.mktemp("certificates"), trustme.CA())


class RealCluster(NamedTuple):
    controller: RealController
    broker: RealBroker


@pytest.fixture(scope="session")
def real_cluster(
    kafka_tools: GetKafkaTools, certificates: Certificates, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[RealCluster]:
    """A 4.4.0 controller and a broker with id 1. They are shared, so take ids from the `controller_id` fixture.

    Each also has the listeners of `secured`.
    """
    kafka_tools(NEWEST)
    directory = tmp_path_factory.mktemp("cluster")
    properties = secured.build_server_properties(certificates)
    with (
        RealController(
            NEWEST, folder=directory / "controller", listeners=secured.LISTENERS, properties=properties
        ) as controller,
        RealBroker(
            controller, folder=directory / "broker", listeners=secured.LISTENERS, properties=properties
        ) as broker,
    ):
        yield RealCluster(controller, broker)


@pytest.fixture(scope="module")
def static_quorum(kafka_tools: GetKafkaTools) -> Iterator[MockCluster]:
    """Three real 4.4.0 controllers, 3000 to 3002, of a static quorum. Shared: leave them running and registered."""
    kafka_tools(NEWEST)
    nodes = [f"{node_id}={NEWEST}" for node_id in (3000, 3001, 3002)]
    with running_cluster(nodes=nodes, quorum="static", cluster_id=CLUSTER_ID, real_nodes=True) as cluster:
        yield cluster


@pytest.fixture
def make_real_cluster(newest_kafka: None, make_mock_cluster: MakeMockCluster) -> Callable[..., MockCluster]:
    """Starts real controllers of the newest release with these ids, for one test alone. The first one leads."""

    def make(*node_ids: int, **options: object) -> MockCluster:
        return make_mock_cluster(nodes=[f"{node_id}={NEWEST}" for node_id in node_ids], real_nodes=True, **options)

    return make


@pytest.fixture
def make_real_controller(
    kafka_tools: GetKafkaTools, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., RealController]]:
    """Boots controllers for one test alone; the arguments are those of RealController."""
    with ExitStack() as nodes:

        def make(version: str = NEWEST, *args: object, **options: object) -> RealController:
            kafka_tools(version)
            options.setdefault("folder", tmp_path_factory.mktemp("controller"))
            controller: RealController = RealController(version, *args, **options)  # type: ignore[arg-type]
            return nodes.enter_context(controller)

        yield make


@pytest.fixture
def make_unstarted_controller(
    kafka_tools: GetKafkaTools, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., RealController]]:
    """Creates controllers that the test starts itself, and stops them afterwards.

    ``formatted=False`` writes server.properties but no data directory. The other arguments go to RealController.
    """
    with ExitStack() as nodes:

        def make(version: str = NEWEST, *args: object, formatted: bool = True, **options: object) -> RealController:
            kafka_tools(version)
            options.setdefault("folder", tmp_path_factory.mktemp("controller"))
            controller: RealController = RealController(version, *args, **options)  # type: ignore[arg-type]
            if formatted:
                controller.format()
            else:
                controller.configure()
            nodes.callback(controller.stop)
            return controller

        yield make


@pytest.fixture
def controller_id() -> int:
    """The id of a controller that no other test of this run uses."""
    return next(_controller_ids)


@pytest.fixture(scope="module")
def proxied_mock(kafka_tools: GetKafkaTools) -> Iterator[MockController]:
    """A mock with one proxied broker, which the tests of a module share."""
    kafka_tools(NEWEST)
    with running(real_brokers=1, proxy_brokers=True) as mock:
        yield mock

"""Tests how Apache Kafka keeps, lists and deletes controller registrations.

A stale registration is that of a controller which no longer runs. Covers F1 of docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import FEATURES_OF_4_0, RealController, add_stale_registration, describe_cluster
from tests.support.releases import NEWEST

if TYPE_CHECKING:
    from tests.support.real_kafka.fixtures import RealCluster


def test_a_stale_registration_is_listed_until_it_is_unregistered(
    real_controller: RealController, kafka_tools: GetKafkaTools, controller_id: int
) -> None:
    tools = kafka_tools(NEWEST)
    unregister = (
        "unregister-controller",
        "--bootstrap-controller",
        real_controller.bootstrap,
        "--id",
        str(controller_id),
    )
    add_stale_registration(real_controller, controller_id, host="127.0.0.1", port=1)
    assert real_controller.registered()[controller_id] == ("127.0.0.1", 1)
    listed = tools.cluster("list-endpoints", "--bootstrap-controller", real_controller.bootstrap)
    assert str(controller_id) in [line.split()[0] for line in listed.stdout.splitlines()]

    first = tools.cluster(*unregister)
    assert first.returncode == 0
    assert first.stdout == f"Controller {controller_id} is no longer registered.\n"
    assert first.stderr == ""
    assert controller_id not in real_controller.registered()

    again = tools.cluster(*unregister)
    assert again.returncode == 1
    assert again.stdout == ""
    assert "ControllerIdNotRegisteredException" in again.stderr


def test_stale_registration_blocks_a_feature_that_it_lacks(
    make_real_controller: Callable[..., RealController], kafka_tools: GetKafkaTools, controller_id: int
) -> None:
    """A 4.0 registration has no range for share.version (F1)."""
    # Kafka names only one obstacle, and other tests leave stale registrations at the shared controller.
    controller = make_real_controller(NEWEST)
    add_stale_registration(controller, controller_id, features=FEATURES_OF_4_0)

    result = kafka_tools(NEWEST).features(
        "--bootstrap-controller", controller.bootstrap, "upgrade", "--feature", "share.version=1", "--dry-run"
    )

    assert result.returncode == 1
    assert str(controller_id) in result.stdout + result.stderr


def test_controller_is_unregistered_through_a_broker(
    real_cluster: RealCluster, kafka_tools: GetKafkaTools, controller_id: int
) -> None:
    controller, broker = real_cluster
    add_stale_registration(controller, controller_id)
    result = kafka_tools(NEWEST).cluster(
        "unregister-controller", "--bootstrap-server", broker.bootstrap, "--id", str(controller_id)
    )
    assert result.returncode == 0
    assert result.stdout == f"Controller {controller_id} is no longer registered.\n"
    assert controller_id not in controller.registered()


def test_crashed_observer_stays_registered_and_rejoins(
    make_real_controller: Callable[..., RealController],
) -> None:
    first = make_real_controller(NEWEST, node_id=3000)
    observer = make_real_controller(NEWEST, node_id=3001, join=first)
    assert set(first.registered()) == {3000, 3001}
    observer.kill()
    # Its registration outlives it: that is what makes a dead controller block upgrades.
    assert set(first.registered()) == {3000, 3001}
    observer.restart()
    assert observer.active_id() == 3000


def test_describe_cluster_is_unsupported_below_3_7_iv0(
    make_real_controller: Callable[..., RealController],
) -> None:
    """Controllers register only from that metadata.version on."""
    controller = make_real_controller(NEWEST, quorum="static", metadata_version="3.6")
    assert describe_cluster(controller.host, controller.port).error == ErrorCode.UNSUPPORTED_VERSION

"""The upgrade of a cluster whose migration from ZooKeeper was never finalized.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers.

A case's docstring is its row in the summary table, and begins with the Kafka release.
"""

from __future__ import annotations

import subprocess

from kafkaproto.config.static import read_properties
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.nodes import reserve_port

from .case_table import OLD_NODE_CAUSES, CaseTable
from .levels import LEVEL_3_9_IV0
from .node import BROKER, CONTROLLER, STALE_ID, VERSIONS, VOTERS
from .planner import predict
from .polling import eventually

MIGRATION_CASES = CaseTable()
case = MIGRATION_CASES.register

_MIGRATED_VERSION = "3.7"
"""The broker's inter.broker.protocol.version, and the controller's matching metadata.version."""


@case(target="4.4", causes=[*OLD_NODE_CAUSES, "migration"])
def unfinished_migration(cluster):
    """3.9, migrated from a real ZooKeeper but not finalized, a stale 3.7 registration"""
    migration = {"zookeeper.connect": _start_zookeeper(cluster), "zookeeper.metadata.migration.enable": "true"}
    controller = cluster.add(node_id=1, release="3.9", roles=CONTROLLER, settings=migration)
    broker = cluster.add(node_id=2, release="3.9", roles=BROKER)
    for node in (controller, broker):
        node.settings[VOTERS] = controller.voter
    kraft_settings = dict(broker.settings)

    cluster_id = _start_in_zookeeper_mode(broker, migration)
    _migrate_metadata(cluster, controller, cluster_id)
    cluster.topics.create("orders")
    _check_plan_only_moves_broker_to_kraft(cluster, broker)

    # Move the broker to KRaft mode, but leave the controller in migration mode.
    broker.stop()
    broker.settings = kraft_settings
    cluster.start(broker)
    _check_migration_blocks_upgrade(cluster)
    cluster.add_stale_registration(STALE_ID, release="3.7")


def _start_zookeeper(cluster):
    """Start a ZooKeeper server that ends with the cluster, and return its address."""
    port = reserve_port()
    config = cluster.directory / "zookeeper.properties"
    config.write_text(
        f"dataDir={cluster.directory}/zookeeper\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
        "admin.enableServer=false\n"
    )
    main = "org.apache.zookeeper.server.ZooKeeperServerMain"
    log = cluster.directory / "zookeeper.log"
    command = KafkaTools(VERSIONS["3.9"]).command(main, str(config), log_level="info")
    log_stream = cluster.enter_context(log.open("w"))
    process = cluster.enter_context(subprocess.Popen(command, stderr=log_stream))
    cluster.callback(process.kill)
    eventually(lambda: "ContainerManager" in log.read_text(), "ZooKeeper has started")
    return f"127.0.0.1:{port}"


def _start_in_zookeeper_mode(broker, migration_settings):
    """Start the broker, and return the cluster id that it gets from ZooKeeper."""
    broker.settings |= migration_settings
    broker.settings |= {"broker.id": str(broker.node_id), "inter.broker.protocol.version": _MIGRATED_VERSION}
    del broker.settings["process.roles"], broker.settings["node.id"]
    broker.launch()
    meta_properties = broker.data_folder / "meta.properties"
    eventually(meta_properties.exists, "the broker has a cluster id")
    return read_properties(meta_properties)["cluster.id"]


def _migrate_metadata(cluster, controller, cluster_id):
    """Start the controller, and wait until it has copied the metadata from ZooKeeper."""
    controller.cluster_id = cluster_id
    controller.storage_options = ["--release-version", _MIGRATED_VERSION]
    cluster.start(controller)
    eventually(lambda: "Completed migration" in controller.log(), "the metadata is migrated")


def _check_plan_only_moves_broker_to_kraft(cluster, broker):
    (step,) = predict(cluster, target="4.4")["plan"]
    assert f"move broker {broker.node_id} to KRaft mode" in step["about"]


def _check_migration_blocks_upgrade(cluster):
    """Check that Kafka and the planner both give the migration as the reason."""
    assert "migration" in cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).stdout
    assert [obstacle["cause"] for obstacle in predict(cluster, target="3.9")["obstacles"]] == ["migration"]

"""Clusters with the hazards of each release. Each docstring is the case's row in the table of tested upgrades."""

from __future__ import annotations

import shutil
import subprocess

import trustme

from kafkaproto.client import ClientConfig
from kafkaproto.config.static import read_properties
from mockcontroller.real_kafka.tools import KafkaTools
from tests.certificates import Certificates
from tests.interop.real_kafka import free_port
from tests.interop.secured import build_password_settings, format_jaas_config

from .case_table import OLD_NODE_CAUSES, THREE_VOTERS, CaseTable
from .gone_nodes import check_plan_removes_no_node, declare_gone, destroy_nodes
from .network import format_host_name
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, STALE_ID, VERSIONS, VOTERS
from .planner import explain
from .polling import eventually
from .security import AUTHORIZER, allow_on_cluster
from .upgrade import ELR, KRAFT

CASES = CaseTable()
case = CASES.register


@case("4.4", convert=True)
def reported(cluster):
    """3.9 at 3.7-IV4, three static voters, three stale 3.7 registrations"""
    cluster.boot("3.9", (CONTROLLER, CONTROLLER, CONTROLLER, BROKER), level="3.7-IV4")
    for node_id in (11, 12, 13):
        cluster.register(node_id, "3.7")
    assert "only supports versions 1-19" in cluster.run_features("upgrade --feature metadata.version=21").stdout


@case("3.9", causes=["controller"], omitted=[KRAFT])
def stale_on_3_9(cluster):
    """3.9 at 3.7-IV4, static, a stale 3.7 registration; no restart"""
    cluster.boot("3.9", level="3.7-IV4")
    cluster.register(STALE_ID, "3.7")


@case("3.8", causes=["controller"])
def stale_on_3_8(cluster):
    """3.8 at 3.7-IV4, a stale 3.7 registration; read through a broker"""
    cluster.boot("3.8", level="3.7-IV4")
    cluster.register(STALE_ID, "3.7")
    cluster.options += ["--bootstrap-server", cluster.brokers]


@case("4.4", convert=True)
def from_3_7(cluster):
    """3.7, three static voters; read through a follower"""
    cluster.boot("3.7", THREE_VOTERS)
    follower = cluster.nodes[cluster.follower_id()]
    cluster.options += ["--bootstrap-controller", follower.bootstrap]


@case("4.4", convert=True)
def combined_3_8(cluster):
    """3.8, three combined nodes"""
    cluster.boot("3.8", [COMBINED] * 3)


@case("3.9", omitted=[KRAFT], avoidable_outage=True)
def gone_voter_of_3_7(cluster):
    """3.7, three static voters, one gone for good"""
    cluster.boot("3.7", THREE_VOTERS)
    destroy_nodes(cluster, 3)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 3)


@case("4.4")
def from_3_6(cluster):
    """3.6, whose controllers do not register"""
    cluster.boot("3.6", (CONTROLLER, BROKER))


@case("4.4", causes=[*OLD_NODE_CAUSES, "level-floor"])
def level_floor(cluster):
    """3.3 at 3.3-IV0"""
    cluster.boot("3.3", level="3.3-IV0")


@case("4.0", causes=[*OLD_NODE_CAUSES, "level-floor"], omitted=[KRAFT])
def old_level_in_the_log(cluster):
    """3.9, just raised from 3.3-IV2, without a snapshot"""
    cluster.boot("3.9", (CONTROLLER, BROKER), level="3.3-IV2")
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0


@case("4.0", causes=[*OLD_NODE_CAUSES, "level-floor"], omitted=[KRAFT], avoidable_outage=True)
def gone_voter_and_old_level(cluster):
    """3.9, just raised from 3.3-IV2, four static voters, one gone for good"""
    cluster.boot("3.9", (*THREE_VOTERS, CONTROLLER), level="3.3-IV2")
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0
    destroy_nodes(cluster, 4)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 4)

    def check(report):
        outages = [outage for step in report["plan"] for outage in step["outages"]]
        assert sum(outage["kind"] == "quorum" for outage in outages) == 1, "only the first stop counts the gone voter"

    return check


@case("4.4", causes=["controller"])
def old_unregistered_controller(cluster):
    """a 4.2 controller at 3.6-IV2, a 4.4 broker"""
    cluster.boot("4.2", [CONTROLLER], level="3.6")
    cluster.start(cluster.add(2, "4.4", BROKER))


@case("4.0", causes=[], omitted=[KRAFT])
def static_stays_static(cluster):
    """4.0 at 3.9-IV0, static"""
    cluster.boot("4.0", level="3.9")


@case("4.1", convert=True)
def ineffective_kraft_version(cluster):
    """3.9, static, although kraft.version=1 was accepted"""
    cluster.boot("3.9", level="3.8")
    assert cluster.run_features("upgrade --release-version 3.9").returncode == 0


@case("4.0")
def dynamic_3_9(cluster):
    """3.9, three dynamic voters"""
    cluster.boot("3.9", THREE_VOTERS, dynamic=True)


@case("4.2", causes=["controller"])
def stale_observer(cluster):
    """4.2 at 4.0-IV3, dynamic, a stopped 4.0 observer"""
    cluster.boot("4.2", dynamic=True, level="4.0")
    cluster.start(cluster.add(2, "4.0", CONTROLLER))
    eventually(lambda: 2 in cluster.read_metadata().loaded.image.registrations, "it is registered")
    cluster.destroy(2)
    cluster.wait_until_down(2)


@case("4.3", causes=["controller"])
def running_observer(cluster):
    """4.3 at 4.1-IV1, dynamic, a running 4.1 observer"""
    cluster.boot("4.3", dynamic=True, level="4.1")
    cluster.start(cluster.add(2, "4.1", CONTROLLER))


@case("4.4", causes=["controller"])
def broker_has_the_stale_id(cluster):
    """4.4 at 3.9-IV0; a broker has the id of a stale controller"""
    cluster.boot("4.4", (CONTROLLER, BROKER), level="3.9")
    cluster.register(2, "3.9")


@case("4.4", causes=["broker"])
def gone_broker(cluster):
    """4.4 at 4.0-IV3, dynamic, a 4.0 broker gone for good"""
    cluster.boot("4.4", dynamic=True, level="4.0")
    cluster.start(cluster.add(2, "4.0", BROKER))
    cluster.topics.create("orders")
    destroy_nodes(cluster, 2)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 2)


@case("4.4")
def gone_dynamic_voter(cluster):
    """4.1, three dynamic voters, one gone for good"""
    cluster.boot("4.1", THREE_VOTERS, dynamic=True)
    destroy_nodes(cluster, 3)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 3)


@case("4.4", causes=["silent-voter"], convert=True)
def dead_static_voter(cluster):
    """4.4 at 4.3-IV0, three static voters, the former leader down"""
    cluster.boot("4.4", (CONTROLLER, CONTROLLER, CONTROLLER, BROKER), level="4.3")
    cluster.topics.create("orders")
    leader_id = cluster.leader_id()
    cluster.nodes[leader_id].kill()
    cluster.wait_until_down(leader_id)
    cluster.options += ["--server-properties", str(cluster.nodes[leader_id].properties_file)]


@case("4.4", causes=[], convert=True)
def dead_static_follower(cluster):
    """4.4 at 4.3-IV0, three static voters, a follower down that had reported to the leader"""
    cluster.boot("4.4", (CONTROLLER, CONTROLLER, CONTROLLER, BROKER), level="4.3")
    cluster.wait_for_voters()
    follower_id = cluster.follower_id()
    cluster.nodes[follower_id].kill()
    cluster.wait_until_down(follower_id)
    cluster.options += ["--server-properties", str(cluster.nodes[follower_id].properties_file)]


@case("4.2", causes=["not-registered"], convert=True, avoidable_outage=True)
def static_leftover(cluster):
    """4.2 at 4.0-IV3; `controller.quorum.voters` lists an id that never ran"""
    cluster.boot("4.2", THREE_VOTERS, level="4.0", absent=[3])
    cluster.options += ["--gone", "3"]


@case("4.2")
def during_a_rolling_restart(cluster):
    """three dynamic voters: one on 4.0, one on 4.2, one stopped; a stopped broker"""
    cluster.boot("4.0", (*THREE_VOTERS, BROKER), dynamic=True)
    cluster.topics.create("orders")
    cluster.restart(2, "4.2")
    for node_id in (4, 3):
        cluster.nodes[node_id].stop()
    cluster.wait_until_down(3)
    cluster.options += ["--server-properties", str(cluster.nodes[4].properties_file)]


@case("4.4", causes=[*OLD_NODE_CAUSES, "config"])
def small_segments(cluster):
    """3.9, five topics with `segment.bytes` below 1 MiB, and such a dynamic default"""
    cluster.boot("3.9")
    for name in ("a", "b", "c", "-d"):
        cluster.topics.create(name, {"segment.bytes": "10000"})
    cluster.topics.create("-e", {"segment.bytes": "10000", "message.timestamp.difference.max.ms": "86400000"})
    cluster.alter_configs("--entity-type brokers --entity-default", "log.segment.bytes=20000")


@case("4.1")
def removed_topic_configs(cluster):
    """3.8, topic configs that 4.0 removed"""
    cluster.boot("3.8")
    cluster.topics.create("legacy", {"message.format.version": "2.8", "message.downconversion.enable": "false"})


@case("4.4", causes=[*OLD_NODE_CAUSES, "config"])
def rejected_properties(cluster):
    """3.9, three static values that 4.x rejects; read from a directory and `server.properties`"""
    cluster.settings |= {
        "log.segment.bytes": "100000",
        "remote.log.manager.copier.thread.pool.size": "-1",
        "num.replica.fetchers": "0",
    }
    cluster.boot("3.9")
    cluster.topics.create("orders")
    node = cluster.nodes[1]
    copy = shutil.copytree(node.metadata_directory, cluster.directory / "__cluster_metadata-0")
    cluster.options += ["--from", str(copy), "--server-properties", str(node.properties_file)]


@case("4.4", causes=[*OLD_NODE_CAUSES, "config"])
def empty_list_entries(cluster):
    """3.9, trailing commas in `listeners`, `log.dirs` and `ssl.enabled.protocols`; read from the running node"""
    (node,) = cluster.define("3.9", settings={1: {"ssl.enabled.protocols": "TLSv1.3"}})
    for name in ("listeners", "log.dirs", "ssl.enabled.protocols"):
        node.settings[name] += ","
    cluster.start_all()


@case("4.4", causes=[])
def min_isr_dynamic(cluster):
    """4.4 at 4.0-IV3; min.insync.replicas is 3 (dynamic) over 2 (static), and 1 on the controller"""
    cluster.boot("4.4", (CONTROLLER, BROKER), dynamic=True, level="4.0", settings={2: {MIN_ISR: "2"}})
    cluster.topics.create("orders")
    cluster.alter_configs("--broker 2", f"{MIN_ISR}=3")
    eventually(lambda: cluster.topics.read_config("orders", MIN_ISR) == {2: "3"}, "the broker applies it")


@case("4.1")
def min_isr_static(cluster):
    """4.0; min.insync.replicas is 2 only in the two brokers' files"""
    cluster.boot("4.0", (CONTROLLER, BROKER, BROKER), settings={2: {MIN_ISR: "2"}, 3: {MIN_ISR: "2"}})


@case("4.3", causes=[], omitted=[ELR])
def min_isr_differs(cluster):
    """4.3 at 4.0-IV3; min.insync.replicas differs between the brokers"""
    cluster.boot("4.3", (COMBINED, BROKER), level="4.0", settings={2: {MIN_ISR: "2"}})
    cluster.topics.create("strict", replicas=[2, 1])
    cluster.topics.create("lax", replicas=[1, 2])


@case("4.4")
def secured(cluster):
    """3.9, a stale 3.7 registration, TLS with SASL and an authorizer; no super user runs the plan"""
    cluster.boot("3.9", level="3.7")
    cluster.register(STALE_ID, "3.7")
    node = cluster.nodes[1]
    cluster.restart(1, changes=AUTHORIZER | {"super.users": "User:ANONYMOUS"})
    allow_on_cluster(cluster, "operator", "Alter", "AlterConfigs", "ClusterAction", "DescribeConfigs")
    certificates = Certificates(cluster.directory, trustme.CA())
    trust = certificates.write_trust_store()
    _restart_with_sasl_ssl(cluster, trust | certificates.write_key_store(node.host, format_host_name(1)))
    _set_client_credentials(cluster, trust)


def _restart_with_sasl_ssl(cluster, tls_settings):
    users = format_jaas_config("plain.Plain", 'username="node" password="n" user_node="n" user_operator="o"')
    mechanisms = ("enabled.mechanisms", "mechanism.controller.protocol", "mechanism.inter.broker.protocol")
    security = {
        "listener.security.protocol.map": "CONTROLLER:SASL_SSL,CLIENT:SASL_SSL",
        "super.users": "User:node",
        **{f"sasl.{name}": "PLAIN" for name in mechanisms},
        **{f"listener.name.{name}.plain.sasl.jaas.config": users for name in ("client", "controller")},
    }
    cluster.restart(1, changes=security | tls_settings)


def _set_client_credentials(cluster, trust):
    """Authenticate the planner as the operator, and the test's own traffic as the node."""
    operator = {"security.protocol": "SASL_SSL", **trust, **build_password_settings("PLAIN", "operator", "o")}
    cluster.controller_config = ClientConfig.from_properties(operator)
    cluster.credentials = ["--command-config", cluster.write_client_properties("operator", operator)]
    cluster.broker_credentials = cluster.credentials
    cluster.topics.security = {
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": "PLAIN",
        "sasl.username": "node",
        "sasl.password": "n",
        "ssl.ca.location": trust["ssl.truststore.location"],
    }


@case("4.4", causes=[*OLD_NODE_CAUSES, "migration"])
def unfinished_migration(cluster):
    """3.9, migrated from a real ZooKeeper but not finalized, a stale 3.7 registration"""
    migration = {"zookeeper.connect": _start_zookeeper(cluster), "zookeeper.metadata.migration.enable": "true"}
    controller = cluster.add(1, "3.9", CONTROLLER, migration)
    broker = cluster.add(2, "3.9", BROKER)
    for node in (controller, broker):
        node.settings[VOTERS] = controller.voter

    # Start the broker in ZooKeeper mode, and let the controller migrate its metadata.
    in_kraft_mode = dict(broker.settings)
    broker.settings |= migration | {"broker.id": "2", "inter.broker.protocol.version": "3.7"}
    del broker.settings["process.roles"], broker.settings["node.id"]
    broker.launch()
    meta = broker.data_folder / "meta.properties"
    eventually(meta.exists, "the broker has a cluster id")
    controller.cluster_id = read_properties(meta)["cluster.id"]
    controller.storage_options = ["--release-version", "3.7"]
    cluster.start(controller)
    eventually(lambda: "Completed migration" in controller.log(), "the metadata is migrated")
    cluster.topics.create("orders")
    (step,) = explain(cluster, "4.4")["plan"]
    assert "move broker 2 to KRaft mode" in step["about"]

    # Move the broker to KRaft mode, but leave the controller in migration mode.
    broker.stop()
    broker.settings = in_kraft_mode
    cluster.start(broker)
    assert "migration" in cluster.run_features("upgrade --feature metadata.version=21").stdout
    assert [obstacle["cause"] for obstacle in explain(cluster, "3.9")["obstacles"]] == ["migration"]
    cluster.register(STALE_ID, "3.7")


def _start_zookeeper(cluster):
    port = free_port()
    config = cluster.directory / "zookeeper.properties"
    config.write_text(
        f"dataDir={cluster.directory}/zookeeper\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
        "admin.enableServer=false\n"
    )
    main = "org.apache.zookeeper.server.ZooKeeperServerMain"
    log = cluster.directory / "zookeeper.log"
    command = KafkaTools(VERSIONS["3.9"]).command(main, str(config), log_level="info")
    process = cluster.enter_context(subprocess.Popen(command, stderr=cluster.enter_context(log.open("w"))))
    cluster.callback(process.kill)
    eventually(lambda: "ContainerManager" in log.read_text(), "ZooKeeper has started")
    return f"127.0.0.1:{port}"


@case("4.0", causes=[])
def stand_in(cluster):
    """4.0 at 3.9-IV0, dynamic; a stale registration was replaced with Kafka's own software"""
    cluster.boot("4.0", level="3.9", dynamic=True)
    _replace_registration(cluster, cluster.add(STALE_ID, "4.0", CONTROLLER))


@case("3.9", causes=[], omitted=[KRAFT])
def static_stand_in(cluster):
    """3.9 at 3.7-IV4, three static voters; a stale registration was replaced with Kafka's own software"""
    cluster.boot("3.9", THREE_VOTERS, level="3.7")
    node = cluster.add(STALE_ID, "3.9", CONTROLLER)
    node.settings[VOTERS] += f",{node.voter}"
    _replace_registration(cluster, node)


def _replace_registration(cluster, node):
    cluster.register(STALE_ID, "3.7")
    cluster.start(node)

    def is_replaced():
        # The stale 3.7 registration has only metadata.version.
        registration = cluster.read_metadata().loaded.image.registrations[STALE_ID]
        return len(registration.features) > 1

    eventually(is_replaced, "the new controller has registered")
    cluster.destroy(STALE_ID)

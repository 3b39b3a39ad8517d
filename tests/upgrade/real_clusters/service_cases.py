"""Nodes that return in sync, but cannot do their work. ``apply`` must stop at the first, and never at a healthy one."""

from __future__ import annotations

import shlex
import shutil
import subprocess
from contextlib import closing
from functools import partial

import confluent_kafka
import trustme

from kafkaproto.common.constants import OFFSETS_TOPIC
from kafkaupgrade.rollout.endings.gaps import NO_RECORDS
from tests.support.certificates import Certificates
from tests.support.releases import NEWEST_RELEASE

from .apply_process import STATE_FILE
from .network import format_host_name
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR
from .planner import request_report, run_gate
from .polling import TIMEOUT_S, eventually
from .security import allow, allow_on_cluster, boot_with_separate_credentials
from .upgrade import under_load

_OLD = "3.9"
_COMBINED_NODES = {1: COMBINED, 2: COMBINED, 3: COMBINED}
_ROTATIONS = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
_ROLL = ("--restart-all", "--wait", "45")
"""The wait suffices for a node's start. A check uses all of it on a defect that could go away."""
_SHORT_LAG_TIME = {"replica.lag.time.max.ms": "4000"}
_WATCH = ("--stable-for", "11")
"""As long as the probe takes with that lag time, so that leaders are restored by default."""
_RETENTION = "log.retention.hours"
_MIB = 2**20


def check_harmful_configs(cluster):
    """A shorter retention and a loopback address stop the run, and so does a dead port or a wrong certificate."""
    cluster.settings[_RETENTION] = "720"
    certificates = _boot_with_tls_listener(cluster)
    cluster.topics.create("orders", {MIN_ISR: "1"})

    def advertise(node, host, port):
        return {"advertised.listeners": f"CLIENT://{node.broker_address},EXTERNAL://{host}:{port}"}

    with under_load(cluster, final_roll=False) as executor:
        ending = _break_first_node(cluster, executor, lambda _: {_RETENTION: "168"})
        assert ending["accept"] == [f"change={_RETENTION}"]

        ending = _break_first_node(cluster, executor, lambda node: advertise(node, "localhost", node.tls_port))
        assert ending["accept"] == ["change=advertised.listeners"]

        dead_port = cluster.network.reserve_port()
        cluster.network.connect_to[f"elsewhere.test:{dead_port}"] = f"127.0.0.1:{dead_port}"
        ending = _break_first_node(cluster, executor, lambda node: advertise(node, "elsewhere.test", dead_port))
        assert ending["accept"] == ["listener=EXTERNAL"]

        ending = _break_first_node(cluster, executor, lambda _: certificates.write_key_store("other.test"))
        assert ending["accept"] == ["listener=EXTERNAL"]
        assert "its certificate is for other.test" in ending["seen"][0]


def check_emptied_volume(cluster):
    """A new directory id stops the run. Accepting it, or an outage, does not accept the loss of records."""
    cluster.boot(_OLD, _COMBINED_NODES)
    _check_formatting(cluster, first_kind="new-directory")


def check_emptied_voter(cluster):
    """``--initial-controllers`` repeats the directory id, so only the offsets show the loss, even under a producer."""
    cluster.boot(NEWEST_RELEASE, _COMBINED_NODES, dynamic=True)
    _check_formatting(cluster, first_kind="data-loss")


def _check_formatting(cluster, first_kind):
    for node_id in cluster.nodes:
        cluster.topics.create(f"single-{node_id}", replicas=[node_id])
    with under_load(cluster, final_roll=False) as executor:

        def format_again(restart):
            node = cluster.nodes[restart["nodeId"]]
            node.stop()
            shutil.rmtree(node.data_folder)
            cluster.launch(node)

        ending = executor.apply(*_ROLL, command=format_again)
        node_id = _check_only_first_node(executor, ending)
        assert ending["accept"][0] == f"{first_kind}={node_id}", ending
        assert any(f"topic single-{node_id}" in text for text in ending["seen"]), ending

        # On 3.9, a partition on a new directory may get its leader only at the next start.
        cluster.restart(node_id)
        # The producer soon passes the earlier end offset, and must not hide the loss.
        topic = f"single-{node_id}"
        earlier_count = len(cluster.topics.acknowledged[topic])
        _produce(cluster, topic, [b"filler"] * 2 * earlier_count)
        ending = executor.apply(*_ROLL, f"--accept=new-directory={node_id}", command=partial(_restart, cluster))
        assert ending["accept"] == [f"data-loss={node_id}"], ending
        assert set(executor.list_touched_ids()) == {node_id}
        cluster.topics.acknowledged[topic] = set()


def check_full_volume(cluster):
    """A node that returns on a full volume stops the run, and fails ``health`` only if that names it."""
    cluster.boot(_OLD, _COMBINED_NODES)
    cluster.topics.create("orders", {MIN_ISR: "1"})
    with under_load(cluster, final_roll=False) as executor:

        def move_to_full_volume(restart):
            node = cluster.nodes[restart["nodeId"]]
            node.stop()
            copy = node.data_folder.rename(node.folder / "copy")
            node.data_folder.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", node.data_folder], check=True)
            cluster.callback(subprocess.run, ["umount", "--lazy", node.data_folder], check=True)
            shutil.copytree(copy, node.data_folder, dirs_exist_ok=True)
            (node.data_folder / "filler").write_bytes(bytes(shutil.disk_usage(node.data_folder).free - 2 * _MIB))
            cluster.launch(node)

        ending = executor.apply(*_ROLL, command=move_to_full_volume)
        node_id = _check_only_first_node(executor, ending)
        assert ending["accept"] == ["risk=full-disk"], ending
        assert request_report(cluster, "health", "--wait", "45")["outcome"] == "passed"
        (blocker,) = request_report(cluster, "health", "--node-id", str(node_id))["blockers"]
        assert "is full" in blocker
        assert any("is full" in text for text in request_report(cluster, "plan", "--restart-all")["warnings"])


def check_unreachable_leader(cluster):
    """A broker whose followers reject its certificate fails with one partition, and the printed repair works."""
    certificates = _boot_with_tls_listener(
        cluster, {1: CONTROLLER, 2: BROKER, 3: BROKER}, {**_SHORT_LAG_TIME, "inter.broker.listener.name": "EXTERNAL"}
    )
    for topic, replicas in {"a": [2, 3], "b": [2, 3], "c": [3, 2]}.items():
        cluster.topics.create(topic, {MIN_ISR: "1"}, replicas)
    cluster.topics.create("single", replicas=[2])
    broker = cluster.nodes[2]
    settings = dict(broker.settings)
    unknown = _make_authority(cluster, "unknown")
    # A broker does not start with an inter-broker certificate that it does not trust itself.
    trust_store = cluster.directory / "both.pem"
    trust_store.write_bytes(certificates.authority.cert_pem.bytes() + unknown.authority.cert_pem.bytes())
    broker.change(
        properties={**unknown.write_key_store(format_host_name(2)), "ssl.truststore.location": str(trust_store)}
    )

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL, *_WATCH)
        assert (ending["message"], executor.list_touched_ids()) == ("Node 2 cannot lead.", [1, 2]), ending
        assert "partition a-0" in ending["seen"][0]
        assert _read_leaders(cluster) == {"a": 2, "b": 3, "c": 3, "single": 2}

        (gate,) = [line for line in ending["goOn"].splitlines() if line.startswith("kafka-upgrade ok-to-stop")]
        assert run_gate(cluster, gate, TIMEOUT_S)["outcome"] == "passed"
        broker.stop()
        broker.settings = settings

        def restart(planned):
            cluster.nodes[planned["nodeId"]].stop()
            cluster.launch(cluster.nodes[planned["nodeId"]])

        assert executor.apply(*_ROLL, *_WATCH, command=restart)["event"] == "completed"
        assert _read_leaders(cluster) == {"a": 2, "b": 2, "c": 3, "single": 2}


def check_dead_coordinator(cluster):
    """A broker that cannot load its offsets stops the run. No check creates that topic, nor fails without it."""
    cluster.settings["offsets.topic.num.partitions"] = "4"
    cluster.boot("4.1", {1: CONTROLLER, 2: BROKER, 3: BROKER})
    cluster.topics.create("orders", {MIN_ISR: "1"})
    assert request_report(cluster, "health", "--node-id", "2,3", "--wait", "45")["outcome"] == "passed"
    assert OFFSETS_TOPIC not in cluster.probe.read_partitions()

    _damage_offsets(cluster)

    with under_load(cluster, final_roll=False) as executor:
        restart = partial(_restart, cluster)
        ending = executor.apply(*_ROLL, command=restart)
        assert (ending["accept"], executor.list_touched_ids()) == (["risk=coordinators"], [1, 2]), ending
        assert request_report(cluster, "health", "--node-id", "2")["outcome"] == "blocked"
        assert request_report(cluster, "health", "--node-id", "3")["outcome"] == "passed"

        # The defect must not block its own repair.
        (cluster.directory / STATE_FILE).unlink()
        ending = executor.apply(*_ROLL, command=restart)
        assert (ending["nodeId"], ending["doneNodeIds"]) == (3, [1, 2]), ending


def check_dead_successor(cluster):
    """Without an election, the run stops if the broker that has taken over the groups cannot load them."""
    cluster.settings |= {"offsets.topic.num.partitions": "4", "offsets.topic.replication.factor": "2"}
    cluster.boot("4.1", {1: CONTROLLER, 2: BROKER, 3: BROKER})
    cluster.topics.create("orders", {MIN_ISR: "1"})
    _damage_offsets(cluster)

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL)
        assert (ending["accept"], executor.list_touched_ids()) == (["risk=coordinators"], [1, 2]), ending
        assert ending["seen"][0].startswith("Broker 3 leads"), ending


def check_restored_leaders(cluster):
    """After an upgrade under a producer, each broker leads what it led before."""
    cluster.settings |= _SHORT_LAG_TIME | {"offsets.topic.num.partitions": "3", "offsets.topic.replication.factor": "3"}
    cluster.boot(_OLD, _COMBINED_NODES)
    for number, replicas in enumerate(_ROTATIONS * 2):
        cluster.topics.create(f"orders-{number}", {MIN_ISR: "2"}, replicas)
    with closing(confluent_kafka.Consumer({**cluster.topics.make_client_config(), "group.id": "g"})) as consumer:
        consumer.commit(offsets=[confluent_kafka.TopicPartition("orders-0", 0, 1)], asynchronous=False)
    leaders = _read_leaders(cluster)

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--release-version", NEWEST_RELEASE, *_WATCH)
        limits = [f"On nodes 1, 2, 3, records: {NO_RECORDS}"]
        assert (ending["event"], ending["misplacedLeaders"], ending["notVerified"]) == ("held", 0, limits), ending
        for event in executor.list_events("restarted"):
            assert {"directory ids", "free space", "leadership", "coordinators"} <= set(event["verified"]), event
        assert _read_leaders(cluster) == leaders


def check_intended_changes(cluster):
    """A new certificate of a new CA and more threads stop nothing, though one listener cannot be reached from here."""
    _boot_with_tls_listener(cluster, has_hidden_listener=True)
    for replicas in _ROTATIONS:
        cluster.topics.create(f"orders-{replicas[0]}", {MIN_ISR: "2"}, replicas)
    leaders = _read_leaders(cluster)
    successor = _make_authority(cluster, "successor")
    for node in cluster.nodes.values():
        stores = successor.write_trust_store() | successor.write_key_store(format_host_name(node.node_id))
        node.change(properties={**stores, "num.io.threads": "3"})

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL)
        assert ending["event"] == "completed", ending
        assert any("listener HIDDEN: it was out of reach" in text for text in ending["notVerified"]), ending
        assert all("EXTERNAL" in event["message"] for event in executor.list_events("restarted"))

        # A short --stable-for has kept the leaders where they were.
        assert ending["misplacedLeaders"] >= 1
        _, *arguments = shlex.split(ending["electLeaders"])
        result = cluster.nodes[1].tools.run("org.apache.kafka.tools.LeaderElectionCommand", *arguments)
        assert result.returncode == 0, result.stdout + result.stderr
        eventually(lambda: _read_leaders(cluster) == leaders, "the leaders are balanced")


def check_describing_principal(cluster):
    """A principal that may only describe completes a rolling restart, and learns what was not verified."""
    cluster.settings |= _SHORT_LAG_TIME
    files = boot_with_separate_credentials(cluster, "4.0", {1: COMBINED, 2: BROKER, 3: BROKER}, metadata_version=None)
    cluster.topics.create("orders", {MIN_ISR: "1"}, replicas=[2, 3])
    cluster.topics.create("single", replicas=[3])
    allow_on_cluster(cluster, "operator", "Describe", "DescribeConfigs")
    allow(cluster, "operator", "--topic=*", "--operation=Describe", "--operation=DescribeConfigs")
    cluster.planner_credentials = ["--command-config", files.operator]

    with under_load(cluster, final_roll=False) as executor:
        restart = partial(_restart, cluster)
        ending = executor.apply(*_ROLL, *_WATCH, "--bootstrap-server", cluster.broker_addresses, command=restart)
        assert ending["event"] == "completed", ending
        gaps = "\n".join(ending["notVerified"])
        assert "directory ids: that needs CLUSTER_ACTION" in gaps, gaps
        assert "an election needs ALTER permission" in gaps, gaps
        assert any("end offsets" in event["verified"] for event in executor.list_events("restarted"))


def _restart(cluster, planned):
    """Do the work of COMMAND, without the observer's check that an outage is as announced."""
    cluster.restart(planned["nodeId"])


def _damage_offsets(cluster):
    """Create the offsets topic, and give each of its four partitions a record that no coordinator can load."""
    with closing(confluent_kafka.Consumer({**cluster.topics.make_client_config(), "group.id": "g"})) as consumer:
        consumer.committed([confluent_kafka.TopicPartition("orders", 0)], timeout=TIMEOUT_S)
    # The key of an offset commit, cut short. A coordinator reads its log only when it becomes the leader.
    for partition in range(4):
        _produce(cluster, OFFSETS_TOPIC, [b"\0\3"], key=b"\0\1\0\5g", partition=partition)


def _make_authority(cluster, name):
    directory = cluster.directory / name
    directory.mkdir()
    return Certificates(directory, trustme.CA())


def _boot_with_tls_listener(cluster, roles=_COMBINED_NODES, settings=(), *, has_hidden_listener=False):
    """Start brokers with the further listener EXTERNAL, which has TLS and is reached through ``--connect-to``."""
    certificates = _make_authority(cluster, "first")
    protocols = "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,EXTERNAL:SSL,HIDDEN:PLAINTEXT"
    cluster.settings |= {
        **certificates.write_trust_store(),
        "listener.security.protocol.map": protocols,
        **dict(settings),
    }
    for node in cluster.define(_OLD, roles):
        node.settings |= cluster.settings
        if BROKER not in node.roles:
            continue
        host = format_host_name(node.node_id)
        node.tls_port = cluster.network.add_endpoint(node.node_id)
        bound = advertised = f"EXTERNAL://{host}:{node.tls_port}"
        if has_hidden_listener:
            port = cluster.network.reserve_port()
            bound += f",HIDDEN://{node.host}:{port}"
            advertised += f",HIDDEN://127.0.0.1:{port}"
        node.settings |= certificates.write_key_store(host)
        node.settings["listeners"] += f",{bound}"
        node.settings["advertised.listeners"] = f"CLIENT://{node.broker_address},{advertised}"
    cluster.start_all()
    return certificates


def _break_first_node(cluster, executor, make_properties):
    """Roll with a COMMAND that sets these properties, roll back the one node that it reaches, and return the ending."""
    settings = {node_id: dict(node.settings) for node_id, node in cluster.nodes.items()}

    def restart(planned):
        executor.restart(planned | {"properties": make_properties(cluster.nodes[planned["nodeId"]])})

    ending = executor.apply(*_ROLL, command=restart)
    node_id = _check_only_first_node(executor, ending)
    cluster.nodes[node_id].settings = settings[node_id]
    request_report(cluster, "health", "--wait", "45")
    executor.manual_steps.go_back(ending)
    executor.events.clear()
    return ending


def _check_only_first_node(executor, ending):
    """Check that the run has failed at its first node, and return that."""
    assert (ending["event"], ending["doneNodeIds"]) == ("failed", []), ending
    assert executor.list_touched_ids() == [ending["nodeId"]], ending
    return ending["nodeId"]


def _read_leaders(cluster):
    """Return the leader of each partition. One that is the first of its topic has the topic's name."""
    topics = cluster.probe.read_metadata().loaded.image.topics.all()
    return {
        f"{topic.name}-{index}" if index else topic.name: partition.leader
        for topic in topics
        for index, partition in topic.partitions.items()
    }


def _produce(cluster, topic, values, **options):
    # Only this client id may write to an internal topic.
    producer = confluent_kafka.Producer({**cluster.topics.make_client_config(), "client.id": "__admin_client"})
    errors = []
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error), **options)
    producer.flush(TIMEOUT_S)
    assert errors == [None] * len(values)


SERVICE_CHECKS = {
    "serve-harmful-configs": check_harmful_configs,
    "serve-emptied-volume": check_emptied_volume,
    "serve-emptied-voter": check_emptied_voter,
    "serve-full-volume": check_full_volume,
    "serve-unreachable-leader": check_unreachable_leader,
    "serve-dead-coordinator": check_dead_coordinator,
    "serve-dead-successor": check_dead_successor,
    "serve-restored-leaders": check_restored_leaders,
    "serve-intended-changes": check_intended_changes,
    "serve-describing-principal": check_describing_principal,
}

"""What an ending says about real nodes, and that none of its commands deletes a record."""

from __future__ import annotations

import re
from functools import partial

import pytest
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from kafkaupgrade.inspection.list_offsets import LATEST
from kafkaupgrade.text.acl_caution import ACL_CAUTION
from tests.support.releases import NEWEST_RELEASE

from .apply_process import ROLLBACK_LOG, STATE_FILE, ApplyProcess
from .execution import Executor
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, VERSIONS
from .planner import add_connection
from .polling import eventually
from .segments import (
    NODES,
    RECORD_COUNT,
    boot_with_records,
    lose_old_segments,
    read_offsets,
    repair_replicas,
    restart_as_planned,
)
from .upgrade import under_load

_OLD = "4.2"
_UPGRADE = ("--release-version", NEWEST_RELEASE, "--stable-for", "0")
_TWO_BROKERS = {1: BROKER, 2: BROKER, 3: CONTROLLER}
_KEPT = {"retention.ms": "-1", MIN_ISR: "1"}
_ACCEPT_QUORUM = ("--accept", "quorum")


def _damage_second_broker(cluster):
    """Return a COMMAND that deletes the old segments of the second broker that it restarts."""
    broker_ids = []

    def restart(planned):
        if cluster.nodes[planned["nodeId"]].roles != CONTROLLER:
            broker_ids.append(planned["nodeId"])
        (lose_old_segments if len(broker_ids) == 2 else restart_as_planned)(cluster, planned)

    return restart


def _check_records(nodes, topics):
    for node in nodes:
        assert read_offsets(node, topics) == dict.fromkeys(topics, 0), node
        assert read_offsets(node, topics, LATEST) == dict.fromkeys(topics, RECORD_COUNT), node


def _list_intact_brokers(cluster, damaged_id):
    return [node for node in cluster.list_running(BROKER) if node.node_id != damaged_id]


def check_rollback_after_loss(cluster, *, roles):
    """The script stops no broker that has the last copy of a record, and it completes after the repair."""
    topics = boot_with_records(cluster, _OLD, _KEPT, roles=roles)

    def install(planned):
        node = cluster.nodes[planned["nodeId"]]
        node.stop()
        node.change(planned["release"])
        cluster.launch(node)

    with ApplyProcess(cluster, add_connection(cluster, [*_UPGRADE, *_ACCEPT_QUORUM])) as run:
        *_, ending = run.iter_events(_damage_second_broker(cluster))
        damaged_id = ending["nodeId"]
        assert (ending["accept"], ending["electLeaders"]) == ([f"data-loss={damaged_id}"], None), ending

        assert run.roll_back(VERSIONS[_OLD], install, restart_count=1) == 1
        output = (cluster.directory / ROLLBACK_LOG).read_text()
        assert f"Broker {damaged_id} lacks the oldest records of" in output
        assert (cluster.directory / STATE_FILE).exists()
        _check_records(_list_intact_brokers(cluster, damaged_id), topics)

        repair_replicas(cluster, ending)
        (skipped,) = re.findall(r"SKIP=(\d+)", output)
        assert run.roll_back(VERSIONS[_OLD], install, len(ending["doneNodeIds"]), SKIP=skipped) == 0
    assert {node.release for node in cluster.nodes.values()} == {_OLD}
    assert not (cluster.directory / STATE_FILE).exists()
    _check_records(cluster.list_running(BROKER), topics)


def check_rollback_after_finalizing(cluster):
    """The script restarts no node once ``kafka-features`` has finalized the upgrade."""
    cluster.boot(_OLD, NODES)
    with ApplyProcess(cluster, add_connection(cluster, _UPGRADE)) as run:
        *_, ending = run.iter_events(partial(restart_as_planned, cluster))
        assert ending["event"] == "held", ending
        cluster.probe.wait_for_voters()
        result = cluster.shell.run_features(f"upgrade --release-version {NEWEST_RELEASE}")
        assert result.returncode == 0, result.stdout + result.stderr

        assert run.roll_back(VERSIONS[_OLD], lambda planned: pytest.fail(f"COMMAND has run: {planned}"), 0) == 1
    assert f"Kafka {_OLD} exits on the finalized" in (cluster.directory / ROLLBACK_LOG).read_text()
    assert all(node.alive for node in cluster.nodes.values())


def check_election_after_loss(cluster):
    """The printed election moves the intact partitions of a broker, and none whose loss was accepted."""
    topics = boot_with_records(cluster, _OLD, _KEPT, roles=_TWO_BROKERS)
    cluster.topics.create("intact", {MIN_ISR: "1"}, [2, 1])
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_UPGRADE, command=_damage_second_broker(cluster))
        assert ending["accept"] == ["data-loss=2"], ending
        ending = executor.apply(*_UPGRADE, "--accept", "data-loss=2")
        assert ending["event"] == "held", ending
        assert [(loss["nodeId"], loss["topic"]) for loss in ending["acceptedLosses"]] == [(2, name) for name in topics]

        assert cluster.shell.run(ending["electLeaders"]).returncode == 0
        eventually(lambda: cluster.probe.read_partitions()["intact"].leader == 2, "broker 2 leads its intact partition")
    assert [cluster.probe.read_partitions()[topic].leader for topic in topics] == [1, 1]
    _check_records([cluster.nodes[1]], topics)


def check_raised_retention(cluster):
    """A follower that has applied the earlier retention alone stops the dry run, and no restart is blamed."""
    delay = "log.initial.task.delay.ms"
    # Only broker 3 checks its retention, as in the minutes between the checks of different brokers.
    settings = {1: {delay: "3600000"}, 2: {delay: "3600000"}, 3: {delay: "0", "log.retention.check.interval.ms": "500"}}
    topics = boot_with_records(cluster, NEWEST_RELEASE, {"retention.ms": "5000"}, settings=settings)
    eventually(lambda: set(read_offsets(cluster.nodes[3], topics).values()) == {RECORD_COUNT}, "they have expired")
    week = ConfigEntry("retention.ms", "604800000", incremental_operation=AlterConfigOpType.SET)
    admin = cluster.topics.make_admin()
    resources = [ConfigResource("topic", topic, incremental_configs=[week]) for topic in topics]
    for future in admin.incremental_alter_configs(resources).values():
        future.result()

    for options in (["--dry-run"], []):
        with ApplyProcess(cluster, add_connection(cluster, ["--restart-all", *options])) as run:
            *_, ending = run.iter_events(lambda planned: pytest.fail(f"COMMAND has run: {planned}"))
        assert (ending["exitCode"], ending["accept"]) == (1, ["older-loss=3"]), ending
        assert "older than the rollout" in " ".join([ending["message"], *ending["seen"]])
        assert "retention that was raised" in ending["goOn"]
        assert not re.search("Act now|If COMMAND", ending["goOn"])
        assert re.findall(rf"(\S+)-0 \(0 to {RECORD_COUNT - 1}\)", ending["goOn"]) == ["orders1", "orders2"]

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--restart-all", "--accept", "older-loss=3")
    assert ending["event"] == "completed", ending
    assert {loss["topic"] for loss in ending["acceptedLosses"]} == {"orders1", "orders2"}


def check_killed_broker(cluster):
    """A run warns of the one broker that COMMAND has killed, and goes on."""
    boot_with_records(cluster, _OLD)

    def restart(planned):
        if not killed_ids:
            killed_ids.append(planned["nodeId"])
            cluster.nodes[planned["nodeId"]].kill()
        restart_as_planned(cluster, planned)

    killed_ids = []
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_UPGRADE, command=restart)
    assert ending["event"] == "held", ending
    warnings = [event for event in executor.list_events("notice") if "no controlled shutdown" in event["message"]]
    assert [(event["nodeId"], "grace period" in event["message"]) for event in warnings] == [(killed_ids[0], True)]


def check_stray_directory(cluster):
    """The advice for a partition that Kafka has renamed finds its directory, and does not blame the volume."""
    cluster.boot(NEWEST_RELEASE, {1: COMBINED})
    cluster.topics.create("events")
    node = cluster.nodes[1]

    def lose_topic_id(_planned):
        node.stop()
        (node.data_folder / "events-0" / "partition.metadata").unlink()
        cluster.launch(node)

    ending = Executor(cluster, observer=None).apply("--restart-all", command=lose_topic_id, on_event=lambda _: None)

    assert ending["accept"] == ["data-loss=1"], ending
    assert "volume" not in ending["goOn"]
    (pattern,) = re.findall(r"(?m)^\S+-stray$", ending["goOn"])
    (directory,) = node.data_folder.glob(pattern)
    assert b"record 0" in b"".join(path.read_bytes() for path in directory.glob("*.log"))


def check_headings(cluster, *, metadata_version=None):
    """A healthy upgrade prints no warning, and "Not verified" has only what this cluster or these options prevent."""
    cluster.boot("3.9", NODES, metadata_version=metadata_version)
    cluster.topics.create("orders", {MIN_ISR: "1"})
    options = [*_UPGRADE, "--leaders", "restore", "--command-waits"]
    source = ["--bootstrap-server", cluster.broker_addresses] if metadata_version else []

    with ApplyProcess(cluster, add_connection(cluster, [*options, *source]), output_format="text") as run:
        text = run.read_text(partial(restart_as_planned, cluster), len(NODES))

    blocks = {title: " ".join(body.split()) for title, body in re.findall(r"(?m)^(\S.*)\n((?:  .*\n)+)", text)}
    assert "\nHeld: " in text
    assert "kafka-features" not in blocks.get("Warnings", "")
    assert "No record was written or read" in blocks["Limits of every run"]
    assert "No record" not in blocks.get("Not verified", "")
    assert ACL_CAUTION not in " ".join(text.split())


ENDING_CHECKS = {
    "ending-rollback-two-brokers": partial(check_rollback_after_loss, roles=_TWO_BROKERS),
    "ending-rollback-finalized": check_rollback_after_finalizing,
    "ending-rollback-combined": partial(check_rollback_after_loss, roles=NODES),
    "ending-election": check_election_after_loss,
    "ending-raised-retention": check_raised_retention,
    "ending-killed-broker": check_killed_broker,
    "ending-stray-directory": check_stray_directory,
    "ending-headings": check_headings,
    "ending-headings-3.3": partial(check_headings, metadata_version="3.3-IV3"),
}

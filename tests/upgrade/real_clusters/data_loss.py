"""Confirms on real nodes that a plan names each change that loses records, and that the records are then lost."""

from __future__ import annotations

import time
from contextlib import closing

import confluent_kafka

from .node import BROKER, COMBINED, CONTROLLER
from .planner import request_plan
from .polling import TIMEOUT_S, eventually
from .upgrade import under_load

_ALLOWLIST = "org.apache.kafka.automatic.config.providers"
_FILE_PROVIDER = "org.apache.kafka.common.config.provider.FileConfigProvider"
_UNCLEAN_ELECTION = "unclean.leader.election.enable"
_RECORD_COUNT = 100
_RECORD_AGE_S = 30 * 24 * 3600
"""Older than the default retention of 7 days."""
_NO_LEADER = -1
_FIRST_SEGMENT = "00000000000000000000.log"
_PROVIDER_SETTINGS = {
    "config.providers": "file",
    "config.providers.file.class": _FILE_PROVIDER,
    "auto.create.topics.enable": "true",
    # The first check keeps its delay of 30 s. An earlier one can run before the dynamic configs are applied.
    "log.retention.check.interval.ms": "500",
}


def _check_plan_warns(cluster, target, *, setting, subject):
    """Check that a warning about the setting names the subject, through the controllers and through the brokers."""
    for source in ([], ["--bootstrap-server", cluster.broker_addresses]):
        (warning,) = [text for text in request_plan(cluster, target, *source)["warnings"] if setting in text]
        assert f"Applies to {subject}." in warning


def _produce_old_records(cluster, topic):
    producer = confluent_kafka.Producer(cluster.topics.make_client_config())
    timestamp_ms = int(time.time() - _RECORD_AGE_S) * 1000
    errors = []
    for _ in range(_RECORD_COUNT):
        producer.produce(topic, b"old", timestamp=timestamp_ms, on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT_S)
    assert errors == [None] * _RECORD_COUNT


def _count_records(cluster, topic):
    """Return the number of records in a topic's partition, or ``None`` while no broker serves it."""
    config = {**cluster.topics.make_client_config(), "group.id": "g"}
    with closing(confluent_kafka.Consumer(config)) as consumer:
        try:
            start, end = consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=5)
        except confluent_kafka.KafkaException:
            return None
    return end - start


def _wait_for_count(cluster, topic, count):
    eventually(lambda: _count_records(cluster, topic) == count, f"topic {topic} has {count} records")


def _restart_with_allowlist(cluster, release, allowlist):
    cluster.nodes[1].jvm_options = [f"-D{_ALLOWLIST}={allowlist}"]
    cluster.restart(1, release=release)


def _check_archive_is_retained(cluster):
    """Check that the topic ``archive`` keeps its records, although retention has emptied another topic."""
    _produce_old_records(cluster, "expiring")
    _wait_for_count(cluster, "expiring", 0)
    assert _count_records(cluster, "archive") == _RECORD_COUNT


def check_provider_allowlist(cluster):
    """On 4.4, an allowlist without a node's config provider voids an unlimited dynamic retention."""
    (node,) = cluster.define("3.9", {1: COMBINED}, settings={1: _PROVIDER_SETTINGS})
    node.jvm_options = [f"-D{_ALLOWLIST}=none"]
    cluster.start_all()
    cluster.shell.alter_configs("--entity-type brokers --entity-default", "log.retention.ms=-1")
    cluster.topics.create("expiring", {"retention.ms": "1000"})
    _produce_old_records(cluster, "archive")
    _check_plan_warns(cluster, "4.4", setting=_ALLOWLIST, subject="node 1")

    _restart_with_allowlist(cluster, "4.1", "none")
    _check_archive_is_retained(cluster)
    _restart_with_allowlist(cluster, "4.4", _FILE_PROVIDER)
    _check_archive_is_retained(cluster)
    _restart_with_allowlist(cluster, "4.4", "none")
    _wait_for_count(cluster, "archive", 0)


def check_voided_retention(cluster):
    """``apply`` stops at the first broker whose allowlist voids the retention, but leaves it running.

    If nobody acts, that broker deletes its copies, and the other replicas follow where it becomes the leader.
    """
    # By default, the preferred replicas get the leadership back within 300 s.
    settings = {1: {"leader.imbalance.check.interval.seconds": "5"}, 2: _PROVIDER_SETTINGS, 3: _PROVIDER_SETTINGS}
    for node in cluster.define("3.9", {1: CONTROLLER, 2: BROKER, 3: BROKER}, settings=settings):
        node.jvm_options = [f"-D{_ALLOWLIST}=none"]
    cluster.start_all()
    cluster.shell.alter_configs("--entity-type brokers --entity-default", "log.retention.ms=-1")
    cluster.topics.create("orders")
    for topic, replicas in {"led": [2, 3], "followed": [3, 2]}.items():
        cluster.topics.create_empty(topic, replicas=replicas)
        _produce_old_records(cluster, topic)

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--release-version", "4.4")
        assert (ending["event"], ending["nodeId"]) == ("failed", 2), ending
        assert ending["accept"] == ["change=log.retention.ms"], ending
        assert executor.list_touched_ids() == [1, 2]

    first_segment = cluster.nodes[2].data_folder / "followed-0" / _FIRST_SEGMENT
    eventually(lambda: not first_segment.exists(), "broker 2 deletes its copy")
    _wait_for_count(cluster, "led", 0)
    cluster.nodes[3].wait_for_log("due to leader offset increment")
    _stop_broker(cluster, 2)
    _wait_for_count(cluster, "led", 0)
    _wait_for_count(cluster, "followed", _RECORD_COUNT)


def _stop_broker(cluster, node_id):
    cluster.nodes[node_id].stop()
    cluster.probe.wait_until_down(node_id)


def _read_leaders(cluster):
    partitions = cluster.probe.read_partitions()
    return {topic: partitions[topic].leader for topic in cluster.topics}


def check_unclean_election(cluster):
    """A topic's unclean election is dormant under a 3.7 controller, and loses acknowledged records under 3.9."""
    cluster.boot("3.7", {1: BROKER, 2: BROKER, 3: CONTROLLER})
    cluster.topics.create("legacy", {_UNCLEAN_ELECTION: "true", "retention.ms": "-1"})
    cluster.topics.create("orders")
    replicated_count = len(cluster.topics.acknowledged["legacy"])
    _check_plan_warns(cluster, "3.9", setting=_UNCLEAN_ELECTION, subject="topic legacy")

    # Only broker 1 gets the new records, and then only broker 2 runs.
    _stop_broker(cluster, 2)
    _produce_old_records(cluster, "legacy")
    _wait_for_count(cluster, "legacy", replicated_count + _RECORD_COUNT)
    _stop_broker(cluster, 1)
    cluster.start(cluster.nodes[2])
    assert _read_leaders(cluster) == {"legacy": _NO_LEADER, "orders": _NO_LEADER}

    cluster.restart(3, release="3.9")
    # Unfencing a broker triggers the election, which saves the wait for the periodic one.
    cluster.restart(2)
    assert _read_leaders(cluster) == {"legacy": 2, "orders": _NO_LEADER}
    cluster.start(cluster.nodes[1])
    cluster.probe.wait_until_in_sync()
    _wait_for_count(cluster, "legacy", replicated_count)

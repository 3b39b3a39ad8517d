"""Brokers whose logs begin later than their leaders', by a loss or by retention."""

from __future__ import annotations

import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import confluent_kafka

from kafkaupgrade.inspection.list_offsets import LATEST
from tests.support.releases import NEWEST_RELEASE

from .node import BROKER, COMBINED, MIN_ISR
from .planner import ask_to_stop, request_report
from .polling import TIMEOUT_S, eventually
from .segments import (
    NODES,
    RECORD_COUNT,
    ROTATIONS,
    SMALL_SEGMENTS,
    VALUE,
    boot_with_records,
    lose_old_segments,
    read_offsets,
    repair_replicas,
    restart_as_planned,
)
from .upgrade import under_load

_ROLL = ("--restart-all", "--leaders", "restore")
_KINDS = {
    "time": {"retention.ms": "20000"},
    "old": {"retention.ms": "3600000"},
    "size": {"retention.bytes": "2097152"},
    "compacted": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"},
    "purged": {},
}
"""The topics of a healthy cluster. The records of "old" are dated so that they expire 20 seconds after their write."""


def _delete_records(cluster, offsets):
    admin = cluster.topics.make_admin()
    partitions = [confluent_kafka.TopicPartition(topic, 0, offset) for topic, offset in offsets.items()]
    for future in admin.delete_records(partitions).values():
        future.result()


def check_lost_segments(cluster, *, release, config=(), deleted_count=0):
    """The run stops without an election, and its advice gives each replica all records back."""
    topics = boot_with_records(cluster, release, config)
    if deleted_count:
        _delete_records(cluster, dict.fromkeys(topics, deleted_count))
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL, command=partial(lose_old_segments, cluster))
        (node_id,) = executor.list_touched_ids()
        assert (ending["accept"], len(ending["seen"])) == ([f"data-loss={node_id}"], len(topics)), ending
        assert node_id not in [partition.leader for partition in cluster.probe.read_partitions().values()]

        repair_replicas(cluster, ending)

        ending = executor.apply("--restart-all", command=partial(restart_as_planned, cluster))
        assert ending["event"] == "completed", ending
    for node in cluster.nodes.values():
        assert read_offsets(node, topics) == dict.fromkeys(topics, deleted_count)
        assert read_offsets(node, topics, LATEST) == dict.fromkeys(topics, RECORD_COUNT)


def check_elected_first(cluster):
    """The run also stops if Kafka has elected the broker before COMMAND returns, while the others have the files."""
    topics = boot_with_records(cluster, NEWEST_RELEASE)

    def lose_and_elect(planned):
        node = lose_old_segments(cluster, planned)
        node.wait_until_ready()
        topic = f"orders{node.node_id}"

        producer = confluent_kafka.Producer(cluster.topics.make_client_config())

        def is_adopted():
            # A follower may not learn the first offset of an idle partition, which fetch responses omit.
            producer.produce(topic, b"")
            producer.flush(TIMEOUT_S)
            election = "--election-type preferred --all-topic-partitions"
            cluster.shell.run_at_brokers("kafka-leader-election.sh", election)
            return all(read_offsets(other, [topic])[topic] > 0 for other in cluster.nodes.values())

        eventually(is_adopted, "the followers have adopted its first offset")

    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*_ROLL, command=lose_and_elect)
        (node_id,) = executor.list_touched_ids()
        assert (ending["accept"], len(ending["seen"])) == ([f"data-loss={node_id}"], len(topics)), ending
        assert ending["goOn"].startswith("Act now: copy the segments"), ending
        assert f"\norders{node_id}-0\n" in ending["goOn"]


@contextmanager
def _writing(cluster, topics):
    """Fill a segment of each topic in about ten seconds."""
    producer = confluent_kafka.Producer(cluster.topics.make_client_config() | {"enable.idempotence": False})
    stopping = threading.Event()

    def write():
        count = 0
        while not stopping.wait(0.1):
            count += 1
            for topic in topics:
                age_ms = 3_580_000 if topic.startswith("old") else 0
                producer.produce(topic, VALUE, key=str(count % 20), timestamp=int(time.time() * 1000) - age_ms)
            producer.poll(0)

    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(write)
        try:
            yield
        finally:
            stopping.set()
            future.result()


def check_healthy_roll(cluster, *, release, goal, check_interval_ms=None):
    """Retention, compaction and DeleteRecords stop nothing, and no stop is taken for a kill.

    At the default interval, a restarted broker is ahead.
    """
    # The watch must outlast the 30 seconds after which a broker first applies retention.
    cluster.settings["replica.lag.time.max.ms"] = "24000" if check_interval_ms is None else "8000"
    if check_interval_ms is not None:
        cluster.settings["log.retention.check.interval.ms"] = str(check_interval_ms)
        cluster.settings["log.initial.task.delay.ms"] = "0"
    cluster.boot(release, NODES)
    topics = {f"{kind}{replicas[0]}": (kind, replicas) for kind in _KINDS for replicas in ROTATIONS}
    for topic, (kind, replicas) in topics.items():
        cluster.topics.create_empty(topic, SMALL_SEGMENTS | _KINDS[kind], replicas)
    cluster.topics.create("traffic", {MIN_ISR: "1"})
    purged = [topic for topic in topics if topic.startswith("purged")]
    ahead_topics = set()

    def restart_and_delete(planned):
        node = cluster.nodes[planned["nodeId"]]
        node.stop()
        _delete_records(cluster, dict.fromkeys(purged, confluent_kafka.OFFSET_END))
        node.change_as_planned(planned)
        cluster.launch(node)

    def look_for_lead(event):
        if event["event"] == "restarted":
            offsets = {node_id: read_offsets(node, topics) for node_id, node in cluster.nodes.items()}
            for topic, partition in cluster.probe.read_partitions().items():
                if topic in topics and offsets[event["nodeId"]][topic] > offsets[partition.leader][topic]:
                    ahead_topics.add(topic)

    with _writing(cluster, topics), under_load(cluster, final_roll=False) as executor:
        eventually(lambda: min(read_offsets(cluster.nodes[1], topics, LATEST).values()) > 350, "segments have rolled")
        ending = executor.apply(*goal, "--leaders", "restore", command=restart_and_delete, on_event=look_for_lead)
        assert ending["event"] in ("completed", "held"), ending
    cluster.log(f"ahead of their leaders: {sorted(ahead_topics)}")
    for event in executor.list_events("restarted"):
        assert {"first offsets", "leadership"} <= set(event["verified"]), event
    assert [event for event in executor.list_events("notice") if "shutdown" in event["message"]] == []
    assert not re.search("first offsets|oldest records", " ".join(ending["notVerified"])), ending
    first_offsets = read_offsets(cluster.nodes[1], topics)
    assert [topic for topic in topics if first_offsets[topic] == 0] == ["compacted1", "compacted2", "compacted3"]
    if check_interval_ms is None:
        assert {topics[topic][0] for topic in ahead_topics} >= {"time", "old", "size"}


def check_default_gates(cluster):
    """Without any option, the gates block the stop that would elect a follower which has lost its oldest segments."""
    topics = boot_with_records(cluster, NEWEST_RELEASE, roles={1: COMBINED, 2: BROKER}, config={MIN_ISR: "1"})
    lose_old_segments(
        cluster, {"nodeId": 2, "release": None, "properties": {}, "dropVoters": [], "minimumVersion": None}
    )
    cluster.nodes[2].wait_until_ready()
    assert request_report(cluster, "health", "--no-keep-records", "--wait", str(TIMEOUT_S))["outcome"] == "passed"

    stop_options = ("--require-healthy", "--accept-unavoidable")
    for report in (request_report(cluster, "health"), ask_to_stop(cluster, *stop_options, node_id=1)):
        (blocker,) = report["blockers"]
        assert blocker.startswith("Broker 2 lacks the oldest records of partitions orders1-0, orders2-0."), blocker
    assert ask_to_stop(cluster, *stop_options, "--no-keep-records", node_id=1)["outcome"] == "passed"
    assert ask_to_stop(cluster, *stop_options, node_id=2)["outcome"] == "passed"
    assert read_offsets(cluster.nodes[1], topics) == dict.fromkeys(topics, 0)


def check_healthy_gates(cluster):
    """Each of 50 gates compares all replicas and passes, while retention and compaction delete segments."""
    cluster.settings |= {"log.initial.task.delay.ms": "0", "log.cleaner.backoff.ms": "1000"}
    # The brokers check their retention at different times, so that followers are ahead of their leaders.
    settings = {node_id: {"log.retention.check.interval.ms": str(node_id**2 * 1000)} for node_id in NODES}
    cluster.boot(NEWEST_RELEASE, NODES, settings=settings)
    topics = {f"{kind}{replicas[0]}": (kind, replicas) for kind in _KINDS for replicas in ROTATIONS}
    for topic, (kind, replicas) in topics.items():
        cluster.topics.create_empty(topic, SMALL_SEGMENTS | _KINDS[kind], replicas)
    purged = [topic for topic in topics if topic.startswith("purged")]
    sources = [(), ("--bootstrap-server", cluster.broker_addresses)]
    ahead_kinds = set()

    with _writing(cluster, topics):
        eventually(lambda: min(read_offsets(cluster.nodes[1], topics, LATEST).values()) > 350, "segments have rolled")
        for number in range(50):
            _delete_records(cluster, dict.fromkeys(purged, confluent_kafka.OFFSET_END))
            offsets = {node_id: read_offsets(node, topics) for node_id, node in cluster.nodes.items()}
            for topic, (kind, replicas) in topics.items():
                if offsets[1][topic] > offsets[replicas[0]][topic]:
                    ahead_kinds.add(kind)
            source = sources[number // 2 % 2]
            if number % 2:
                report = ask_to_stop(cluster, "--require-healthy", *source, node_id=1 + number % 3)
            else:
                report = request_report(cluster, "health", *source)
            assert (report["outcome"], report["assumptions"]) == ("passed", []), report
            assert "records_are_kept" in [rule["name"] for rule in report["rules"]]
    assert ahead_kinds >= {"time", "old", "size"}
    assert "Log cleaner thread" in "".join(path.read_text() for path in cluster.nodes[1].folder.glob("*.log"))


_UPGRADE = ("--release-version", NEWEST_RELEASE)
SEGMENT_CHECKS = {
    "segments-lost": partial(check_lost_segments, release=NEWEST_RELEASE),
    "segments-lost-compacted": partial(check_lost_segments, release="4.2", config={"cleanup.policy": "compact"}),
    "segments-lost-after-deletion": partial(check_lost_segments, release="3.9", deleted_count=150),
    "segments-elected-first": check_elected_first,
    "segments-gates-lost": check_default_gates,
    "segments-gates-healthy": check_healthy_gates,
    "segments-healthy-default": partial(check_healthy_roll, release=NEWEST_RELEASE, goal=("--restart-all",)),
    "segments-healthy-upgrade": partial(check_healthy_roll, release="3.9", goal=_UPGRADE, check_interval_ms=2000),
    "segments-healthy-3.7": partial(check_healthy_roll, release="3.7", goal=("--restart-all",), check_interval_ms=5000),
}

"""Observes outages without the planner's rules, and compares them with the announced ones."""

from __future__ import annotations

from .node import BROKER, CONTROLLER, MIN_ISR
from .polling import poll

_RECOVERY_S = 45
"""For elections and the producer's reconnection. No node is started meanwhile, so a real outage outlasts it."""
_CONFIRMATION_S = 1.5
"""How long an announced outage is watched for a write that disproves it."""
_NO_OP_LEVEL = 5
"""Below 3.3-IV1 an idle quorum commits nothing. A plan raises such a level before it stops a node."""


def list_topics(outages):
    return {topic for outage in outages for topic in outage["topics"]}


def has_quorum_outage(outages):
    return any(outage["kind"] == "quorum" for outage in outages)


class OutageObserver:
    """Checks the availability of topics and the quorum, and counts the stops of nodes.

    A topic is available if it acknowledges a new record, and the quorum if it commits one.
    """

    def __init__(self, cluster, traffic):
        self._cluster = cluster
        self._traffic = traffic
        self._topics = set(cluster.topics)
        self.min_isr = {topic: cluster.topics.read_config(topic, MIN_ISR) for topic in cluster.topics}
        self.replicas = {topic: partition.replicas for topic, partition in cluster.probe.read_partitions().items()}
        self.stops = 0
        self.stops_with_outage = 0

    def check_available(self, when, excused=()):
        """Check the quorum, and all topics but the ``excused`` ones."""
        assert self._commits_within(_RECOVERY_S), f"unannounced outage {when}: the quorum commits nothing"
        self._check_topics(when, announced=set(), excused=set(excused))

    def check_present(self, outages):
        """Check that exactly the announced outages exist before the plan starts."""
        if self._cluster.probe.read_level("metadata.version") >= _NO_OP_LEVEL:
            assert self._commits_within(_RECOVERY_S), "the quorum commits nothing before the first step"
        self._check_topics("before the first step", list_topics(outages), excused=set())

    def check_stopped(self, node_id, outages):
        """Count the stop of a node that is now down, and check that exactly the announced outages occur."""
        when = f"while node {node_id} is down"
        announced = list_topics(outages)
        self.stops += 1
        if outages:
            self.stops_with_outage += 1
        self._check_unavoidable(outages)
        if not has_quorum_outage(outages):
            assert self._commits_within(_RECOVERY_S), f"unannounced outage {when}: the quorum commits nothing"
            self._check_topics(when, announced, excused=set())
            return
        assert not self._commits_within(_CONFIRMATION_S), f"false alarm {when}: the quorum still commits"
        # Without a quorum no ISR can shrink, so the announcement extends to the node's own partitions.
        hosted = {topic for topic, replicas in self.replicas.items() if node_id in replicas}
        self._check_topics(when, announced - hosted, excused=hosted)

    def check_recovered(self, node):
        """Check, without waiting, that a restarted node is back, since ``health`` has just passed."""
        assert node.alive, f"health passed, but {node} has exited"
        if BROKER not in node.roles:
            return
        # The metadata may still describe the previous process, but the log file is this one's.
        assert "The broker has been unfenced" in node.log(), f"health passed, but {node} is still starting"
        for topic, partition in self._cluster.probe.read_partitions().items():
            if node.node_id in partition.replicas:
                assert node.node_id in partition.isr, f"health passed, but {node} is not in the ISR of {topic}"

    def _check_unavoidable(self, outages):
        """Check that an outage is called unavoidable only if there are too few voters or replicas to prevent it."""
        unavoidable = [outage for outage in outages if outage["unavoidable"]]
        if has_quorum_outage(unavoidable):
            controllers = [node for node in self._cluster.nodes.values() if CONTROLLER in node.roles]
            assert len(controllers) <= 2, "the quorum's outage is called unavoidable, but its other voters suffice"
        for topic in list_topics(unavoidable):
            others = len(self.replicas[topic]) - 1
            required = max(map(int, self.min_isr[topic].values()))
            assert others < required, f"the outage of {topic} is called unavoidable, but its other replicas suffice"

    def _check_topics(self, when, announced, excused):
        traffic = self._traffic
        start = traffic.round
        expected = self._topics - announced - excused
        poll(lambda: expected <= traffic.list_written_after(start), _RECOVERY_S)
        unavailable = expected - traffic.list_written_after(start)
        assert not unavailable, f"unannounced outage {when}: {sorted(unavailable)} accept no write"
        if announced:
            written = poll(lambda: announced & traffic.list_written_after(start), _CONFIRMATION_S)
            assert not written, f"false alarm {when}: {sorted(written)} accept writes"
        self._cluster.log(f"{when}: available {sorted(expected)}, unavailable {sorted(announced)}")

    def _commits_within(self, timeout_s):
        """Watch the high watermark, since a leader that has lost its majority still claims to lead for a while."""
        watermarks = []

        def has_advanced():
            quorum = self._cluster.probe.find_quorum()
            if quorum is None or quorum.high_watermark < 0:
                return False
            watermarks.append(quorum.high_watermark)
            return watermarks[-1] > watermarks[0]

        return poll(has_advanced, timeout_s)

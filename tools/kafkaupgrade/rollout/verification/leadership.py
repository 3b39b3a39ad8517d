"""Gives a restarted broker back the partitions that it led, and first verifies with one that it can lead.

A follower only dials out. So nothing uses a broker's inter-broker listener until it leads, which may otherwise first
happen when the next node stops. The *probe* is the one partition that risks that.

The probe is a partition that the broker led as the preferred replica, and that has a follower and is not internal. If
it is deleted or reassigned meanwhile, another is chosen. After three, leadership counts as not verified.
"""

from __future__ import annotations

import math
from typing import TypedDict

import trio

from kafkaproto.client import AdminError, ClientError
from kafkaproto.client.errors import error_name
from kafkaproto.common.wording import format_count, format_names
from kafkaproto.config.builtin import get_broker_default
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.run_options import KEEP_LEADERS, RESTORE_LEADERS
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.cluster.partition_requests import (
    PartitionKey,
    PartitionState,
    elect_preferred,
    group_by_topic,
    read_partitions,
)
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.lost_followers import describe_repair, find_lost_followers
from kafkaupgrade.text.document import Item, Section

LEADERSHIP = "leadership"
_AUTO_REBALANCE = "auto.leader.rebalance.enable"
_LAG_TIME = "replica.lag.time.max.ms"
_LAG_TIMES_TO_SHRINK = 1.5
"""A leader looks for lagging followers at each half of the lag time."""
_MARGIN_S = 5
"""Lets the leader learn of its election, and the controller of the smaller ISR."""
_RETURN_S = 90
"""How long the followers of a probe get to return. It outlasts a DNS entry that they have cached for a minute."""
_MAX_PROBES = 3
"""Bounds the watch where topics come and go all the time."""
_PROBE_LOST = "its partition was moved or deleted during the watch"
WITHHELD = "an election could spread a loss of its oldest records"
"""The reason of a gap, by which an ending recognizes it in a state file."""
_OUTDATED_CHOICE = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE)
"""The errors of an election whose partition has been deleted or reassigned since it was read."""


class LeadershipRecord(TypedDict):
    """The partitions that a broker led as their preferred replica, by topic, unless they could not be read."""

    led_partitions: dict[str, list[int]] | None


def _find_watch_time(lag_time_ms: str) -> float:
    """Return the seconds after which a leader has dropped each follower that cannot reach it."""
    return _LAG_TIMES_TO_SHRINK * int(lag_time_ms) / 1000 + _MARGIN_S


class LeadershipCheck(Check[LeadershipRecord]):
    """The check of one restart of a broker."""

    name = LEADERSHIP
    record_type = LeadershipRecord
    is_for_brokers = True
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._led = None if self.before is None else self.before["led_partitions"]
        self._probe: PartitionState | None = None
        self._tried: list[PartitionKey] = []
        self._watch_s = 0.0
        self._followers: set[int] = set()
        self._leads_probe = False
        self._knows_lag_time = False
        self._deadline = math.inf
        """When the followers of the probe must be in sync."""
        self._has_lost_followers = False

    @classmethod
    async def record(cls, node: StoppingNode) -> LeadershipRecord | None:
        """List the partitions that the broker leads as their preferred replica."""
        try:
            states = await node.read_partitions()
        except ClientError:
            return None
        keys = [state.key for state in states if state.leader == state.replicas[0] == node.node_id]
        return LeadershipRecord(led_partitions=group_by_topic(keys))

    async def begin_watch(self, facts: ClusterFacts) -> float:
        """Give the broker its probe. Return for how many seconds that must be watched, or 0."""
        settings = self._node.settings
        lag_time_ms = settings[_LAG_TIME].value if settings is not None and _LAG_TIME in settings else ""
        self._knows_lag_time = lag_time_ms.isdecimal()
        self._watch_s = _find_watch_time(lag_time_ms if self._knows_lag_time else get_broker_default(_LAG_TIME))
        if reason := self._find_reason_to_keep(facts, self._watch_s):
            self._coverage.add_gap(LEADERSHIP, reason)
            return 0
        return await self._begin_probe(facts)

    async def extend_watch(self, facts: ClusterFacts) -> float:
        """Replace a probe that was deleted or moved, and so has proved nothing."""
        if self._probe is None or self._leads_probe:
            return 0
        message = f"Partition {self._probe.key} was moved or deleted during the watch."
        self._context.emit(EventKind.NOTICE, message, self._node_id)
        self._probe = None
        return await self._begin_probe(facts)

    async def _begin_probe(self, facts: ClusterFacts) -> float:
        try:
            reason = await self._elect_probe(facts)
        except ClientError as error:
            reason = _explain(error)
        if reason is not None:
            self._coverage.add_gap(LEADERSHIP, reason)
        return self._watch_s if reason is None else 0

    def _find_reason_to_keep(self, facts: ClusterFacts, watch_s: float) -> str | None:
        context = self._context
        if context.options.leaders == KEEP_LEADERS:
            return f"--leaders {KEEP_LEADERS} was given"
        if LEADERSHIP in context.acceptances.risks:
            return "that risk was accepted"
        if context.options.dry_run:
            return "a dry run elects no leader"
        if self._led is None:
            return "its partitions were not known before the restart"
        if context.options.leaders == RESTORE_LEADERS:
            return None
        remedy = f"pass --leaders {RESTORE_LEADERS}"
        if context.options.limits_watch(watch_s):
            return f"--stable-for is shorter than the {watch_s:g} s that it needs; {remedy}"
        rebalances = _find_whether_kafka_rebalances(facts)
        if isinstance(rebalances, Unknown):
            return f"the active controller's {_AUTO_REBALANCE} is unknown; {remedy}"
        return None if rebalances else f"{_AUTO_REBALANCE} is false; {remedy}"

    async def _list_earlier_partitions(self, facts: ClusterFacts) -> list[PartitionState]:
        """Return the partitions that it led, as far as it is still their preferred replica."""
        led = {topic: set(indexes) for topic, indexes in (self._led or {}).items()}
        states = await read_partitions(self._context.access, facts, led) if led else ()
        return [state for state in states if state.partition in led[state.topic] and state.replicas[0] == self._node_id]

    async def _elect_probe(self, facts: ClusterFacts) -> str | None:
        """Elect the broker for one partition, or return why that is not possible."""
        suitable = [state for state in await self._list_earlier_partitions(facts) if self._can_be_probe(state)]
        candidates = [state for state in suitable if state.key not in self._node.withheld_partitions]
        if suitable and not candidates:
            return WITHHELD
        if not candidates or len(self._tried) >= _MAX_PROBES:
            return _PROBE_LOST if self._tried else "it led no partition that has a follower and is not internal"
        probe = min(candidates, key=self._rank)
        self._tried.append(probe.key)
        if probe.leader != self._node_id:
            errors = await elect_preferred(self._context.access, facts, [probe.key])
            if errors.get(probe.key) in _OUTDATED_CHOICE and len(self._tried) < _MAX_PROBES:
                return await self._elect_probe(facts)
            if errors:
                return f"the election returned {error_name(errors[probe.key])}"
        self._probe = probe
        self._followers = set(probe.isr) - {self._node_id}
        # Otherwise the gate of the watch would fail first, and blame the followers.
        self._deadline = trio.current_time() + self._context.options.wait_s
        self._has_lost_followers = False
        message = f"It leads partition {probe.key} again. It gets the others once the followers have stayed in sync."
        self._context.emit(EventKind.NOTICE, message, self._node_id)
        return None

    def _rank(self, state: PartitionState) -> tuple[bool, bool, bool, bool, int, PartitionKey]:
        """Sort the best probe first."""
        # What has happened to one partition is likely to happen to the rest of its topic.
        is_topic_tried = any(key.topic == state.topic for key in self._tried)
        is_uncompared = state.key not in self._node.compared_partitions
        # An application's own state is often in a topic with one underscore, as in _schemas.
        is_private = state.topic.startswith("_")
        return state.key in self._tried, is_uncompared, is_topic_tried, is_private, -len(state.isr), state.key

    def _is_intact_probe(self, state: PartitionState) -> bool:
        """Return whether this is the probe, and not its namesake, with a follower that was there from the start."""
        assert self._probe is not None
        is_same = state.key == self._probe.key and state.topic_id == self._probe.topic_id
        return is_same and not self._followers.isdisjoint(state.replicas)

    def _can_be_probe(self, state: PartitionState) -> bool:
        return not state.topic.startswith("__") and self._node_id in state.isr and len(state.isr) > 1

    async def check_round(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` if a running follower has left the ISR of the probe, and has not returned in time."""
        if self._probe is None:
            return
        try:
            states = await read_partitions(self._context.access, facts, [self._probe.topic])
        except ClientError:
            # The gate reports that.
            return
        state = next(filter(self._is_intact_probe, states), None)
        self._leads_probe = state is not None and state.leader == self._node_id
        if state is None or not self._leads_probe:
            return
        if self._followers.intersection(state.replicas) <= set(state.isr):
            return
        lost_followers = await find_lost_followers(self._context, facts, self._node_id)
        # The gate explains a follower that is down, or that has a defect of its own.
        lost_ids = self._followers.intersection(lost_followers.get(state.key, ()))
        if not lost_ids:
            return
        followers = format_names("broker", sorted(lost_ids))
        seen = f"It leads partition {state.key}, and {followers} fell out of sync with it."
        repair = describe_repair(self._context, self._node_id, lost_followers)
        if trio.current_time() >= self._deadline:
            raise StepError(
                f"Node {self._node_id} cannot lead.",
                [seen],
                node_id=self._node_id,
                preparation=repair,
                remedy=f"Then {RESUME}, which runs COMMAND if the node is down.",
                condition="If the followers have caught up by themselves, and you want to skip this check",
                accept=[f"risk={LEADERSHIP}"],
            )
        if not self._has_lost_followers:
            self._has_lost_followers = True
            self._deadline = min(self._deadline, trio.current_time() + _RETURN_S)
            self._warn_of_lost_followers(seen, repair)

    def _warn_of_lost_followers(self, seen: str, repair: Item) -> None:
        """Report the remedy at once, since the partition may reject writes while the run waits."""
        remaining_s = self._deadline - trio.current_time()
        message = f"Warning: node {self._node_id} may be unable to lead. {seen} They get {remaining_s:.0f} s to return."
        fields = {"remedy": "\n".join([repair.text, *repair.commands])}
        self._context.publish(Event(EventKind.NOTICE, message, self._node_id, fields, [Section("Remedy", [repair])]))

    async def end_watch(self, facts: ClusterFacts) -> bool:
        """Give the broker its other partitions after the watch, and return whether any has moved."""
        probe, self._probe = self._probe, None
        if probe is None:
            return False
        if self._knows_lag_time:
            self._coverage.add(LEADERSHIP)
        else:
            self._coverage.add_gap(LEADERSHIP, f"the watch may have been too short, since {_LAG_TIME} is unknown")
        try:
            keys = self._drop_withheld(await self._list_earlier_partitions(facts))
            errors = await elect_preferred(self._context.access, facts, keys) if keys else {}
        except ClientError as error:
            self._coverage.add_gap("the return of its other partitions", _explain(error))
            return True
        if errors:
            reason = f"the election returned {error_name(next(iter(errors.values())))}"
            self._coverage.add_gap(f"the return of {format_count(len(errors), 'partition')}", reason)
        return bool(keys)

    def _drop_withheld(self, states: list[PartitionState]) -> list[PartitionKey]:
        """Return the partitions that it does not lead yet and may, and list the others as a gap."""
        keys = [state.key for state in states if state.leader != self._node_id]
        withheld = self._node.withheld_partitions.intersection(keys)
        if withheld:
            self._coverage.add_gap(f"the return of {format_count(len(withheld), 'partition')}", WITHHELD)
        return [key for key in keys if key not in withheld]


def _find_whether_kafka_rebalances(facts: ClusterFacts) -> bool | Unknown:
    """Only the value of the active controller counts."""
    if facts.quorum.leader_id is None:
        return Unknown("there is no leader")
    text = read_setting(facts.get_static_config(facts.quorum.leader_id).current, _AUTO_REBALANCE, "true")
    return text if isinstance(text, Unknown) else text.strip().lower() == "true"


def _explain(error: ClientError) -> str:
    is_denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    return "an election needs ALTER permission on the cluster" if is_denied else str(error)

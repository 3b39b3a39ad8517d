"""Rules about the partitions: their availability, and their last copies."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from mockcontroller.decisions.release_changes import CAPS_MIN_ISR
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.availability import Availability, find_default_min_isr
from mockcontroller.upgrade.findings import (
    Finding,
    Outage,
    OutageKind,
    Severity,
    report_unknown,
    report_unknown_setting,
    rule,
)
from mockcontroller.upgrade.partitions import Layout
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_STATES = {OutageKind.OFFLINE: "Offline", OutageKind.UNDER_MIN_ISR: f"Below {MIN_INSYNC_REPLICAS} (acks=all fails)"}


def describe_outage(outage: Outage, when: str, limit: int = 20) -> str:
    """A sentence about the partitions of an outage. ``when`` is a clause such as ``now``."""
    return f"{_STATES[outage.kind]} {when}: partitions of {format_names('topic', outage.topics, limit)}."


@rule(source="min.insync.replicas, KIP-966; measured on real nodes")
def partitions_are_available(situation: Situation) -> Iterator[Finding]:
    """A partition needs a running in-sync replica to have a leader, and min.insync.replicas of them for acks=all."""
    if situation.stopped_id is not None and not _may_be_broker(situation, situation.stopped_id):
        return
    availability = Availability(situation)
    outages = availability.find_outages()
    yield from map(_report_outage, outages)
    if availability.doubtful and availability.find_outages(availability.doubtful) != outages:
        for broker_id, unknown in availability.doubtful.items():
            yield report_unknown("the state", unknown, broker_id)
    for broker_id, unknown in availability.find_unknown_defaults().items():
        yield report_unknown_setting(MIN_INSYNC_REPLICAS, unknown, situation.members[broker_id], hazard_depends=True)
    if not situation.partitions.is_certain:
        yield from _report_uncertain(situation, availability.affected)


def _report_uncertain(situation: Situation, layouts: Sequence[Layout]) -> Iterator[Finding]:
    unreadable = [layout for layout in layouts if isinstance(layout.min_isr, Unknown)]
    if unreadable:
        assert isinstance(unreadable[0].min_isr, Unknown)
        topics = format_names("topic", situation.partitions.list_topics(unreadable))
        yield report_unknown(f"the {MIN_INSYNC_REPLICAS} of {topics}", unreadable[0].min_isr)
    unconfirmed = [layout for layout in layouts if not layout.is_confirmed]
    if unconfirmed:
        topics = format_names("topic", situation.partitions.list_topics(unconfirmed))
        yield report_unknown(f"the ISRs of {topics}", Unknown("their leaders did not confirm them"))


def _may_be_broker(situation: Situation, node_id: int) -> bool:
    # Only the log, or a broker's own metadata, lists the brokers.
    return node_id in situation.facts.brokers or isinstance(situation.facts.partitions, Unknown)


def _report_outage(outage: Outage) -> Finding:
    if outage.node_id is None:
        advice = Advice.of("start their replicas, or reassign them")
        return Finding(Severity.HAZARD, describe_outage(outage, "now"), advice, outage=outage)
    text = describe_outage(outage, f"while node {outage.node_id} is stopped")
    if outage.unavoidable:
        return Finding(Severity.WARNING, text, outage=outage)
    return Finding(
        Severity.HAZARD, text, Advice.of("wait until their other replicas run and are in sync"), outage=outage
    )


@rule(source="Metadata omits topics without DESCRIBE permission; DescribeLogDirs does not")
def topics_are_visible(situation: Situation) -> Iterator[Finding]:
    """A topic that ACLs hide may lose its leader like any other."""
    hidden: set[str] = set()
    for broker_id, broker in situation.facts.brokers.items():
        if situation.stopped_id not in (None, broker_id) or broker.running is False:
            continue
        if isinstance(broker.hidden_topics, Unknown):
            yield report_unknown("the log directories", broker.hidden_topics, broker_id)
        else:
            hidden |= broker.hidden_topics
    if hidden:
        unknown = Unknown("they are in the log directories, but hidden without DESCRIBE permission on them")
        yield report_unknown(f"the partitions of {format_names('topic', sorted(hidden))}", unknown)


def find_departed_brokers(situation: Situation) -> frozenset[int]:
    """The ids that have replicas but will never serve them: declared gone, or no longer registered."""
    remaining = {member.node_id for member in situation.broker_members}
    return situation.partitions.broker_ids - remaining


def find_only_copies(situation: Situation) -> list[Layout]:
    """The partitions whose acknowledged records are all on departed brokers."""
    departed = find_departed_brokers(situation)
    layouts = dict.fromkeys(situation.partitions.find_on(departed))
    return [layout for layout in layouts if layout.complete_copies <= departed and not layout.unplaced]


@rule(source="KIP-966; measured on 3.9.1")
def no_only_copy_is_given_up(situation: Situation) -> Iterator[Finding]:
    """Only an in-sync or eligible replica has every acknowledged record. A reassignment needs one as its leader."""
    if not situation.goal.gone and isinstance(situation.facts.partitions, Unknown):
        return
    layouts = find_only_copies(situation)
    if not layouts:
        return
    departed = find_departed_brokers(situation)
    holders = sorted(
        {broker_id for layout in layouts for broker_id in layout.complete_copies or layout.replicas & departed}
    )
    topics = format_names("topic", situation.partitions.list_topics(layouts))
    text = f"Data loss: the only complete copy of partitions of {topics} is on {format_names('broker', holders)}."
    advice = Advice.of(
        "bring the broker back and reassign them, or accept the loss: delete the topic, or elect another replica in an "
        "unclean election"
    )
    is_declared = not situation.goal.gone.isdisjoint(holders)
    yield Finding(Severity.HAZARD, text, advice, node_ids=tuple(holders), needs_operator=is_declared)


@rule(source="UnregisterBroker")
def replicas_are_on_remaining_brokers(situation: Situation) -> Iterator[Finding]:
    """Unregistering a broker does not move its replicas, so each such partition has one failure less to spare."""
    departed = find_departed_brokers(situation)
    layouts = set(situation.partitions.find_on(departed)).difference(find_only_copies(situation))
    if layouts:
        topics = format_names("topic", situation.partitions.list_topics(layouts))
        text = f"Gone, but still with replicas of {topics}: {format_names('broker', sorted(departed))}."
        yield Finding(Severity.WARNING, text, Advice.of("reassign them before any restart"))


def find_lagging_brokers(situation: Situation) -> dict[int, list[Layout]]:
    """The running brokers that are outside the ISR of partitions with a leader, and those partitions."""
    if isinstance(situation.facts.partitions, Unknown):
        return {}
    running = {member.node_id for member in situation.broker_members if not member.has_down_role}
    lagging: dict[int, list[Layout]] = {}
    for layout in situation.partitions.unsettled:
        if layout.has_leader:
            for broker_id in running.intersection(layout.replicas - layout.isr):
                lagging.setdefault(broker_id, []).append(layout)
    return lagging


@rule(source="The ISR")
def replicas_are_in_sync(situation: Situation) -> Iterator[Finding]:
    """A replica that never catches up, as on a failed disk, keeps ok-to-stop from passing for the other replicas."""
    lagging = find_lagging_brokers(situation)
    if lagging:
        topics = situation.partitions.list_topics(layout for layouts in lagging.values() for layout in layouts)
        text = f"Out of sync: replicas of {format_names('topic', topics)} on {format_names('broker', sorted(lagging))}."
        advice = Advice.of("a plan assumes that they catch up; if they do not, repair them before you begin")
        yield Finding(Severity.WARNING, text, advice, node_ids=tuple(sorted(lagging)))


@rule(source="KAFKA-15583")
def min_isr_can_be_met(situation: Situation) -> Iterator[Finding]:
    """Before 3.7, acks=all always fails on a partition with fewer replicas than min.insync.replicas."""
    old_brokers = [member.node_id for member in situation.broker_members if member.predates(CAPS_MIN_ISR)]
    short = []
    for broker_id in old_brokers:
        if isinstance(situation.members[broker_id].release, Unknown):
            continue
        default = find_default_min_isr(situation.facts, broker_id)
        for layout in situation.partitions.find_on([broker_id]):
            minimum = default if layout.min_isr is None else layout.min_isr
            if isinstance(minimum, int) and layout.size < minimum:
                short.append(layout)
    if short:
        outage = Outage(
            None, OutageKind.UNDER_MIN_ISR, unavoidable=True, topics=situation.partitions.list_topics(short)
        )
        yield Finding(Severity.WARNING, describe_outage(outage, "even with all replicas in sync"), outage=outage)

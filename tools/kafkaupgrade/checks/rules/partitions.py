"""Rules about the availability of partitions, and about their last complete copies.

``kafkaupgrade`` defines the terms *situation* and *layout*. A *complete copy* is an in-sync or eligible
replica. A *departed* broker has replicas, but was declared gone or is not registered.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.release_changes import CAPS_MIN_ISR
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.availability import Availability, find_default_min_isr
from kafkaupgrade.checks.findings import (
    Finding,
    Outage,
    OutageKind,
    Severity,
    report_unknown,
    report_unknown_setting,
    rule,
)
from kafkaupgrade.facts.node_settings import is_controller_only
from kafkaupgrade.facts.partitions import Layout
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import format_stop

_OUTAGE_LABELS = {
    OutageKind.OFFLINE: "Offline",
    OutageKind.UNDER_MIN_ISR: f"Below {MIN_INSYNC_REPLICAS} (acks=all fails; from 3.7 on, consumers stall too)",
}


def describe_outage(outage: Outage, time_clause: str, limit: int = 20) -> str:
    """Return a sentence about the partitions of an outage, which names at most ``limit`` topics.

    ``time_clause`` says when the outage occurs, for example ``now``.
    """
    topics = format_names("topic", outage.topics, limit)
    return f"{_OUTAGE_LABELS[outage.kind]} {time_clause}: partitions of {topics}."


def format_topics(situation: Situation, layouts: Iterable[Layout]) -> str:
    """Format the names of the topics that have these layouts."""
    return format_names("topic", situation.partitions.list_topics(layouts))


@rule(source="min.insync.replicas, KIP-966; measured on real nodes")
def partitions_are_available(situation: Situation) -> Iterator[Finding]:
    """A partition needs a running in-sync replica to have a leader, and min.insync.replicas of them for acks=all."""
    if situation.stopped_ids and not any(_may_be_broker(situation, node_id) for node_id in situation.stopped_ids):
        return
    availability = Availability(situation)
    outages = availability.find_outages()
    for outage in outages:
        yield _report_outage(situation, outage)

    # An unknown broker state matters only if the outages would differ with those brokers down.
    doubtful_brokers = availability.doubtful_brokers
    if doubtful_brokers and availability.find_outages(also_down=doubtful_brokers) != outages:
        for broker_id, unknown in doubtful_brokers.items():
            yield report_unknown("the state", unknown, broker_id)

    for broker_id, unknown in availability.find_unknown_defaults().items():
        yield report_unknown_setting(MIN_INSYNC_REPLICAS, unknown, situation.members[broker_id], hazard_depends=True)
    if not situation.partitions.is_certain:
        yield from _report_uncertain_layouts(situation, availability.affected_layouts)


def _report_uncertain_layouts(situation: Situation, layouts: Sequence[Layout]) -> Iterator[Finding]:
    """Report the layouts whose own min.insync.replicas is unknown, and the layouts whose ISR is unconfirmed."""
    unreadable = [layout for layout in layouts if isinstance(layout.min_isr, Unknown)]
    if unreadable:
        unknown = unreadable[0].min_isr
        assert isinstance(unknown, Unknown)
        yield report_unknown(f"the {MIN_INSYNC_REPLICAS} of {format_topics(situation, unreadable)}", unknown)

    unconfirmed = [layout for layout in layouts if not layout.is_confirmed]
    if unconfirmed:
        yield report_unconfirmed(situation, unconfirmed)


def report_unconfirmed(situation: Situation, layouts: Iterable[Layout]) -> Finding:
    """Report the ISRs of these layouts as not checked."""
    unknown = Unknown("their leaders did not confirm them")
    return report_unknown(f"the ISRs of {format_topics(situation, layouts)}", unknown)


def _may_be_broker(situation: Situation, node_id: int) -> bool:
    facts = situation.facts
    if node_id in facts.brokers:
        return True
    # Only the log or a broker's own metadata lists the brokers. If the partitions are unknown, neither was read.
    return isinstance(facts.partitions, Unknown) and not is_controller_only(facts.get_static_config(node_id))


def _advise_on_present_outage(situation: Situation, outage: Outage) -> Advice:
    if _involves_failed_directory(situation, outage):
        return Advice.of("repair the failed log directories, and start any replicas that are down")
    # A reassignment needs a leader.
    if outage.kind is OutageKind.OFFLINE:
        return Advice.of("start their replicas")
    moving_layouts = [layout for layout in situation.partitions.unsettled if layout.adding]
    if set(outage.topics).isdisjoint(situation.partitions.list_topics(moving_layouts)):
        return Advice.of("start their replicas, or reassign them")
    return Advice.of("let the running reassignment complete, and start any replicas that are down")


def _involves_failed_directory(situation: Situation, outage: Outage) -> bool:
    failed_layouts = [layout for layout in situation.partitions.unsettled if layout.failed]
    return not set(outage.topics).isdisjoint(situation.partitions.list_topics(failed_layouts))


def _report_outage(situation: Situation, outage: Outage) -> Finding:
    if outage.node_id is None:
        advice = _advise_on_present_outage(situation, outage)
        return Finding(Severity.HAZARD, describe_outage(outage, "now"), advice, outage=outage)

    text = describe_outage(outage, format_stop(situation.stopped_ids))
    if outage.unavoidable:
        return Finding(Severity.WARNING, text, outage=outage)
    remedy = "wait until their other replicas run and are in sync"
    if _involves_failed_directory(situation, outage):
        remedy = f"repair the failed log directories, and {remedy}"
    elif len(situation.stopped_ids) > 1:
        remedy = f"stop fewer brokers together, or {remedy}"
    return Finding(Severity.HAZARD, text, Advice.of(remedy), outage=outage)


@rule(source="Metadata omits topics without DESCRIBE permission; DescribeLogDirs does not")
def topics_are_visible(situation: Situation) -> Iterator[Finding]:
    """A topic that ACLs hide may lose its leader like any other."""
    hidden_topics: set[str] = set()
    for broker_id, broker in situation.facts.brokers.items():
        # A stop affects only the topics on the stopped broker.
        is_affected = not situation.stopped_ids or broker_id in situation.stopped_ids
        if not is_affected or broker.running is False or broker_id in situation.excused_ids:
            continue
        if isinstance(broker.hidden_topics, Unknown):
            yield report_unknown("the log directories", broker.hidden_topics, broker_id)
        else:
            hidden_topics |= broker.hidden_topics

    if hidden_topics:
        unknown = Unknown("they are in the log directories, but hidden without DESCRIBE permission on them")
        yield report_unknown(f"the partitions of {format_names('topic', sorted(hidden_topics))}", unknown)


def find_departed_brokers(situation: Situation) -> frozenset[int]:
    """Return the ids of the brokers that have replicas, but were declared gone or are no longer registered."""
    remaining_ids = {member.node_id for member in situation.broker_members}
    return situation.partitions.broker_ids - remaining_ids


def find_only_copies(situation: Situation) -> list[Layout]:
    """Return the layouts on departed brokers of which no remaining broker is known to have a complete copy."""
    departed_ids = find_departed_brokers(situation)
    distinct_layouts = dict.fromkeys(situation.partitions.find_layouts_on(departed_ids))
    return [layout for layout in distinct_layouts if layout.complete_copies <= departed_ids and not layout.unplaced]


@rule(source="KIP-966; measured on 3.9.1")
def no_only_copy_is_given_up(situation: Situation) -> Iterator[Finding]:
    """Only an in-sync or eligible replica has every acknowledged record. A reassignment needs one as its leader."""
    if not situation.goal.gone and isinstance(situation.facts.partitions, Unknown):
        return
    departed_ids = find_departed_brokers(situation)
    lost_layouts = []
    doubtful_layouts = []
    for layout in find_only_copies(situation):
        # Metadata omits the eligible replicas, so an empty ISR proves as little as an unconfirmed one.
        are_copies_known = layout.is_confirmed and bool(layout.complete_copies)
        if are_copies_known or layout.replicas <= departed_ids:
            lost_layouts.append(layout)
        else:
            doubtful_layouts.append(layout)

    # One topic may have both kinds, and recovering a partition must precede any advice to delete its topic.
    if doubtful_layouts:
        yield _report_only_copies(situation, doubtful_layouts, is_certain=False)
    if lost_layouts:
        yield _report_only_copies(situation, lost_layouts, is_certain=True)


def _report_only_copies(situation: Situation, layouts: Sequence[Layout], *, is_certain: bool) -> Finding:
    """Report the departed brokers that hold these layouts. Only a certain loss justifies deleting a topic."""
    holder_ids = _list_copy_holders(situation, layouts)
    holders = format_names("broker", holder_ids)
    topics = format_topics(situation, layouts)
    if is_certain:
        text = f"Data loss: the only complete copy of partitions of {topics} is on {holders}."
        advice = Advice.of(
            "bring the broker back and reassign them, or accept the loss: delete the topic, or elect another replica "
            "in an unclean election"
        )
    else:
        text = f"Possible data loss: the only complete copy of partitions of {topics} may be on {holders}."
        advice = Advice.of(
            "make sure that their other replicas run, since one may be complete. If none becomes the leader, bring "
            "the broker back and reassign them, or risk the loss in an unclean election"
        )
    is_declared_gone = not situation.goal.gone.isdisjoint(holder_ids)
    return Finding(Severity.HAZARD, text, advice, node_ids=holder_ids, needs_operator=is_declared_gone)


def _list_copy_holders(situation: Situation, layouts: Iterable[Layout]) -> tuple[int, ...]:
    """Return the sorted ids of the departed brokers that may hold the only complete copy of these layouts."""
    departed_ids = find_departed_brokers(situation)
    holder_ids: set[int] = set()
    for layout in layouts:
        if layout.complete_copies:
            holder_ids |= layout.complete_copies
        else:
            # No replica is known to be complete, so any departed replica may be the best copy.
            holder_ids |= layout.replicas & departed_ids
    return tuple(sorted(holder_ids))


@rule(source="UnregisterBroker")
def replicas_are_on_remaining_brokers(situation: Situation) -> Iterator[Finding]:
    """Unregistering a broker does not move its replicas, so each such partition has one failure less to spare."""
    departed_ids = find_departed_brokers(situation)
    layouts = set(situation.partitions.find_layouts_on(departed_ids))
    # no_only_copy_is_given_up reports the layouts that cannot be reassigned.
    layouts.difference_update(find_only_copies(situation))
    if layouts:
        topics = format_topics(situation, layouts)
        text = f"Gone, but still with replicas of {topics}: {format_names('broker', sorted(departed_ids))}."
        advice = "reassign them before any restart"
        if not all(layout.has_leader for layout in layouts):
            advice = f"restore a leader for those that have none, then {advice}"
        undeclared_ids = sorted(departed_ids - situation.goal.gone)
        if undeclared_ids:
            advice = f"start {format_names('broker', undeclared_ids)} again, or else pass --gone and {advice}"
        yield Finding(Severity.WARNING, text, Advice.of(advice), is_choice=bool(undeclared_ids))


@rule(source="KAFKA-15583")
def min_isr_can_be_met(situation: Situation) -> Iterator[Finding]:
    """Before 3.7, acks=all always fails on a partition with fewer replicas than min.insync.replicas."""
    undersized_layouts = []
    for member in situation.broker_members:
        if isinstance(member.release, Unknown) or not member.predates(CAPS_MIN_ISR):
            continue
        default_min_isr = find_default_min_isr(situation.facts, member.node_id)
        for layout in situation.partitions.find_layouts_on([member.node_id]):
            min_isr = default_min_isr if layout.min_isr is None else layout.min_isr
            if isinstance(min_isr, int) and layout.size < min_isr:
                undersized_layouts.append(layout)

    if undersized_layouts:
        topics = situation.partitions.list_topics(undersized_layouts)
        outage = Outage(node_id=None, kind=OutageKind.UNDER_MIN_ISR, unavoidable=True, topics=topics)
        yield Finding(Severity.WARNING, describe_outage(outage, "even with all replicas in sync"), outage=outage)

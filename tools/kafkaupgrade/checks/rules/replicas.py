"""Rules about the state of replicas: whether they are in sync, on a working directory, or needed for a recovery.

``kafkaupgrade`` defines the terms *situation*, *member*, *layout* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.availability import Availability
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule, warn_of_unknown
from kafkaupgrade.checks.rules.partitions import format_topics, report_unconfirmed
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.partitions import Layout
from kafkaupgrade.facts.run_options import RECOVERING
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, require

_CONTROLLED_SHUTDOWN = "controlled.shutdown.enable"
_THROTTLE_RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
_AWAIT_RECOVERY = Advice.of("wait until it has recovered; if it is stuck, pass --accept-recovering")


@rule(source="KIP-112, KIP-858; measured on 3.9.1")
def log_directories_are_online(situation: Situation) -> Iterator[Finding]:
    """A broker stays unfenced with a failed log directory. Those replicas never catch up, and a start may fail."""
    unreadable = {}
    for member in situation.judged_members:
        if member.broker is None:
            continue
        paths = member.broker.failed_directories
        if isinstance(paths, Unknown):
            if member.broker.running is not False:
                unreadable[member.node_id] = paths
        elif paths:
            noun = "a failed log directory" if len(paths) == 1 else "failed log directories"
            text = f"Broker {member.node_id} has {noun}: {', '.join(paths)}."
            advice = Advice.of(
                "repair the disk, and restart the broker with its current release. A new disk needs "
                "kafka-storage format --ignore-formatted first, and has none of the old records"
            )
            yield Finding(Severity.HAZARD, text, advice, node_ids=(member.node_id,), needs_operator=True)

    if situation.health is None:
        for warning in warn_of_unknown("the log directories", unreadable):
            yield replace(warning, is_choice=True)
        return
    for node_id, unknown in unreadable.items():
        yield report_unknown("the log directories", unknown, node_id)


def find_lagging_brokers(situation: Situation, *, with_adding: bool = True) -> dict[int, list[Layout]]:
    """Return, by broker id, the layouts that have a leader but lack that running broker in their ISR."""
    running_ids = {member.node_id for member in situation.broker_members if not member.has_down_role}

    def select_lagging(layout: Layout) -> frozenset[int]:
        if not layout.has_leader:
            return frozenset()
        lagging_ids = (layout.replicas - layout.isr - layout.failed) & running_ids
        return lagging_ids if with_adding else lagging_ids - layout.adding

    return _group_by_broker(situation, select_lagging)


def _group_by_broker(situation: Situation, select: Callable[[Layout], frozenset[int]]) -> dict[int, list[Layout]]:
    """Return the unsettled layouts of each broker that ``select`` returns for them, unless that broker is excused."""
    if isinstance(situation.facts.partitions, Unknown):
        return {}
    layouts_by_broker: dict[int, list[Layout]] = {}
    for layout in situation.partitions.unsettled:
        for broker_id in select(layout) - situation.excused_ids:
            layouts_by_broker.setdefault(broker_id, []).append(layout)
    return layouts_by_broker


def _report_replicas(
    situation: Situation, label: str, layouts_by_broker: Mapping[int, Sequence[Layout]], advice: Advice | None = None
) -> Iterator[Finding]:
    """Yield one warning that names these brokers and topics, unless there are none."""
    if layouts_by_broker:
        broker_ids = tuple(sorted(layouts_by_broker))
        topics = situation.partitions.list_topics(chain.from_iterable(layouts_by_broker.values()))
        text = f"{label}: replicas of {format_names('topic', topics)} on {format_names('broker', broker_ids)}."
        yield Finding(Severity.WARNING, text, advice, node_ids=broker_ids, topics=topics)


@rule(source="The ISR")
def replicas_are_in_sync(situation: Situation) -> Iterator[Finding]:
    """A replica that never catches up keeps a plan's gates from passing."""
    advice = Advice.of("wait for them; if they are stuck, repair or restart their broker")
    if situation.health is None:
        advice = Advice.of("a plan's gates wait until they catch up; if they do not, repair them before you begin")
    # A reassignment may take hours, and the partition has all its former replicas meanwhile.
    lagging = find_lagging_brokers(situation, with_adding=False)
    yield from _report_replicas(situation, "Out of sync", lagging, advice)
    failed = _group_by_broker(situation, lambda layout: layout.failed)
    yield from _report_replicas(situation, "On a failed log directory", failed)


@rule(source="KIP-73, KIP-455")
def no_reassignment_is_running(situation: Situation) -> Iterator[Finding]:
    """A plan assumes that a reassignment completes. Its throttle also slows replicas that catch up after a restart."""
    if isinstance(situation.facts.partitions, Unknown):
        # partitions_are_available reports that.
        return
    layouts = [layout for layout in situation.partitions.unsettled if layout.adding or layout.removing]
    if not layouts:
        return
    text = f"A reassignment of {format_topics(situation, layouts)} is running"
    target_ids = sorted(set(chain.from_iterable(layout.adding for layout in layouts)))
    if target_ids:
        text += f", to {format_names('broker', target_ids)}"
    rates = _list_throttle_rates(situation)
    if rates:
        text += f", throttled to {' or '.join(rates)} bytes/s"
    advice = Advice.of("let it complete first; kafka-reassign-partitions --verify then removes any throttle")
    yield Finding(
        Severity.WARNING,
        f"{text}.",
        advice,
        topics=situation.partitions.list_topics(layouts),
        is_choice=bool(situation.outdated) or situation.goal.restart_all,
    )


def _list_throttle_rates(situation: Situation) -> list[str]:
    configs = situation.facts.dynamic_configs
    if isinstance(configs, Unknown):
        return []
    return sorted({configs[owner][name] for name in _THROTTLE_RATES for owner in configs.find_owners(name)})


@rule(source="The ISR")
def replicas_are_served(situation: Situation) -> Iterator[Finding]:
    """A partition is fully replicated only with a leader, and with each assigned replica on a running broker."""
    partitions = require("the brokers, their log directories and their replicas", situation.facts.partitions)
    running_ids = {member.node_id for member in situation.broker_members if not member.has_down_role}
    gone_ids = situation.goal.gone - running_ids
    absent_ids = partitions.broker_ids - running_ids - gone_ids - situation.excused_ids
    unserved = {}
    for broker_id in absent_ids:
        layouts = [layout for layout in partitions.find_layouts_on([broker_id]) if broker_id not in layout.adding]
        if layouts:
            unserved[broker_id] = layouts
    yield from _report_replicas(situation, "Offline", unserved)

    leaderless = [layout for layout in partitions.unsettled if not layout.has_leader]
    unexcused = [
        layout for layout in leaderless if not layout.replicas <= gone_ids and not _awaits_excused(situation, layout)
    ]
    if unexcused:
        text = f"Without a leader: partitions of {format_topics(situation, unexcused)}."
        yield Finding(Severity.WARNING, text, topics=partitions.list_topics(unexcused))

    unconfirmed = [layout for layout in partitions.unsettled if layout.has_leader and not layout.is_confirmed]
    if unconfirmed:
        yield report_unconfirmed(situation, unconfirmed)


def _awaits_excused(situation: Situation, layout: Layout) -> bool:
    """Return whether repairing an excused broker may give the offline layout a leader."""
    return not situation.excused_ids.isdisjoint(_list_possible_leaders(layout) | layout.failed)


def _list_possible_leaders(layout: Layout) -> frozenset[int]:
    # Metadata omits the eligible replicas, so with an empty ISR any replica may be one.
    return layout.complete_copies or layout.replicas


@rule(source="min.insync.replicas, KIP-631; measured on 3.9.2")
def no_recovery_is_interrupted(situation: Situation) -> Iterator[Finding]:
    """Stopping a broker repeats its log recovery, and prolongs any outage that its replicas are about to end."""
    yield from _report_starting_brokers(situation)
    if not situation.stopped_ids or isinstance(situation.facts.partitions, Unknown):
        # partitions_are_available reports that.
        return
    availability = Availability(situation)
    for member in situation.broker_members:
        assert member.broker is not None
        is_alive = member.broker.running is not False or member.is_starting_broker
        if member.node_id not in situation.stopped_ids or not is_alive:
            continue
        layouts = [layout for layout in situation.partitions.unsettled if _may_end_outage(member, layout, availability)]
        if layouts:
            topics = situation.partitions.list_topics(layouts)
            text = f"Broker {member.node_id} is needed to end an outage of {format_names('topic', topics)}."
            yield Finding(Severity.HAZARD, text, _AWAIT_RECOVERY, node_ids=(member.node_id,), topics=topics)


def _report_starting_brokers(situation: Situation) -> Iterator[Finding]:
    """Block the stop of a starting broker, or warn of it in a plan. No request shows whether its recovery advances."""
    for member in situation.broker_members:
        if not member.is_starting_broker:
            continue
        node_id = member.node_id
        text = f"Broker {node_id} is fenced but fetches metadata, so it is starting and may be recovering its logs."
        if node_id in situation.stopped_ids:
            yield Finding(Severity.HAZARD, text, _AWAIT_RECOVERY, node_ids=(node_id,))
        elif not situation.stopped_ids:
            advice = Advice.of(
                "wait, and make a new plan; if it is stuck, add --accept-recovering to its ok-to-stop, "
                f"or --accept {RECOVERING}={node_id} to apply"
            )
            yield Finding(Severity.WARNING, text, advice, node_ids=(node_id,))


def _may_end_outage(member: Member, layout: Layout, availability: Availability) -> bool:
    if member.node_id not in layout.replicas - layout.failed:
        return False
    if layout.has_leader:
        return member.node_id not in layout.isr and availability.is_below_minimum(layout)
    return member.is_starting_broker or member.node_id in _list_possible_leaders(layout)


@rule(source="Measured on 4.4.0")
def shutdown_is_controlled(situation: Situation) -> Iterator[Finding]:
    """Without a controlled shutdown, a broker hands over no leadership before it stops."""
    node_ids = []
    for member in situation.broker_members:
        is_affected = not situation.stopped_ids or member.node_id in situation.stopped_ids
        setting = read_setting(member.config.current, _CONTROLLED_SHUTDOWN)
        if is_affected and isinstance(setting, str) and setting.strip().lower() == "false":
            node_ids.append(member.node_id)
    if node_ids:
        text = (
            f"{_CONTROLLED_SHUTDOWN}=false on {format_names('broker', node_ids)}: after a stop, the partitions that "
            "such a broker leads are offline, and acks=all stalls on its others, until broker.session.timeout.ms is up."
        )
        yield Finding(Severity.WARNING, text, node_ids=tuple(node_ids))

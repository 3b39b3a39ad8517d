"""Rules about the state of each node: whether it runs, keeps up, is registered and has the expected release.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaupgrade.checks.bootstrap_lists import format_correction, may_be_cut_off
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.retired_roles import has_retired_broker
from kafkaupgrade.checks.rules.quorum import may_be_declared_gone
from kafkaupgrade.facts.members import Member, find_release
from kafkaupgrade.facts.processes import identify_process
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, require
from kafkaupgrade.text.phrases import capitalize

_LISTS_FENCED_BROKERS = "4.0"
"""The first release whose DescribeCluster can include fenced brokers (KIP-1073)."""


@rule(source="DescribeQuorum (KIP-836)")
def nodes_are_running(situation: Situation) -> Iterator[Finding]:
    """Each node that is down or lags leaves less room for a restart or a failure."""
    if paused_ids := tuple(member.node_id for member in situation.judged_members if member.is_paused):
        text = f"Paused, and so counted as down: {format_names('node', paused_ids)}."
        yield Finding(Severity.WARNING, text, node_ids=paused_ids)
    if situation.facts.quorum.has_leader is False:
        return

    down_members = [member for member in situation.judged_members if _is_down(member) and not member.is_paused]
    if situation.is_copy:
        # Files show only that such a node's broker is fenced, which files_keep_roles explains.
        down_members = [member for member in down_members if not has_retired_broker(member)]
    if down_members:
        down_ids = tuple(member.node_id for member in down_members)
        if situation.is_gate:
            # The node may have just been restarted, and declaring it gone would let the roll continue.
            advice = None
        elif any(may_be_declared_gone(situation, member) for member in down_members):
            advice = Advice.of("start each, or pass --gone ID if it is permanently gone")
        else:
            advice = Advice.of("start each")
        advice = _add_search_advice(situation, down_members, advice)
        yield Finding(Severity.WARNING, f"Down: {format_names('node', down_ids)}.", advice, node_ids=down_ids)

    ids_by_label: dict[str, list[int]] = {}
    for member in situation.judged_members:
        if role_label := _label_missing_role(situation, member):
            ids_by_label.setdefault(role_label, []).append(member.node_id)
    for role_label, role_ids in ids_by_label.items():
        yield Finding(Severity.WARNING, f"{role_label}: {format_names('node', role_ids)}.", node_ids=tuple(role_ids))

    for label, noun, applies in _IMPAIRMENTS:
        if members := list(filter(applies, situation.judged_members)):
            node_ids = tuple(member.node_id for member in members)
            advice = _add_search_advice(situation, members, None) if applies is _is_cut_off else None
            yield Finding(Severity.WARNING, f"{label}: {format_names(noun, node_ids)}.", advice, node_ids=node_ids)


def _add_search_advice(situation: Situation, members: Sequence[Member], advice: Advice | None) -> Advice | None:
    """Add the remedy for a broker that cannot find the leader, which looks like one that is down."""
    node_ids = [member.node_id for member in members if may_be_cut_off(situation, member)]
    if not node_ids:
        return advice
    remedy = (
        f"if the process of {format_names('broker', node_ids)} is running, it may not find the leader: "
        f"set {format_correction(situation)} and restart it"
    )
    return Advice.of(remedy if advice is None else f"{advice.text}. {capitalize(remedy)}")


def _is_down(member: Member) -> bool:
    is_alive = (
        member.runs_as_controller or member.is_starting_broker or _is_cut_off(member) or _lacks_controller(member)
    )
    return member.has_down_role and not is_alive


def _label_missing_role(situation: Situation, member: Member) -> str | None:
    """Describe a combined node of which only one role may be running, or return ``None`` for any other node."""
    if _lacks_controller(member):
        return "Running as a broker, but not as a controller"
    if member.controller is None or not member.has_down_role or not member.runs_as_controller:
        return None
    if member.controller.responds is True or member.node_id == situation.facts.quorum.leader_id:
        return "Running as a controller, but not as a broker"
    # A broker that has a voter's id sends the same fetches as that voter.
    return "Fetching the metadata log, but not seen serving as a controller or a broker"


def _lacks_controller(member: Member) -> bool:
    return member.has_down_role and member.broker is not None and member.broker.running is True


def _is_fenced(member: Member) -> bool:
    return member.is_starting_broker and not member.runs_as_controller


def _is_cut_off(member: Member) -> bool:
    return member.broker is not None and member.broker.running is True and member.broker.is_silent


def _is_lagging_voter(member: Member) -> bool:
    controller = member.controller
    return member.is_voter and controller is not None and controller.running is True and controller.caught_up is False


def _is_lagging_observer(member: Member) -> bool:
    if member.is_voter or member.has_down_role:
        return False
    if member.broker is not None:
        return member.broker.is_lagging
    return member.controller is not None and member.controller.caught_up is False


_IMPAIRMENTS: Sequence[tuple[str, str, Callable[[Member], bool]]] = (
    ("Running, but still fenced", "broker", _is_fenced),
    ("Running, but cut off from the quorum, and so about to be fenced", "broker", _is_cut_off),
    ("Running, but not caught up with the leader", "voter", _is_lagging_voter),
    ("Running, but behind on the metadata log", "node", _is_lagging_observer),
)
"""The label, the noun and the test of each further state between down and healthy."""


@rule(source="The inspect stage")
def nodes_were_seen(situation: Situation) -> Iterator[Finding]:
    """A registration outlives its process, and a node may fetch although its listener is broken."""
    assert situation.health is not None
    require("which controllers are voters", situation.facts.quorum.voters)
    for member in situation.judged_members:
        unknowns = [state for state in member.states if isinstance(state, Unknown)]
        if unknowns and not member.has_down_role:
            yield report_unknown("the state", unknowns[0], member.node_id)

    missing_ids = []
    for node_id in sorted(situation.health.expected_ids - situation.excused_ids - situation.members.keys()):
        controller = situation.facts.controllers.get(node_id)
        if controller is not None and isinstance(controller.running, Unknown):
            yield report_unknown("the state", controller.running, node_id)
        else:
            missing_ids.append(node_id)
    if missing_ids:
        text = f"Expected, but not seen running: {format_names('node', missing_ids)}."
        yield Finding(Severity.WARNING, text, node_ids=tuple(missing_ids))

    facts = situation.facts
    restarted_ids = tuple(
        member.node_id for member in situation.judged_members if member.node_id in facts.restarted_ids
    )
    if restarted_ids:
        text = f"Restarted during the check: {format_names('node', restarted_ids)}."
        yield Finding(Severity.WARNING, text, node_ids=restarted_ids)

    has_old_broker = any(member.predates(_LISTS_FENCED_BROKERS) for member in situation.broker_members)
    if isinstance(facts.log, Unknown) and has_old_broker:
        unknown = Unknown(f"before Kafka {_LISTS_FENCED_BROKERS}, only the metadata log lists them", inherent=True)
        yield report_unknown("fenced brokers without replicas", unknown, hazard_depends=False)


@rule(source="KIP-631, KIP-919")
def nodes_have_restarted(situation: Situation) -> Iterator[Finding]:
    """The command that `apply` runs for a node may return early or do nothing, and the old process is healthy."""
    assert situation.health is not None
    for node_id, old_process in situation.health.old_processes.items():
        member = situation.members.get(node_id)
        # Other rules report a node that is down.
        if member is None or member.has_down_role:
            continue
        if not identify_process(situation.facts, member).differs_from(old_process):
            yield Finding(Severity.WARNING, f"No new process was seen: node {node_id}.", node_ids=(node_id,))


@rule(source="KIP-584, KIP-778")
def nodes_run_release(situation: Situation) -> Iterator[Finding]:
    """A node that came back with its old binaries looks healthy in every other respect."""
    terms = situation.health
    if terms is None or terms.release is None:
        return

    ids_by_release: dict[str, list[int]] = {}
    for member in situation.judged_members:
        is_selected = not terms.release_ids or member.node_id in terms.release_ids
        # The registration of a node that is down does not show what it will start with.
        if not is_selected or member.has_down_role:
            continue
        if isinstance(member.release, Unknown):
            finding = report_unknown("the release", member.release, member.node_id)
            yield replace(finding, is_lasting=not _may_respond_later(situation, member))
        elif member.predates(terms.release):
            ids_by_release.setdefault(member.release, []).append(member.node_id)

    for release, node_ids in ids_by_release.items():
        text = f"Running Kafka {release} instead of {terms.release} or later: {format_names('node', node_ids)}."
        yield Finding(Severity.WARNING, text, node_ids=tuple(node_ids))


def _may_respond_later(situation: Situation, member: Member) -> bool:
    """Return whether waiting may reveal the release of a node that has not responded."""
    if situation.facts.quorum.has_leader is not True or any(role.running is not True for role in member.roles):
        return True
    # A starting voter fetches before it responds, and without the log no registration shows its release meanwhile.
    reaches_controllers = any(controller.responds is True for controller in situation.facts.controllers.values())
    return member.is_voter and reaches_controllers and isinstance(situation.facts.log, Unknown)


def lacks_registration(situation: Situation, member: Member) -> bool:
    """Return whether a running voter should have registered, but has no registration or that of another release."""
    controller = member.controller
    if controller is None or not member.is_voter or controller.decommissioned:
        return False
    # A controller registers only once it has loaded the metadata.
    if controller.responds is not True or controller.caught_up is not True:
        return False
    if isinstance(situation.facts.levels, Unknown) or situation.level < CONTROLLER_REGISTRATION_LEVEL:
        return False
    if controller.registered is None:
        return True
    releases = [find_release(controller.registered), find_release(controller.ranges)]
    return all(isinstance(release, str) for release in releases) and releases[0] != releases[1]


@rule(source="KIP-919, KAFKA-20247")
def voters_are_registered(situation: Situation) -> Iterator[Finding]:
    """A controller does not retry a registration that has timed out. Tools and feature updates depend on it."""
    node_ids = tuple(member.node_id for member in situation.judged_members if lacks_registration(situation, member))
    if node_ids:
        text = f"Running without a current registration: {format_names('controller', node_ids)}."
        yield Finding(
            Severity.WARNING, text, Advice.of(f"if that lasts, restart each {AFTER_STOP_GATE}"), node_ids=node_ids
        )

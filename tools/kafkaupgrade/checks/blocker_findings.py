"""Converts the blockers of a feature update to findings, with advice for an operator who follows a plan.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.features import LACKS_IT, Cause, Rejection
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Action, Advice
from kafkaproto.kraft.diagnosis.blocker_report import Blocker, Report
from kafkaproto.protocol.releases import METADATA_VERSION, format_level
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.checks.retired_roles import may_have_retired_broker
from kafkaupgrade.checks.rules.quorum import are_indispensable, may_be_declared_gone
from kafkaupgrade.facts.node_settings import read_roles
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.text.phrases import capitalize


def report_blockers(situation: Situation, report: Report) -> list[Finding]:
    """Return one finding for each group of blockers that share their description and their advice."""
    return [_report_group(situation, group) for group in _group_blockers(situation, report)]


def _group_blockers(situation: Situation, report: Report) -> Iterable[list[Blocker]]:
    """Group the blockers so that nodes in the same state that lack the same levels share one finding."""
    groups: dict[Hashable, list[Blocker]] = {}
    for remedy_group in report.groups():
        for blocker in remedy_group:
            groups.setdefault(_build_group_key(situation, blocker), []).append(blocker)
    return groups.values()


def _build_group_key(situation: Situation, blocker: Blocker) -> Hashable:
    """Return a key that is equal for blockers that can share their description and their advice."""
    if not isinstance(blocker.found, Rejection) or blocker.found.supported is None:
        return blocker.in_the_way
    return (
        blocker.role,
        blocker.update,
        blocker.found.supported,
        blocker.node_id in situation.goal.gone,
        blocker.node_id in situation.members,
        _is_decommissioned_member(situation, blocker),
        _may_be_gone(situation, blocker.node_id),
        _may_be_retired_broker(situation, blocker),
    )


def _may_be_retired_broker(situation: Situation, blocker: Blocker) -> bool:
    """Return whether the blocker is a broker's registration that a restart of its node may not renew."""
    if not isinstance(blocker.found, Rejection) or blocker.found.cause is not Cause.BROKER:
        return False
    member = None if blocker.node_id is None else situation.members.get(blocker.node_id)
    return member is not None and may_have_retired_broker(member) and "broker" not in read_roles(member.config.next)


def _is_decommissioned_member(situation: Situation, blocker: Blocker) -> bool:
    """Return whether the blocker is a controller that is marked as decommissioned, but is to keep running."""
    if not isinstance(blocker.found, Rejection) or blocker.found.cause is Cause.BROKER:
        return False
    if blocker.node_id is None or blocker.node_id not in situation.members:
        return False
    controller = situation.members[blocker.node_id].controller
    return controller is not None and controller.decommissioned


def _may_be_gone(situation: Situation, node_id: int | None) -> bool:
    """Return whether to suggest ``--gone`` for the node. That option is rejected for a node that is running."""
    member = None if node_id is None else situation.members.get(node_id)
    if member is None or not may_be_declared_gone(situation, member):
        return False
    if member.has_down_role:
        return True
    is_known_to_run = any(role.running is True for role in member.roles)
    # A cluster cannot do without its only voter.
    has_several_voters = len(situation.voter_ids) > 1
    return has_several_voters and not is_known_to_run


def _report_group(situation: Situation, group: Sequence[Blocker]) -> Finding:
    """Build one finding for a group of blockers, based on the first blocker of the group."""
    first = group[0]
    if not isinstance(first.found, Rejection):
        return Finding(Severity.BLOCKER, f"{capitalize(first.found.reason)}.", first.advice, obstacles=tuple(group))

    rejection = first.found
    node_ids = sorted(blocker.node_id for blocker in group if blocker.node_id is not None)
    if rejection.supported is not None and first.role is not None:
        text = _describe_ranges(rejection, node_ids)
    else:
        text = f"{rejection.text}."

    if _is_decommissioned_member(situation, first):
        if rejection.cause is Cause.NOT_REGISTERED:
            text += " It is marked as decommissioned until it restarts."
        else:
            text += " Although marked as decommissioned, it is still in use, and would exit on the new level."

    advice = first.advice if first.role is None else advise_on_nodes(situation, first, node_ids)
    return Finding(Severity.BLOCKER, text, advice, node_ids=tuple(node_ids), obstacles=tuple(group))


def _describe_ranges(rejection: Rejection, node_ids: Sequence[int]) -> str:
    """Return a sentence that states which levels of the rejected feature the nodes support."""
    assert rejection.supported is not None
    feature = rejection.update.feature
    noun = "Broker" if rejection.cause is Cause.BROKER else "Controller"
    nodes = format_names(noun, node_ids)
    verb = "supports" if len(node_ids) == 1 else "support"
    if rejection.supported == LACKS_IT:
        return f"{nodes} {verb} no level of {feature}."
    lowest, highest = rejection.supported
    return f"{nodes} {verb} only {feature} {format_level(feature, lowest)} to {format_level(feature, highest)}."


def advise_on_nodes(situation: Situation, blocker: Blocker, node_ids: Sequence[int]) -> Advice:
    """Rephrase the blocker's advice for an operator who follows a plan.

    A plan removes a voter or broker only after ``--gone``, so the advice names that option instead of the command.
    """
    assert blocker.advice is not None
    assert isinstance(blocker.found, Rejection)
    action = blocker.advice.action

    # The nodes of a group are in the same state, so the first node represents them all.
    first_id = node_ids[0]
    member = situation.members.get(first_id)
    is_broker = blocker.found.cause is Cause.BROKER
    stays_in_cluster = member is not None and (is_broker or member.controller is not None)

    if _may_be_retired_broker(situation, blocker):
        # files_keep_roles has the command, and its precondition.
        return Advice.of("if that role is retired, remove its registration: see the plan", action=action)
    if stays_in_cluster:
        return Advice.of(_describe_restart(situation, blocker.found, node_ids), action=action)
    if action in (Action.DECOMMISSION, Action.DECOMMISSION_IF_GONE):
        return _advise_on_decommissioning(situation, node_ids, action)
    if action is Action.START_OR_UNLIST and first_id not in situation.goal.gone:
        return Advice.of("it is not a voter: remove it from that setting on every node", action=action)
    return Advice.of("declared gone: see the plan", action=action)


def _describe_restart(situation: Situation, rejection: Rejection, node_ids: Sequence[int]) -> str:
    """Return how to start or restart these members so that they support the rejected level."""
    release = _format_target_release(situation)
    if _may_be_gone(situation, node_ids[0]):
        # The option would be rejected for all of these nodes together if the quorum cannot do without them.
        gone_ids = "ID" if are_indispensable(situation, node_ids) else ",".join(map(str, node_ids))
        return f"start with {release} or, if permanently gone, pass --gone {gone_ids}"
    if rejection.cause is Cause.BROKER and rejection.update.feature != METADATA_VERSION:
        # A broker that registers at an old controller omits every feature but metadata.version (KAFKA-17492).
        return "a broker registers it only at a controller of 3.9 or later: restart after the controllers"
    return f"restart with {release}"


def _format_target_release(situation: Situation) -> str:
    return f"Kafka {situation.goal.release or situation.final_release}"


def _advise_on_decommissioning(situation: Situation, node_ids: Sequence[int], action: Action) -> Advice:
    if action is Action.DECOMMISSION_IF_GONE:
        text = f"not a voter. If running, restart with {_format_target_release(situation)}; if not, decommission"
    else:
        text = "stale registration: not a voter, and not fetching. Decommission"
    if not situation.listed_ids.isdisjoint(node_ids):
        text += " after removal from controller.quorum.voters on every node"
    commands = [remedies.decommission(node_id, situation.connection) for node_id in node_ids]
    return Advice.of(text, *commands, action=action)

"""Rules about whether Kafka accepts the target levels."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from kafkaproto.protocol.releases import METADATA_VERSION, format_level
from mockcontroller.decisions.features.validation import LACKS_IT, Cause, Rejection
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Action, Advice
from mockcontroller.upgrade.blockers import Blocker, Report
from mockcontroller.upgrade.config_hazards import find_all_hazards
from mockcontroller.upgrade.finalization import (
    find_obstacles,
    list_judged_updates,
    select_downgrades,
    select_updates,
    validate,
    validate_under_each_voter,
)
from mockcontroller.upgrade.findings import Finding, Severity, report_unknown, rule
from mockcontroller.upgrade.rules.quorum import are_indispensable, may_be_declared_gone
from mockcontroller.upgrade.rules.startup import needs_migration
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, require
from mockcontroller.upgrade.wording import capitalize, format_metadata_version, format_names

_NAMED_NODE = re.compile(r"\b(controller|broker) (\d{1,10})\b", re.IGNORECASE)


def validate_now(situation: Situation) -> Report:
    """How the present leader responds to the target, without the obstacles that the rules about starting report."""
    report = validate(situation, list_judged_updates(situation), situation.facts.quorum.leader_id)
    if situation.is_downgrade:
        return report
    fatal_configs = set()
    if any(blocker.is_config for blocker in report.obstacles):
        fatal = [hazard.finding for hazard in find_all_hazards(situation) if hazard.fatal]
        fatal_configs = {(finding.resource, finding.static, finding.violation.config) for finding in fatal}

    def is_reported(blocker: Blocker) -> bool:
        found = blocker.found
        if isinstance(found, Rejection):
            return found.cause is Cause.MIGRATION and needs_migration(situation)
        return (found.resource, found.static, found.violation.config) in fatal_configs

    return replace(report, obstacles=tuple(blocker for blocker in report.obstacles if not is_reported(blocker)))


@rule(source="KIP-584, KIP-778, KIP-919; measured on 3.3.2 to 4.4.0")
def leader_accepts_target(situation: Situation) -> Iterator[Finding]:
    """The leader finalizes a level only if every registered broker and controller supports it, running or not."""
    report = validate_now(situation)
    for group in _group_blockers(situation, report):
        yield _report_group(situation, group)
    for omission in report.omissions:
        yield Finding(Severity.NOT_CHECKED, omission.text)
    if situation.goal.config_rules is not None:
        require("the dynamic configs", situation.facts.dynamic_configs)


@rule(source="KIP-919")
def every_voter_accepts_target(situation: Situation) -> Iterator[Finding]:
    """Each restart may elect another leader, which validates with its own controller.quorum.voters and binaries."""
    updates = select_updates(situation)
    if len(situation.voting_members) < 2 or not updates:
        return
    known = {blocker.node_id for blocker in validate(situation, updates, situation.facts.quorum.leader_id).obstacles}
    leaders_by_reason: dict[str, list[int]] = {}
    blockers_by_reason = {}
    for leader_id, report in validate_under_each_voter(situation, updates).items():
        for blocker in (group[0] for group in report.groups()):
            if blocker.node_id is not None and blocker.node_id not in known:
                leaders_by_reason.setdefault(blocker.found.reason, []).append(leader_id)
                blockers_by_reason[blocker.found.reason] = blocker
    for reason, leader_ids in leaders_by_reason.items():
        blocker = blockers_by_reason[reason]
        assert blocker.node_id is not None
        text = f"As the leader, {format_names('voter', leader_ids)} would reject the upgrade: {reason}."
        advice = _advise_on_nodes(situation, blocker, [blocker.node_id])
        yield Finding(Severity.HAZARD, text, advice, node_ids=(blocker.node_id,), obstacles=(blocker,))


@rule(source="KIP-778")
def downgrade_is_requested_and_allowed(situation: Situation) -> Iterator[Finding]:
    """Kafka lowers metadata.version only if no level in between has changed the form of the metadata."""
    assert situation.goal.level is not None
    present, target = map(format_metadata_version, (situation.level, situation.goal.level))
    text = f"The cluster is past the target: going from {present} to {target} is a downgrade"
    obstacles = find_obstacles(situation, select_downgrades(situation))
    if obstacles:
        reasons = "; ".join(dict.fromkeys(blocker.found.reason for blocker in obstacles))
        text += f", which Kafka does not allow: {reasons}."
        yield Finding(
            Severity.BLOCKER, text, obstacles=validate_now(situation).obstacles or obstacles, needs_operator=True
        )
    elif not situation.goal.downgrade:
        advice = Advice.of("for its command, run kafka-upgrade plan with --downgrade")
        obstacles = validate_now(situation).obstacles
        yield Finding(
            Severity.BLOCKER, f"{text}, which Kafka allows.", advice, obstacles=obstacles, needs_operator=True
        )


@rule(source="UpdateFeatures with validateOnly (KIP-778)")
def kafka_accepts_dry_run(situation: Situation) -> Iterator[Finding]:
    """Without the metadata log, only Kafka itself can name a stale registration. It names one blocker at a time."""
    dry_run = situation.facts.dry_run
    if isinstance(dry_run, Unknown):
        yield report_unknown("Kafka's own validation", dry_run)
    elif dry_run is not None and dry_run.rejection is not None and dry_run.level == situation.goal.level:
        match = _NAMED_NODE.search(dry_run.rejection)
        text = f"Kafka rejects a dry run, and names only the first blocker: {dry_run.rejection.rstrip('. ')}."
        if match is None:
            yield Finding(Severity.BLOCKER, text, needs_operator=True)
            return
        node_id, is_broker = int(match[2]), match[1].lower() == "broker"
        member = situation.members.get(node_id)
        if member is not None and (member.broker if is_broker else member.controller) is not None:
            # The plan restarts it.
            yield Finding(Severity.BLOCKER, text, node_ids=(node_id,))
            return
        command = remedies.decommission(node_id, situation.connection)
        if is_broker:
            command = remedies.unregister_broker(node_id, situation.connection)
        advice = Advice.of("upgrade that node or, if it is permanently gone, remove its registration", command)
        yield Finding(Severity.BLOCKER, text, advice, node_ids=(node_id,), needs_operator=True)


def _group_blockers(situation: Situation, report: Report) -> Iterable[list[Blocker]]:
    """Nodes in the same state that lack the same levels share one description."""
    groups: dict[object, list[Blocker]] = {}
    for alike in report.groups():
        for blocker in alike:
            key = blocker.in_the_way
            if isinstance(blocker.found, Rejection) and blocker.found.supported is not None:
                is_gone = blocker.node_id in situation.goal.gone
                key = (
                    blocker.role,
                    blocker.update,
                    blocker.found.supported,
                    is_gone,
                    blocker.node_id in situation.members,
                    _is_marked(situation, blocker),
                    _may_be_gone(situation, blocker.node_id),
                )
            groups.setdefault(key, []).append(blocker)
    return groups.values()


def _is_marked(situation: Situation, blocker: Blocker) -> bool:
    """Whether it is a decommissioned controller that is to keep running."""
    if blocker.node_id is None or blocker.node_id not in situation.members or not isinstance(blocker.found, Rejection):
        return False
    controller = situation.members[blocker.node_id].controller
    return blocker.found.cause is not Cause.BROKER and controller is not None and controller.decommissioned


def _may_be_gone(situation: Situation, node_id: int | None) -> bool:
    """Whether to suggest ``--gone``, which is rejected for a node that runs."""
    member = None if node_id is None else situation.members.get(node_id)
    if member is None or not may_be_declared_gone(situation, member):
        return False
    is_running = any(role.running is True for role in member.roles)
    return member.has_down_role or (len(situation.voter_ids) > 1 and not is_running)


def _report_group(situation: Situation, group: Sequence[Blocker]) -> Finding:
    first = group[0]
    found = first.found
    node_ids = sorted(blocker.node_id for blocker in group if blocker.node_id is not None)
    if not isinstance(found, Rejection):
        return Finding(Severity.BLOCKER, f"{capitalize(found.reason)}.", first.advice, obstacles=tuple(group))
    text = f"{found.text}."
    if found.supported is not None and first.role is not None:
        text = _describe_ranges(found, node_ids)
    if _is_marked(situation, first) and found.cause is Cause.NOT_REGISTERED:
        text += " It is marked as decommissioned until it restarts."
    elif _is_marked(situation, first):
        text += " Although marked as decommissioned, it is still in use, and would exit on the new level."
    advice = first.advice if first.role is None else _advise_on_nodes(situation, first, node_ids)
    return Finding(Severity.BLOCKER, text, advice, node_ids=tuple(node_ids), obstacles=tuple(group))


def _describe_ranges(rejection: Rejection, node_ids: Sequence[int]) -> str:
    assert rejection.supported is not None
    feature = rejection.update.feature
    nodes = format_names("Broker" if rejection.cause is Cause.BROKER else "Controller", node_ids)
    verb = "supports" if len(node_ids) == 1 else "support"
    if rejection.supported == LACKS_IT:
        return f"{nodes} {verb} no level of {feature}."
    lowest, highest = (format_level(feature, level) for level in rejection.supported)
    return f"{nodes} {verb} only {feature} {lowest} to {highest}."


def _advise_on_nodes(situation: Situation, blocker: Blocker, node_ids: Sequence[int]) -> Advice:
    """Word the blocker's action for a reader who has a plan: it removes a voter or broker only after ``--gone``."""
    assert blocker.advice is not None
    assert isinstance(blocker.found, Rejection)
    action = blocker.advice.action
    release = f"Kafka {situation.goal.release or situation.final_release}"
    member = situation.members.get(node_ids[0])
    is_retired = member is None or member.controller is None
    if action in (Action.DECOMMISSION, Action.DECOMMISSION_IF_GONE) and is_retired:
        text = "stale registration: not a voter, and not fetching. Decommission"
        if action is Action.DECOMMISSION_IF_GONE:
            text = f"not a voter. If running, restart with {release}; if not, decommission"
        if not situation.listed_ids.isdisjoint(node_ids):
            text += " after removal from controller.quorum.voters on every node"
        commands = [remedies.decommission(node_id, situation.connection) for node_id in node_ids]
        return Advice.of(text, *commands, action=action)
    if action is Action.START_OR_UNLIST and is_retired and node_ids[0] not in situation.goal.gone:
        text = "it is not a voter: remove it from that setting on every node"
    elif member is None or (blocker.found.cause is not Cause.BROKER and member.controller is None):
        text = "declared gone: see the plan for its removal"
    elif _may_be_gone(situation, member.node_id):
        gone_ids = "ID" if are_indispensable(situation, node_ids) else ",".join(map(str, node_ids))
        text = f"start with {release} or, if permanently gone, pass --gone {gone_ids}"
    elif blocker.found.cause is Cause.BROKER and blocker.update.feature != METADATA_VERSION:
        text = "a broker registers it only at a controller of 3.9 or later: restart after the controllers"
    else:
        text = f"restart with {release}"
    return Advice.of(text, action=action)

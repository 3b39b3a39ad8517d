"""Words the advice to stop nodes that are to leave, which begins with what that costs.

A stop can cost an outage at once. The stop of a voter can also cost one later, when the remaining voters restart.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_count, format_names
from kafkaproto.kraft.controller_rules.release_changes import STATIC_VOTER_EDITS
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE
from kafkaupgrade.checks.bootstrap_lists import format_correction, list_stranded_nodes
from kafkaupgrade.checks.findings import Finding, OutageKind, Severity
from kafkaupgrade.checks.rules.partitions import partitions_are_available, topics_are_visible
from kafkaupgrade.checks.rules.quorum import SMALLEST_REDUNDANT_QUORUM, is_voting, majority_is_caught_up
from kafkaupgrade.checks.rules.voter_lists import has_majority, list_missing_voters, successors_are_listed
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import has_controller_role
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import capitalize, format_all_nodes

_STOP_RULES = (majority_is_caught_up, successors_are_listed, partitions_are_available, topics_are_visible)
_STILL_COUNTS = "A stopped static voter still counts, so the quorum then has no leader during the next voter's restart."

_ONE_AT_A_TIME = "To avoid that, remove one voter at a time, and keep the others' controller roles in their files."
_NEEDS_LATER_RELEASE = (
    f"A node before Kafka {STATIC_VOTER_EDITS} does not start with a shorter {STATIC_VOTERS}, so it needs a later "
    "--release-version."
)


class _LaterCost(NamedTuple):
    """What the restarts of the remaining voters cost, and how to avoid that."""

    sentences: Sequence[str]
    has_order: bool = False
    """Whether the sentences end with steps after which the stop has no such cost."""


_NO_COST = _LaterCost(())


def advise_on_departure(situation: Situation, node_ids: Collection[int], action: str) -> str:
    """Return sentences on the cost of stopping these nodes and removing their voters, without the last period.

    ``action`` is the clause that tells the operator to stop them. It is left out if that would lose the majority,
    since no voter can be removed without a leader.
    """
    stop = Situation(situation.facts, Goal(), stopped_ids=frozenset(node_ids))
    findings = [finding for rule in _STOP_RULES for finding in rule.apply(stop).findings]
    costs = _list_stop_costs(stop, findings)
    if any(finding.outage is not None and finding.outage.kind is OutageKind.QUORUM for finding in findings):
        nodes = format_all_nodes(sorted(node_ids))
        return " ".join([*costs, f"Keep {nodes} running until the quorum has enough other voters that are caught up"])

    if stop.stopped_ids <= situation.goal.gone and any(finding.outage is not None for finding in findings):
        # A stopped broker's only copy of a partition can no longer be moved.
        costs.append("To avoid that, first reassign those replicas.")

    if stop.stopped_ids <= situation.goal.gone:
        costs += _describe_broker_shortage(situation)

    retiring_ids = {member.node_id for member in situation.voting_members if _drops_controller_role(member.config)}
    leaving_ids = situation.voter_ids & {*node_ids, *situation.goal.gone, *retiring_ids}
    later = _NO_COST
    if not leaving_ids.isdisjoint(node_ids):
        costs += _list_unsettled_voters(situation, leaving_ids - retiring_ids.difference(node_ids))
        later = _predict_later_restarts(situation, leaving_ids)
    costs += _describe_stranded_nodes(situation, leaving_ids.union(node_ids))
    sentences = costs
    if not costs and not later.sentences:
        is_leader = situation.facts.quorum.leader_id in node_ids
        sentences = ["The stop itself costs only an election." if is_leader else "The stop itself causes no outage."]
    if later.has_order:
        ending = f"Then {action}"
    elif costs or later.sentences:
        ending = f"If you accept that cost, {action}"
    else:
        ending = f"To go on, {action}"
    return " ".join([*sentences, *later.sentences, ending])


def _drops_controller_role(config: StaticConfig) -> bool:
    return has_controller_role(config.next) is False


def _describe_broker_shortage(situation: Situation) -> list[str]:
    """Say so if the replicas of the brokers that are gone will have no other place."""
    partitions = situation.facts.partitions
    if isinstance(partitions, Unknown):
        return []
    # --gone spares the broker of a node that gives up only its controller role.
    configs = {node_id: situation.facts.get_static_config(node_id) for node_id in situation.goal.gone}
    spared_ids = {
        node_id for node_id in situation.voter_ids & configs.keys() if _drops_controller_role(configs[node_id])
    }
    leaving_ids = configs.keys() - spared_ids
    remaining_count = len(situation.facts.brokers.keys() - leaving_ids)
    leaving_layouts = partitions.find_layouts_on(leaving_ids)
    topics = partitions.list_topics(layout for layout in leaving_layouts if layout.size > remaining_count)
    if not topics:
        return []
    brokers = format_count(remaining_count, "broker")
    return [
        f"With {brokers} left, partitions of {format_names('topic', topics)} lose a replica, so first add a broker."
    ]


def _describe_stranded_nodes(situation: Situation, leaving_ids: frozenset[int]) -> list[str]:
    """Name the nodes whose lists of controllers must be corrected before these controllers leave."""
    if leaving_ids.isdisjoint(situation.facts.controllers):
        return []
    stranded_ids = list_stranded_nodes(situation, leaving_ids)
    if not stranded_ids:
        return []
    nodes = format_names("node", stranded_ids)
    return [
        f"{capitalize(nodes)} could then not find the next leader, and a broker that cannot is fenced.",
        f"To avoid that, first set {format_correction(situation, leaving_ids)} and restart each {AFTER_STOP_GATE}.",
    ]


def _list_unsettled_voters(situation: Situation, leaving_ids: frozenset[int]) -> list[str]:
    """Name what must be repaired first, since the prediction assumes that all other voters run with equal lists."""
    remaining = [member for member in situation.voting_members if member.node_id not in leaving_ids]
    sentences = []
    if absent_ids := [member.node_id for member in remaining if is_voting(member.controller) is False]:
        voters = format_names("voter", absent_ids)
        sentences.append(
            f"Without the vote of {voters}, a later restart may cost the leader. "
            "First let each catch up, or add it to --gone."
        )
    if any(list_missing_voters(situation, member) - leaving_ids for member in remaining):
        sentences.append(
            f"{STATIC_VOTERS} also differs in another voter, so a later restart may cost the leader. "
            "First make the lists equal, by a plan without --gone."
        )
    return sentences


def _list_stop_costs(stop: Situation, findings: Sequence[Finding]) -> list[str]:
    """Return a sentence on each harm that the stop does at once, or may do."""
    costs = [finding.text for finding in findings if finding.outage is not None or finding.is_violation]
    unknowns = [finding.unknown for finding in findings if finding.severity is Severity.NOT_CHECKED]
    if unknowns and unknowns[0] is not None:
        costs.append(f"The stop may cause an outage that could not be checked: {unknowns[0].reason}.")
    elif stop.is_copy:
        costs.append("The stop may cause an outage that only ok-to-stop can see.")
    return costs


def _predict_later_restarts(situation: Situation, leaving_ids: frozenset[int]) -> _LaterCost:
    quorum = situation.facts.quorum
    if isinstance(quorum.voters, Unknown) or isinstance(quorum.is_dynamic, Unknown):
        return _LaterCost(["The voters are not fully known, so the quorum may have no leader during later restarts."])

    remaining = [member for member in situation.voting_members if member.node_id not in leaving_ids]
    staying = [member for member in situation.members.values() if member.node_id not in leaving_ids]
    old_members = [] if quorum.is_dynamic else [member for member in staying if member.predates(STATIC_VOTER_EDITS)]
    # Brokers have the list too, but their restarts need no order.
    cautions = [_NEEDS_LATER_RELEASE] if old_members else []
    sentences = []
    if len(remaining) < SMALLEST_REDUNDANT_QUORUM:
        voters = format_count(len(remaining), "voter")
        sentences.append(f"With {voters} left, the quorum has no leader during each later restart of a voter.")
    elif not quorum.is_dynamic and _first_restart_loses_majority(situation, remaining, leaving_ids):
        if not any(member.is_voter for member in old_members):
            order = _find_safe_order(situation, remaining, leaving_ids)
            return order._replace(sentences=[*cautions, *order.sentences])
        sentences.append(_STILL_COUNTS)
    return _LaterCost([*sentences, *cautions])


def _first_restart_loses_majority(
    situation: Situation, remaining: Sequence[Member], leaving_ids: frozenset[int]
) -> bool:
    """Return whether no voter could win an election, whichever of them is the first to drop the leaving ids."""
    remaining_ids = [member.node_id for member in remaining]
    pending_ids = [node_id for node_id in remaining_ids if situation.list_configured_voters(node_id) & leaving_ids]
    for restarted_id in pending_ids:
        if any(has_majority(situation, node_id, {restarted_id, *leaving_ids}) for node_id in remaining_ids):
            return False
    return bool(pending_ids)


def _find_safe_order(situation: Situation, remaining: Sequence[Member], leaving_ids: frozenset[int]) -> _LaterCost:
    """Say how the followers drop the leaving voters while one of those still supplies the majority.

    That is safe for only one running voter: any majority with it and any majority without it have a voter in common.
    """
    controllers = situation.facts.controllers
    running_ids = [node_id for node_id in leaving_ids if is_voting(controllers.get(node_id)) is not False]
    leader_id = situation.facts.quorum.leader_id
    if len(running_ids) > 1:
        return _LaterCost([_STILL_COUNTS, _ONE_AT_A_TIME])
    if leader_id is None:
        return _LaterCost([_STILL_COUNTS, "A plan of the running cluster gives an order that avoids this."])
    if leader_id in leaving_ids:
        # A node sends its registration and its heartbeats only to an address in its own list.
        handover = f"first restart node {leader_id} with its controller role {AFTER_STOP_GATE}"
        return _LaterCost([_STILL_COUNTS, f"To avoid that, {handover}, and plan again under the next leader."])

    followers = format_all_nodes([member.node_id for member in remaining if member.node_id != leader_id])
    dropped = format_names("id", sorted(leaving_ids))
    order = f"first restart {followers} without {dropped} in {STATIC_VOTERS}, one at a time and each after ok-to-stop"
    if not running_ids:
        order = f"let the leaving voter run with its controller role until it has caught up, and {order}"
    sentences = [_STILL_COUNTS, f"To avoid that, {order}.", f"Node {leader_id} must lead throughout."]
    return _LaterCost(sentences, has_order=True)

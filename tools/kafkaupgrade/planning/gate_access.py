"""Finds what the access that made a plan does not show, even of a healthy cluster.

A node that does not respond may be out of reach or broken. It is taken to be out of reach only if the leader sees it
fetch, and if its peers do not respond either. A node that is never asked is out of reach too.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.
"""

from __future__ import annotations

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.common.wording import format_names
from kafkaupgrade.checks.availability import find_default_min_isr
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


def list_unseen_nodes(situation: Situation) -> list[int]:
    """Return the ids of the nodes that are out of reach."""
    node_ids = _list_unprobed_voters(situation)
    for peers in _group_peers(situation):
        fetching = [member for member in peers if _is_fetching(member)]
        # A port-forward may lead to the active controller alone. No broker has such a special place.
        leader_id = situation.facts.quorum.leader_id
        witnesses = [member for member in fetching if member.node_id != leader_id or member.broker is not None]
        if fetching and all(map(_has_unknown_state, witnesses or fetching)):
            # A peer that is down now will be out of reach too.
            node_ids.update(member.node_id for member in peers)
    return sorted(node_ids)


def _list_unprobed_voters(situation: Situation) -> set[int]:
    """Return the controllers that only another voter's list names. Without the log, only the leader's are asked."""
    facts = situation.facts
    if not isinstance(facts.log, Unknown) or facts.quorum.has_leader is not True:
        return set()
    controller_ids = {member.node_id for member in situation.voting_members if member.broker is None}
    return controller_ids.difference(situation.voters)


def _group_peers(situation: Situation) -> list[list[Member]]:
    """Group the members that are reached in the same way."""
    groups: dict[tuple[bool, bool], list[Member]] = {}
    for member in situation.members.values():
        if member.broker is not None and member.broker.is_inferred:
            # No gate passes with this access, and one that is given other options must not excuse the brokers.
            continue
        # No address is known for a node that neither votes nor has a readable registration.
        is_anonymous = member.broker is None and not member.is_voter and isinstance(member.release, Unknown)
        groups.setdefault((member.broker is None, is_anonymous), []).append(member)
    return list(groups.values())


def _is_fetching(member: Member) -> bool:
    if member.broker is not None:
        return member.broker.is_fetching and not member.has_down_role
    return member.runs_as_controller


def _has_unknown_state(member: Member) -> bool:
    return any(isinstance(fact, Unknown) for fact in (member.release, *member.states))


def are_directories_denied(situation: Situation) -> bool:
    """Return whether a broker denies the permission to describe its log directories."""
    return any(broker.failed_directories == DIRECTORIES_DENIED for broker in situation.facts.brokers.values())


def has_hidden_topics(situation: Situation) -> bool:
    """Return whether ACLs hide some topics from the brokers' responses."""
    hidden = [broker.hidden_topics for broker in situation.facts.brokers.values()]
    return any(not isinstance(topics, Unknown) and topics for topics in hidden)


def describe_missing_access(situation: Situation, *, stops_brokers: bool) -> str | None:
    """Return a sentence on what the gates need and the plan could not read, or ``None`` if there is nothing."""
    if situation.is_copy:
        # Files say nothing about the access that the gates will have.
        return None
    facts = situation.facts
    lists_brokers = any(not broker.is_inferred for broker in facts.brokers.values())
    if isinstance(facts.partitions, Unknown) and not lists_brokers:
        return "The gates cannot pass without the partitions. Plan again with --bootstrap-server, or CLUSTER_ACTION."

    needs = [gap.subject for gap in facts.gaps if gap.affects_stop_safety]
    if isinstance(facts.partitions, Unknown):
        needs.append("the partitions")
    elif stops_brokers:
        needs += _list_needs_of_broker_stops(situation)

    unseen_ids = set(list_unseen_nodes(situation))
    if stops_brokers:
        # A stop never relies on a broker that was not seen.
        unseen_ids -= {node_id for node_id, broker in facts.brokers.items() if isinstance(broker.running, Unknown)}
    needed_ids = [
        node_id
        for node_id, member in situation.members.items()
        if node_id not in unseen_ids and not member.has_down_role and _lacks_health_fact(member)
    ]
    if needed_ids:
        needs.append(f"the state of {format_names('node', needed_ids)} (check their listeners, or pass --connect-to)")

    if not needs:
        return None
    return f"The gates may fail for lack of access. Plan again once you can read {'; '.join(needs)}."


def _lacks_health_fact(member: Member) -> bool:
    directories = () if member.broker is None else member.broker.failed_directories
    return _has_unknown_state(member) or (isinstance(directories, Unknown) and directories != DIRECTORIES_DENIED)


def _list_needs_of_broker_stops(situation: Situation) -> list[str]:
    facts = situation.facts
    needs = []
    if has_hidden_topics(situation):
        needs.append("the hidden topics (DESCRIBE on them)")
    if are_directories_denied(situation) and isinstance(facts.log, Unknown):
        needs.append("the log directories (DESCRIBE on the cluster)")

    min_isrs = {layout.min_isr for layout in situation.partitions.layouts}
    if None in min_isrs:
        # A broker that is down shows its value once it runs.
        running_ids = [member.node_id for member in situation.broker_members if _is_fetching(member)]
        min_isrs.update(find_default_min_isr(facts, node_id) for node_id in running_ids)
    if any(isinstance(min_isr, Unknown) for min_isr in min_isrs):
        needs.append(f"{MIN_INSYNC_REPLICAS} (DESCRIBE_CONFIGS on the topics and the cluster)")
    return needs

"""Finds what the access that made a plan does not show, even of a healthy cluster.

A node that does not respond may be out of reach or broken. It is taken to be out of reach only if the leader sees it
fetch, and if its peers do not respond either.

``mockcontroller.upgrade`` defines the terms *situation*, *member* and *gate*.
"""

from __future__ import annotations

from mockcontroller.upgrade.facts import DIRECTORIES_DENIED
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names


def list_unseen_nodes(situation: Situation) -> list[int]:
    """Return the ids of the nodes that are out of reach."""
    node_ids: list[int] = []
    for peers in _group_peers(situation):
        fetching = [member for member in peers if _is_fetching(member)]
        # A port-forward may lead to the leader alone.
        followers = [member for member in fetching if member.node_id != situation.facts.quorum.leader_id]
        if fetching and all(map(_may_be_out_of_reach, followers or fetching)):
            # A peer that is down now will be out of reach too.
            node_ids += [member.node_id for member in peers]
    return sorted(node_ids)


def _group_peers(situation: Situation) -> list[list[Member]]:
    """Group the members that are reached in the same way."""
    lacks_log = isinstance(situation.facts.log, Unknown)
    groups: dict[tuple[bool, bool], list[Member]] = {}
    for member in situation.members.values():
        # Without the log, no address is known for a node that only fetches.
        is_anonymous = lacks_log and member.broker is None and not member.is_voter
        groups.setdefault((member.broker is None, is_anonymous), []).append(member)
    return list(groups.values())


def _is_fetching(member: Member) -> bool:
    if member.broker is not None:
        return member.broker.is_fetching and not member.has_down_role
    return member.runs_as_controller


def _may_be_out_of_reach(member: Member) -> bool:
    if member.broker is not None and member.broker.failed_directories == DIRECTORIES_DENIED:
        return True
    return any(isinstance(fact, Unknown) for fact in (member.release, *member.states))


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
    needs = [gap.subject for gap in facts.gaps if gap.affects_stop_safety]
    if isinstance(facts.partitions, Unknown):
        needs.append("the partitions, which --bootstrap-server can read from the brokers")
    if stops_brokers and has_hidden_topics(situation):
        needs.append("the hidden topics")

    unseen_ids = list_unseen_nodes(situation)
    needed_ids = []
    for member in situation.members.values():
        states: list[object] = [*member.states]
        is_accepted = member.node_id in unseen_ids
        if member.broker is not None:
            if not is_accepted:
                states.append(member.broker.failed_directories)
            # A stop never relies on a broker that was not seen.
            is_accepted = is_accepted and not stops_brokers
        if not is_accepted and not member.has_down_role and any(isinstance(state, Unknown) for state in states):
            needed_ids.append(member.node_id)
    if needed_ids:
        needs.append(f"the state of {format_names('node', needed_ids)}")

    if not needs:
        return None
    return f"The gates may fail for lack of access, so first make this readable and plan again: {'; '.join(needs)}."

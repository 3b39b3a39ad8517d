"""Rules about the voters: whether a leader exists, and whether a majority is available to elect the next leader.

``kafkaupgrade`` defines the terms *situation* and *member*. A member runs with ``config.current``, and starts
with ``config.next`` after a restart.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.metadata.quorum import Voter, count_majority
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaupgrade.checks.findings import (
    Finding,
    Outage,
    OutageKind,
    Severity,
    report_unknown,
    report_unknown_setting,
    rule,
)
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.roles import Controller
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import capitalize, format_stop

SMALLEST_REDUNDANT_QUORUM = 3
"""The lowest number of voters that keeps a majority while one voter restarts."""


class _Election(NamedTuple):
    """A possible leader, and the voter set by which that leader counts its majority."""

    candidate_id: int | None
    """The id of the candidate, or ``None`` if the election is not about a particular candidate."""
    voter_ids: frozenset[int]


def are_indispensable(situation: Situation, node_ids: Collection[int]) -> bool:
    """Return whether ``--gone`` is rejected for these nodes, because the other voters could not elect a leader.

    This applies only to a copy of a metadata directory, which cannot show whether the quorum has a leader.
    """
    if not situation.is_copy or situation.voter_ids.isdisjoint(node_ids):
        return False
    gone_ids = frozenset((*situation.goal.gone, *node_ids))
    # The ids that only a gone voter's controller.quorum.voters lists no longer count.
    voter_ids = Situation(situation.facts, replace(situation.goal, gone=gone_ids)).voter_ids
    return len(voter_ids - gone_ids) < count_majority(voter_ids)


def may_be_declared_gone(situation: Situation, member: Member) -> bool:
    """Return whether ``--gone`` would be accepted for a node that shows no sign of life."""
    is_alive = member.runs_as_controller or member.is_paused
    return not is_alive and not are_indispensable(situation, [member.node_id])


def is_voting(controller: Controller | None) -> bool | Unknown:
    """Return whether a voter's process is running with that voter's directory, and has caught up."""
    if controller is None or controller.new_directory_id is not None:
        return False
    if controller.running is False or controller.caught_up is False:
        return False
    if isinstance(controller.running, Unknown):
        return controller.running
    return controller.caught_up


def list_displaced_voters(situation: Situation) -> list[Voter]:
    """Return the voters whose node is running with another directory than the voter set has."""
    voters = []
    for member in situation.voting_members:
        if member.controller is not None and member.controller.new_directory_id is not None:
            voters.append(situation.voters[member.node_id])
    return voters


@rule(source="KIP-595")
def quorum_has_leader(situation: Situation) -> Iterator[Finding]:
    """Without a leader, no metadata changes: no partition gets a new leader, and no broker registers."""
    has_leader = situation.facts.quorum.has_leader
    if isinstance(has_leader, Unknown):
        yield report_unknown("whether the quorum has a leader", has_leader, hazard_depends=False)
        # ``inherent`` means that the source is a copy of files, so no attempt to reach a leader has failed.
        if not has_leader.inherent and _list_responding_voters(situation):
            yield Finding(Severity.WARNING, f"No leader was reached. {_describe_responses(situation)}")
    elif not has_leader:
        yield Finding(
            Severity.BLOCKER,
            f"The quorum has no leader. {_describe_responses(situation)}",
            _advise_without_leader(situation),
            outage=Outage(node_id=None, kind=OutageKind.QUORUM, unavoidable=False),
            needs_operator=True,
        )


def _list_responding_voters(situation: Situation) -> list[int]:
    controllers = situation.facts.controllers
    known_voter_ids = sorted(situation.voter_ids & controllers.keys())
    return [node_id for node_id in known_voter_ids if controllers[node_id].running is True]


def _describe_responses(situation: Situation) -> str:
    """Describe which voters responded, and what that means for the majority."""
    if not situation.voter_ids:
        return "The voters are unknown, so a majority may be lost."

    responding_ids = _list_responding_voters(situation)
    silent_ids = sorted(situation.voter_ids.difference(responding_ids))
    knows_voters = not isinstance(situation.facts.quorum.voters, Unknown)
    noun = "voter" if knows_voters else "controller"
    sentences = []
    if responding_ids:
        sentences.append(f"Responding: {format_names(noun, responding_ids)}.")
    if silent_ids:
        sentences.append(f"Not responding: {format_names(noun, silent_ids)}.")

    majority = count_majority(situation.voter_ids)
    ratio = f"{majority} of {len(situation.voter_ids)}"
    if len(responding_ids) >= majority:
        conclusion = f"a majority ({ratio}) responds"
    elif situation.facts.quorum.has_leader is False:
        conclusion = f"the majority ({ratio}) is lost"
    else:
        conclusion = f"the majority ({ratio}) is lost, unless they are only unreachable from here"
    if not knows_voters:
        conclusion = f"if these are the voters, {conclusion}"
    sentences.append(f"{capitalize(conclusion)}.")
    return " ".join(sentences)


def _advise_without_leader(situation: Situation) -> Advice:
    if paused_ids := [member.node_id for member in situation.voting_members if member.is_paused]:
        return Advice.of(f"resume {format_names('voter', paused_ids)}")
    responding_ids = _list_responding_voters(situation)
    if len(responding_ids) < count_majority(situation.voter_ids):
        return Advice.of("start the voters that are down, with their data; do not format them")

    comparison = "compare their addresses and ids: check again with --from DIR --server-properties FILE..."
    silent_ids = sorted(situation.voter_ids.difference(responding_ids, situation.goal.gone))
    if not silent_ids:
        return Advice.of(comparison)
    start = f"start {format_names('node', silent_ids)} with the existing data; do not format it"
    if situation.facts.quorum.is_dynamic is not False:
        start += ". A controller on a new disk responds, but cannot vote"
    return Advice.of(f"{start}. If the voters still elect no leader, {comparison}")


@rule(source="KIP-595, KIP-853")
def majority_is_caught_up(situation: Situation) -> Iterator[Finding]:
    """A leader is elected, and commits, only with a majority of the voters. One that lags cannot help soon."""
    if situation.facts.quorum.has_leader is False:
        # quorum_has_leader reports this case.
        return

    shortfalls = []
    doubts_per_election = []
    for candidate_id, voter_ids in _list_elections(situation):
        staying_ids = sorted(voter_ids - situation.stopped_ids)
        votes = {node_id: _will_vote(situation, node_id, candidate_id) for node_id in staying_ids}
        missing_ids = [node_id for node_id, vote in votes.items() if vote is False]
        unknown_votes = {node_id: vote for node_id, vote in votes.items() if isinstance(vote, Unknown)}

        majority = count_majority(voter_ids)
        possible_count = len(votes) - len(missing_ids)
        certain_count = possible_count - len(unknown_votes)
        # Voters reject a candidate whose log is behind their own, however few votes that candidate needs.
        if candidate_id in missing_ids or possible_count < majority:
            shortfalls.append(_report_shortfall(situation, voter_ids, missing_ids))
        elif candidate_id in unknown_votes or certain_count < majority:
            doubts_per_election.append(unknown_votes)
        else:
            # One voter that can win an election by its own count is enough.
            return

    if doubts_per_election:
        for node_id, unknown in doubts_per_election[0].items():
            yield report_unknown("the state", unknown, node_id, hazard_depends=False)
    else:
        # No candidate can win. Prefer to report a shortfall that the operator can avoid.
        avoidable_shortfalls = [finding for finding in shortfalls if finding.is_violation]
        yield avoidable_shortfalls[0] if avoidable_shortfalls else shortfalls[0]


def _will_vote(situation: Situation, node_id: int, candidate_id: int | None) -> bool | Unknown:
    """Return whether the node's vote would count for the candidate."""
    controller = situation.facts.controllers.get(node_id)
    # A node that the operator has declared gone does not vote, even if its state is unknown.
    if controller is not None and situation.is_gone(controller):
        return False

    can_vote = is_voting(controller)
    if can_vote is not True:
        return can_vote
    # An election without a particular candidate is held among the present leader's voters.
    if candidate_id is None or node_id in situation.voters:
        return True

    # The present leader does not count this node as a voter, so both the candidate and the node itself must do so.
    is_listed_by_candidate = _runs_with_voter(situation, owner_id=candidate_id, voter_id=node_id)
    if is_listed_by_candidate and _runs_with_voter(situation, owner_id=node_id, voter_id=node_id):
        return True
    return Unknown(f"it is in a {STATIC_VOTERS}, but the leader does not count it as a voter")


def _runs_with_voter(situation: Situation, *, owner_id: int, voter_id: int) -> bool:
    """Return whether the node ``owner_id`` is known to run with this voter in its list.

    Only the node's own description shows that. Its file may list voters that it does not run with yet.
    """
    config = situation.facts.get_static_config(owner_id)
    voter_list = read_voter_list(config.current)
    return not config.is_from_file and not isinstance(voter_list, Unknown) and voter_id in voter_list


def _list_elections(situation: Situation) -> list[_Election]:
    """Return the elections that could produce the next leader. There is always at least one."""
    leader_voter_ids = frozenset(situation.voters)
    shared_election = _Election(candidate_id=None, voter_ids=leader_voter_ids)
    if situation.is_dynamic:
        # All voters of a dynamic quorum count by the same voter set.
        return [shared_election]

    staying_members = [member for member in situation.voting_members if member.node_id not in situation.stopped_ids]
    candidates = [member for member in staying_members if not member.is_down]
    # Candidates that lag come last, so that a report explains the count of a candidate that could win.
    candidates.sort(key=lambda member: is_voting(member.controller) is False)

    elections = []
    for member in candidates:
        voter_ids = situation.list_configured_voters(member.node_id) or leader_voter_ids
        elections.append(_Election(member.node_id, voter_ids))
    return elections or [shared_election]


def _report_shortfall(situation: Situation, voter_ids: frozenset[int], missing_ids: list[int]) -> Finding:
    """Report an election that cannot be won. ``missing_ids`` are the voters that would not vote."""
    stopped_id = situation.stopped_id
    majority = count_majority(voter_ids)
    remaining_count = len(voter_ids - situation.stopped_ids)
    stops_too_many = remaining_count < majority
    is_unavoidable = stops_too_many and len(voter_ids) - 1 < majority
    outage = Outage(stopped_id, OutageKind.QUORUM, is_unavoidable)
    if is_unavoidable:
        return _report_small_quorum(situation, voter_ids, outage)

    if stopped_id is None:
        consequence = "The quorum lacks a caught-up majority"
    else:
        consequence = f"The quorum loses its majority, and so its leader, {format_stop(situation.stopped_ids)}"
    if stops_too_many:
        text = f"{consequence}: it needs {majority} of {len(voter_ids)}, and keeps at most {remaining_count}."
        return Finding(Severity.HAZARD, text, Advice.of("stop fewer voters together"), outage=outage, is_lasting=True)
    text = f"{consequence}: it needs {majority} of {len(voter_ids)}, and lacks {format_names('voter', missing_ids)}."

    lacks_gone_voter = not situation.goal.gone.isdisjoint(missing_ids)
    if lacks_gone_voter and not situation.is_dynamic:
        advice = Advice.of(
            "a gone voter of a static quorum counts until the others have restarted without it. To avoid the outage, "
            "start a newly formatted controller with its id and address, or the voter itself, and plan again without "
            "--gone. While it runs, --gone says in which order to remove it, and what that costs"
        )
    else:
        advice = _advise_on_missing_voters(situation, missing_ids)
    return Finding(Severity.HAZARD, text, advice, outage=outage)


def _report_small_quorum(situation: Situation, voter_ids: frozenset[int], outage: Outage) -> Finding:
    """Report a quorum that needs all its voters, and name the observers that could give it a vote to spare."""
    ratio = f"{count_majority(voter_ids)} of {len(voter_ids)}"
    text = f"The quorum has no leader while a voter is stopped: the majority is {ratio}."
    observers = [member for member in situation.members.values() if not member.is_voter]
    observer_ids = [member.node_id for member in observers if is_voting(member.controller) is True]
    if not situation.is_dynamic or len(voter_ids) + len(observer_ids) < SMALLEST_REDUNDANT_QUORUM:
        return Finding(Severity.WARNING, text, outage=outage)

    text += (
        f" {SMALLEST_REDUNDANT_QUORUM} voters would avoid that outage, and add-controller can give a vote to the "
        f"observing {format_names('controller', observer_ids)}."
    )
    advice = Advice.of(
        "run this on the machine of each new voter, and plan again", remedies.add_controller(situation.connection)
    )
    return Finding(Severity.WARNING, text, advice, outage=outage)


def _advise_on_missing_voters(situation: Situation, missing_ids: list[int]) -> Advice:
    """Name the remedy for each voter, since one that already runs gains nothing from a start."""
    ids_by_remedy: dict[str, list[int]] = {}
    for node_id in missing_ids:
        controller = situation.facts.controllers.get(node_id)
        if controller is not None and controller.new_directory_id is not None:
            remedy = "replace the old directory of {voters} in the voter set, as kafka-upgrade plan shows"
        elif controller is not None and controller.running is True:
            remedy = "wait for {voters} to catch up"
        else:
            remedy = "start {voters}, and let each catch up"
        ids_by_remedy.setdefault(remedy, []).append(node_id)
    clauses = [remedy.format(voters=format_names("voter", node_ids)) for remedy, node_ids in ids_by_remedy.items()]
    return Advice.of("; ".join(clauses))


@rule(source="KIP-853")
def voters_have_their_directories(situation: Situation) -> Iterator[Finding]:
    """A voter is an id with a directory id. After a disk is replaced, the node runs but only observes."""
    for voter in list_displaced_voters(situation):
        if voter.voter_id in situation.excused_ids:
            continue
        text = f"Controller {voter.voter_id} runs with another directory than its voter has, so it does not vote."
        advice = Advice.of(
            "remove the old directory from the voters, then add the node again from its own machine",
            remedies.remove_controller(voter, situation.connection),
            remedies.add_controller(situation.connection),
        )
        yield Finding(Severity.WARNING, text, advice, node_ids=(voter.voter_id,))


@rule(source="KIP-919")
def voter_lists_are_known(situation: Situation) -> Iterator[Finding]:
    """A leader rejects feature updates while an id in its own controller.quorum.voters has no registration."""
    # A copy of a metadata directory never has the voter lists, so they are assumed to be in order. In a running
    # cluster, an unread list may be the one that differs.
    is_live_update = not situation.is_copy and bool(situation.goal.updates)
    hazard_depends = is_live_update and situation.level >= CONTROLLER_REGISTRATION_LEVEL

    quorum = situation.facts.quorum
    for member in situation.voting_members:
        is_supplied_by_operator = member.node_id == quorum.leader_id and quorum.declared_voter_ids is not None
        if is_supplied_by_operator:
            continue
        for properties in (member.config.current, member.config.next):
            voter_list = read_voter_list(properties)
            if isinstance(voter_list, Unknown):
                yield report_unknown_setting(STATIC_VOTERS, voter_list, member, hazard_depends=hazard_depends)

"""Rules about the voters: whether a leader exists, and whether a majority is there to elect the next one."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from kafkaproto.constants import STATIC_VOTERS
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from mockcontroller.metadata.quorum import Voter
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.facts import Controller
from mockcontroller.upgrade.findings import (
    Finding,
    Outage,
    OutageKind,
    Severity,
    report_unknown,
    report_unknown_setting,
    rule,
)
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import read_voter_list
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import capitalize, format_names


def count_majority(voter_ids: Collection[int]) -> int:
    """Voters that are down or gone count towards the majority until they are removed."""
    return len(voter_ids) // 2 + 1


def are_indispensable(situation: Situation, node_ids: Collection[int]) -> bool:
    """Whether ``--gone`` is rejected for these nodes of a copy, because the other voters could not elect a leader."""
    if not situation.is_copy or situation.voter_ids.isdisjoint(node_ids):
        return False
    gone = frozenset((*situation.goal.gone, *node_ids))
    # The ids that only a gone voter's controller.quorum.voters lists no longer count.
    voter_ids = Situation(situation.facts, replace(situation.goal, gone=gone)).voter_ids
    return len(voter_ids - gone) < count_majority(voter_ids)


def may_be_declared_gone(situation: Situation, member: Member) -> bool:
    """Whether ``--gone`` would be accepted for a node that shows no sign of life."""
    return not member.runs_as_controller and not are_indispensable(situation, [member.node_id])


def is_voting(controller: Controller | None) -> bool | Unknown:
    """Whether a voter's process runs with that voter's directory, and has caught up."""
    if controller is None or controller.new_directory_id is not None:
        return False
    if controller.running is False or controller.caught_up is False:
        return False
    if isinstance(controller.running, Unknown):
        return controller.running
    return controller.caught_up


def list_displaced_voters(situation: Situation) -> list[Voter]:
    """The voters whose id runs with another directory."""
    controllers = [member.controller for member in situation.voting_members if member.controller is not None]
    return [situation.voters[each.node_id] for each in controllers if each.new_directory_id is not None]


@rule(source="KIP-595")
def quorum_has_leader(situation: Situation) -> Iterator[Finding]:
    """Without a leader, no metadata changes: no partition gets a new leader, and no broker registers."""
    has_leader = situation.facts.quorum.has_leader
    if isinstance(has_leader, Unknown):
        yield report_unknown("whether the quorum has a leader", has_leader, hazard_depends=False)
        if not has_leader.inherent and _list_responding(situation):
            yield Finding(Severity.WARNING, f"No leader was reached. {_describe_responses(situation)}")
    elif not has_leader:
        yield Finding(
            Severity.BLOCKER,
            f"The quorum has no leader. {_describe_responses(situation)}",
            _advise_without_leader(situation),
            outage=Outage(None, OutageKind.QUORUM, unavoidable=False),
            needs_operator=True,
        )


def _list_responding(situation: Situation) -> list[int]:
    controllers = situation.facts.controllers
    return [
        node_id for node_id in sorted(situation.voter_ids & controllers.keys()) if controllers[node_id].running is True
    ]


def _describe_responses(situation: Situation) -> str:
    responding = _list_responding(situation)
    silent = sorted(situation.voter_ids.difference(responding))
    knows_voters = not isinstance(situation.facts.quorum.voters, Unknown)
    noun = "voter" if knows_voters else "controller"
    sentences = []
    if responding:
        sentences.append(f"Responding: {format_names(noun, responding)}.")
    if silent:
        sentences.append(f"Not responding: {format_names(noun, silent)}.")
    if not situation.voter_ids:
        return "The voters are unknown, so a majority may be lost."
    majority = f"{count_majority(situation.voter_ids)} of {len(situation.voter_ids)}"
    if len(responding) >= count_majority(situation.voter_ids):
        conclusion = f"a majority ({majority}) responds"
    elif situation.facts.quorum.has_leader is False:
        conclusion = f"the majority ({majority}) is lost"
    else:
        conclusion = f"the majority ({majority}) is lost, unless they are only unreachable from here"
    if not knows_voters:
        conclusion = f"if these are the voters, {conclusion}"
    return " ".join([*sentences, f"{capitalize(conclusion)}."])


def _advise_without_leader(situation: Situation) -> Advice:
    if len(_list_responding(situation)) < count_majority(situation.voter_ids):
        return Advice.of("start the voters that are down, with their data; do not format them")
    return Advice.of("compare their addresses and ids: check again with --from DIR --server-properties FILE...")


@rule(source="KIP-595, KIP-853")
def majority_is_caught_up(situation: Situation) -> Iterator[Finding]:
    """A leader is elected, and commits, only with a majority of the voters. One that lags cannot help soon."""
    if situation.facts.quorum.has_leader is False:
        return
    shortfalls = []
    doubts = []
    # One voter that can win an election by its own count is enough.
    for candidate_id, voter_ids in _list_elections(situation):
        staying_ids = sorted(voter_ids - {situation.stopped_id})
        states = {node_id: _will_vote(situation, node_id, candidate_id) for node_id in staying_ids}
        missing = [node_id for node_id, state in states.items() if state is False]
        doubtful = {node_id: state for node_id, state in states.items() if isinstance(state, Unknown)}
        possible = len(states) - len(missing)
        # Voters reject a candidate whose log is behind their own, however few of them it needs.
        may_win = candidate_id not in missing and possible >= count_majority(voter_ids)
        if may_win and candidate_id not in doubtful and possible - len(doubtful) >= count_majority(voter_ids):
            return
        if may_win:
            doubts.append(doubtful)
        else:
            shortfalls.append(_report_shortfall(situation, voter_ids, missing))
    if doubts:
        for node_id, unknown in doubts[0].items():
            yield report_unknown("the state", unknown, node_id, hazard_depends=False)
    else:
        yield max(shortfalls, key=lambda finding: finding.is_violation)


def _will_vote(situation: Situation, node_id: int, candidate_id: int | None) -> bool | Unknown:
    controller = situation.facts.controllers.get(node_id)
    # The operator's word settles a state that the facts leave open.
    if controller is not None and situation.is_gone(controller):
        return False
    state = is_voting(controller)
    if state is not True or candidate_id is None or node_id in situation.voters:
        return state
    if _runs_with_voter(situation, candidate_id, node_id) and _runs_with_voter(situation, node_id, node_id):
        return True
    return Unknown(f"it is in a {STATIC_VOTERS}, but the leader does not count it as a voter")


def _runs_with_voter(situation: Situation, owner_id: int, voter_id: int) -> bool:
    """Only the node's own description shows that. Its file may list voters that it does not run with yet."""
    config = situation.facts.get_static_config(owner_id)
    listed = read_voter_list(config.current)
    return not config.is_from_file and not isinstance(listed, Unknown) and voter_id in listed


def _list_elections(situation: Situation) -> list[tuple[int | None, frozenset[int]]]:
    """Each possible leader with the voter set that it counts by. ``None`` stands for any, if they share the set."""
    leaders_set = frozenset(situation.voters)
    if situation.is_dynamic:
        return [(None, leaders_set)]
    others = [member for member in situation.voting_members if member.node_id != situation.stopped_id]
    candidates = [member for member in others if not member.is_down]
    # Candidates that lag come last, so that a report explains the count of one that could win.
    candidates.sort(key=lambda member: is_voting(member.controller) is False)
    elections: list[tuple[int | None, frozenset[int]]] = [
        (member.node_id, situation.list_configured_voters(member.node_id) or leaders_set) for member in candidates
    ]
    return elections or [(None, leaders_set)]


def _report_shortfall(situation: Situation, voter_ids: frozenset[int], missing: list[int]) -> Finding:
    stopped_id = situation.stopped_id
    majority = count_majority(voter_ids)
    unavoidable = len(voter_ids - {stopped_id}) < majority
    outage = Outage(stopped_id, OutageKind.QUORUM, unavoidable)
    if unavoidable:
        text = f"The quorum has no leader while a voter is stopped: the majority is {majority} of {len(voter_ids)}."
        return Finding(Severity.WARNING, text, outage=outage)
    consequence = "The quorum lacks a caught-up majority"
    if stopped_id is not None:
        consequence = f"The quorum loses its majority, and so its leader, while node {stopped_id} is stopped"
    text = f"{consequence}: it needs {majority} of {len(voter_ids)}, and lacks {format_names('voter', missing)}."
    advice = Advice.of("start those voters, and wait until they have caught up")
    if not situation.goal.gone.isdisjoint(missing) and not situation.is_dynamic:
        advice = Advice.of(
            "a gone voter of a static quorum counts until the others have restarted without it. To avoid the outage, "
            "start a newly formatted controller with its id and address, and plan again without --gone"
        )
    return Finding(Severity.HAZARD, text, advice, outage=outage)


@rule(source="KIP-853")
def voters_have_their_directories(situation: Situation) -> Iterator[Finding]:
    """A voter is an id with a directory id. After a disk is replaced, the node runs but only observes."""
    for voter in list_displaced_voters(situation):
        at = situation.connection
        advice = Advice.of(
            "remove the old directory from the voters, then add the node again from its own machine",
            remedies.remove_controller(voter, at),
            remedies.add_controller(at),
        )
        text = f"Controller {voter.voter_id} runs with another directory than its voter has, so it does not vote."
        yield Finding(Severity.WARNING, text, advice, node_ids=(voter.voter_id,))


@rule(source="DescribeQuorum (KIP-836)")
def nodes_are_running(situation: Situation) -> Iterator[Finding]:
    """Each node that is down or lags leaves less room for a restart or a failure."""
    if situation.facts.quorum.has_leader is False:
        return
    impaired = [member for member in situation.members.values() if member.has_down_role]
    down = tuple(member.node_id for member in impaired if not member.runs_as_controller)
    if down:
        advice = Advice.of("start each")
        if any(may_be_declared_gone(situation, member) for member in impaired):
            advice = Advice.of("start each, or pass --gone ID if it is permanently gone")
        yield Finding(Severity.WARNING, f"Down: {format_names('node', down)}.", advice, node_ids=down)
    without_broker = tuple(member.node_id for member in impaired if member.runs_as_controller)
    if without_broker:
        text = f"Running as a controller, but not as a broker: {format_names('node', without_broker)}."
        yield Finding(Severity.WARNING, text, node_ids=without_broker)
    lagging = []
    for member in situation.voting_members:
        controller = member.controller
        if controller is not None and controller.running is True and controller.caught_up is False:
            lagging.append(member.node_id)
    if lagging:
        text = f"Running, but not caught up with the leader: {format_names('voter', lagging)}."
        yield Finding(Severity.WARNING, text, node_ids=tuple(lagging))


@rule(source="KIP-919")
def voter_lists_are_known(situation: Situation) -> Iterator[Finding]:
    """A leader rejects feature updates while an id in its own controller.quorum.voters has no registration."""
    quorum = situation.facts.quorum
    # A copy never has the lists. In a running cluster, the one list that was not read may be the one that differs.
    is_decisive = (
        not situation.is_copy and bool(situation.goal.updates) and situation.level >= CONTROLLER_REGISTRATION_LEVEL
    )
    for member in situation.voting_members:
        if member.node_id == quorum.leader_id and quorum.declared_voter_ids is not None:
            continue
        for listed in map(read_voter_list, (member.config.current, member.config.next)):
            if isinstance(listed, Unknown):
                yield report_unknown_setting(STATIC_VOTERS, listed, member, hazard_depends=is_decisive)


@rule(source="KIP-595")
def static_voter_lists_agree(situation: Situation) -> Iterator[Finding]:
    """In a static quorum, each node counts the majority by its own list."""
    if situation.is_dynamic:
        return
    nodes_by_list: dict[frozenset[int], list[int]] = {}
    for member in situation.voting_members:
        if isinstance(read_voter_list(member.config.current), Unknown):
            continue
        nodes_by_list.setdefault(situation.list_configured_voters(member.node_id), []).append(member.node_id)
    if len(nodes_by_list) < 2:
        return
    descriptions = []
    for voter_ids, node_ids in nodes_by_list.items():
        descriptions.append(f"{format_names('id', sorted(voter_ids))} on {format_names('node', node_ids)}")
    yield Finding(Severity.WARNING, f"{STATIC_VOTERS} differs: {'; '.join(descriptions)}.")

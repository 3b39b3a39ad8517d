"""The rule that each node of a dynamic quorum can find the next leader. ``checks.bootstrap_lists`` judges the lists.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.kraft.diagnosis.leader_search import ACCEPT_BOOTSTRAP_SERVERS, BootstrapList, Reach
from kafkaupgrade.checks.bootstrap_lists import (
    build_search,
    can_change_leader,
    format_correction,
    list_leader,
    read_list,
)
from kafkaupgrade.checks.findings import Finding, Severity, merge_by_node, rule
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_ONLY_FILE = Unknown("the running node did not describe it, and its file may have been edited", inherent=True)


@rule(source="KIP-853; measured on 3.9.2 and 4.4.0")
def nodes_can_find_next_leader(situation: Situation) -> Iterator[Finding]:
    """A node that is not a voter looks for a new leader only at its controller.quorum.bootstrap.servers.

    If none of those controllers runs, a broker is fenced after the next election, although the quorum is healthy.
    """
    if can_change_leader(situation):
        yield from merge_by_node(_ListReview(situation).iter_findings())


class _ListReview:
    """Judges the lists during the stop of a gate, or else during the next change of the leader."""

    def __init__(self, situation: Situation) -> None:
        self._situation = situation
        self._correction = format_correction(situation)
        leader_ids = list_leader(situation)
        if situation.stopped_ids:
            down_ids = [node_id for node_id, role in situation.facts.controllers.items() if role.running is False]
            self._search = build_search(situation, situation.stopped_ids.union(down_ids))
            self._stops_leader = not situation.stopped_ids.isdisjoint(leader_ids)
        else:
            # A plan starts the voters that are down before it stops the leader.
            self._search = build_search(situation, leader_ids)
            self._stops_leader = any(map(self._is_restarted, leader_ids))

    def _is_restarted(self, node_id: int) -> bool:
        situation = self._situation
        member = situation.members.get(node_id)
        return member is not None and (situation.is_outdated(member) or situation.goal.demands_restart(node_id))

    def iter_findings(self) -> Iterator[tuple[int, Finding]]:
        """Yield each finding with the id of its node."""
        for member in self._situation.members.values():
            if not member.is_voter:
                for finding in self._review(member):
                    yield member.node_id, finding

    def _review(self, member: Member) -> Iterator[Finding]:
        situation = self._situation
        running_list = read_list(member.config.current)
        next_list = read_list(member.config.next)
        is_replaced = False
        if not isinstance(next_list, Unknown) and next_list != running_list:
            is_replaced = self._search.judge(member.node_id, next_list) is not Reach.NONE
            if next_finding := self._report(member, next_list, is_next=True):
                yield next_finding

        if member.node_id in situation.stopped_ids or (member.is_down and situation.is_gate):
            return
        if isinstance(running_list, Unknown):
            yield from self._assume(member, running_list)
            return
        finding = self._report(member, running_list, is_next=False)
        if finding is None:
            if member.config.is_from_file and not situation.is_copy:
                yield from self._assume(member, _ONLY_FILE)
        elif is_replaced and self._is_restarted(member.node_id):
            advice = Advice.of("its file replaces that list, and the plan restarts it before the leader")
            yield Finding(Severity.WARNING, finding.text, advice)
        else:
            yield finding

    def _assume(self, member: Member, unknown: Unknown) -> Iterator[Finding]:
        """Yield the assumption that a running node's list is in order, wherever an election may depend on it."""
        if not member.is_down and (self._stops_leader or not self._situation.is_gate):
            yield Finding(Severity.ASSUMPTION, f"the {QUORUM_BOOTSTRAP_SERVERS}", unknown=unknown)

    def _report(self, member: Member, bootstrap_list: BootstrapList, *, is_next: bool) -> Finding | None:
        """Return the finding on a list that a node runs with or starts with, unless that list is in order."""
        reach = self._search.judge(member.node_id, bootstrap_list)
        if reach is Reach.SOME:
            return None
        subject = f"{bootstrap_list.config} in its file" if is_next else bootstrap_list.config
        if reach is Reach.UNCERTAIN:
            addresses = ",".join(map(str, bootstrap_list.addresses))
            text = f"{subject} is {addresses}, which has no known address of a running controller."
            advice = Advice.of(
                "that is in order if an entry leads to the voters, as a load balancer or a Kubernetes service does. "
                f"Otherwise set {self._correction} and restart each such node, before the leader changes"
            )
            return Finding(Severity.WARNING, text, advice)

        listed_ids = self._search.list_controllers(member.node_id, bootstrap_list)
        text = (
            f"{subject} names only {format_names('controller', listed_ids)}, so it does not lead to the next leader. "
            "A broker that cannot find the leader is fenced."
        )
        have_all_left = self._situation.members.keys().isdisjoint(listed_ids)
        if have_all_left:
            text += " Correct the list before you unregister a controller of it, since only a registration shows this."
        if not is_next:
            return self._report_stranding(text, have_all_left=have_all_left)
        advice = Advice.of(f"set {self._correction} before that node restarts")
        if self._is_restarted(member.node_id):
            return Finding(Severity.HAZARD, text, advice)
        return Finding(Severity.WARNING, text, advice, is_choice=have_all_left)

    def _report_stranding(self, text: str, *, have_all_left: bool) -> Finding:
        situation = self._situation
        remedy = f"before the leader changes, set {self._correction} and restart each such node {AFTER_STOP_GATE}"
        if not self._stops_leader:
            # A rollout that has passed the leader must go on, although it has made a listed voter the new leader.
            is_rollout = bool(situation.goal.updates) or situation.goal.restart_all
            return Finding(Severity.WARNING, text, Advice.of(remedy), is_choice=have_all_left or not is_rollout)

        options = f"{ACCEPT_BOOTSTRAP_SERVERS} to ok-to-stop"
        if not situation.is_gate:
            remedy += ". Given the corrected files in --server-properties, the plan restarts those nodes first"
            options += f", or --accept risk={nodes_can_find_next_leader.name} to apply"
        advice = Advice.of(f"{remedy}. If an entry of the list does reach another voter, pass {options}")
        return Finding(Severity.HAZARD, text, advice)

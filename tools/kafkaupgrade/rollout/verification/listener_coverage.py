"""Says what is verified of each listener of a node that has no new defect, and what is not."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.listeners import UNCONFIRMED_ID
from kafkaupgrade.facts.members import Member
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.authentication import explain_silence, note_authentication
from kafkaupgrade.rollout.verification.check import RestartedNode
from kafkaupgrade.rollout.verification.coverage import Limit
from kafkaupgrade.rollout.verification.listener_records import (
    ListenerRecord,
    describe_rejections,
    find_doubtful_port,
    list_changes_of_trust,
)

_NOT_RECORDED = "an earlier release of this tool has not recorded them"


class ListenerCoverage:
    """Adds the results of one restart to the node's coverage."""

    def __init__(self, node: RestartedNode, before: ListenerRecord, judged_names: Collection[str]) -> None:
        self._context = node.context
        self._node_id = node.node_id
        self._coverage = node.coverage
        self._old_stages = before["listeners"]
        self._old_terms = before.get("terms", {})
        self._judged_names = judged_names

    def note_results(self, member: Member, results: Mapping[str, ProbeResult]) -> None:
        """List each listener as verified or as a gap, and warn of each change of trust."""
        for name in self._old_stages:
            if name not in results:
                self._coverage.add_gap(f"the clients of listener {name}", "it is gone", is_lasting=True)
        verified = {}
        for name, result in results.items():
            self._note_changes(result)
            if reason := self._explain_omission(result):
                self._coverage.add_gap(f"listener {name}", reason, is_lasting=name in self._old_stages)
            elif doubt := find_doubtful_port(self._old_terms.get(name), result):
                self._coverage.add_gap(f"listener {name}", doubt, is_lasting=True)
            else:
                verified[name] = result
        if verified:
            self._coverage.add(format_names("listener", verified))
        if unconfirmed_names := [name for name, result in verified.items() if result.has_confirmed_id is False]:
            self._coverage.add_gap(f"the route to {format_names('listener', unconfirmed_names)}", UNCONFIRMED_ID)
        for result in verified.values():
            self._note_certificate(result)
            note_authentication(self._context, member, result, self._coverage)

    def _note_changes(self, result: ProbeResult) -> None:
        name = result.listener.name
        if name in self._judged_names and name not in self._old_terms:
            self._coverage.add_gap("the mechanisms and CAs of its listeners", _NOT_RECORDED, is_lasting=True)
        for change in list_changes_of_trust(self._old_terms.get(name), result):
            self._coverage.add_gap(f"the clients of listener {name}", f"it {change}", is_lasting=True)
            warning = f"Warning: listener {name} {change}. A client that is not prepared for that cannot connect."
            for message in self._context.select_unreported([warning]):
                self._context.emit(EventKind.NOTICE, message, self._node_id)

    def _explain_omission(self, result: ProbeResult) -> str | None:
        """Return why a listener without a new defect is not verified."""
        name = result.listener.name
        if name not in self._old_stages:
            return "it is new"
        if name not in self._judged_names:
            return "a change was accepted"
        if ListenerStage.CONNECTION not in result.passed:
            return "it was out of reach from here before the restart"
        if ListenerStage.OWN_ADDRESS not in result.passed:
            return "another node advertises the same address, as before the restart"
        if ListenerStage.OWN_LISTENER not in result.passed:
            return f"{result.stages[ListenerStage.OWN_LISTENER]}, and no pass was recorded before the restart"
        return None if result.has_responded else explain_silence(result)

    def _note_certificate(self, result: ProbeResult) -> None:
        if ListenerStage.NAMES not in result.stages:
            return
        coverage = self._coverage
        subject = f"the certificate of listener {result.listener.name}"
        coverage.add_gap(f"the chain of {subject}", Limit.CHAINS.reason)
        if ListenerStage.NAMES not in result.passed:
            coverage.add_gap(subject, "it does not match the host, and no match was recorded before the restart")
        if ListenerStage.DATES not in result.passed:
            coverage.add_gap(subject, "its dates are invalid, and no valid ones were recorded before the restart")
        if result.certificate is None:
            return
        if rejections := result.certificate["rejections"]:
            reason = f"{describe_rejections(rejections)}, and nothing better was recorded before the restart"
            coverage.add_gap(subject, reason)
        if "certificate" not in self._old_terms.get(result.listener.name, {}):
            coverage.add_gap(f"the purpose and the intermediate of {subject}", _NOT_RECORDED, is_lasting=True)

"""Verifies that each listener responds as well as before the restart. The gates use only one listener of a node."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.protocol.addresses import Address
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.rollout.approval.acceptances import LISTENER
from mockcontroller.rollout.checks.coverage import Coverage
from mockcontroller.rollout.checks.gates import RoundCheck
from mockcontroller.rollout.checks.retries import retry_check
from mockcontroller.rollout.cluster.endpoints import list_endpoints
from mockcontroller.rollout.cluster.listener_probe import StageResults, probe_listeners
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, StepError
from mockcontroller.rollout.state.records import ListenerStage
from mockcontroller.upgrade.facts.members import Member
from mockcontroller.upgrade.text.wording import format_names

PassedStages = Mapping[str, frozenset[ListenerStage]]
"""The stages that each listener has passed, by its name."""

_GAPS_BY_STAGE = {
    ListenerStage.NAMES: ("the names in the certificate", "they did not match before the restart either"),
    ListenerStage.DATES: ("the dates of the certificate", "they were not valid before the restart either"),
    ListenerStage.API_VERSIONS: ("ApiVersions", "it failed before the restart too, as without a client certificate"),
}


async def record_listeners(context: RunContext, member: Member) -> PassedStages:
    """Try each listener of a node that is about to restart."""
    with context.clock.wait("Trying its listeners.", member.node_id):
        results = await probe_listeners(context.inputs, list_endpoints(member))
    return {name: frozenset(stage for stage in stages if stages[stage] is None) for name, stages in results.items()}


class ListenerCheck:
    """The check of one restart."""

    def __init__(self, context: RunContext, node_id: int, before: PassedStages, coverage: Coverage) -> None:
        self._context = context
        self._node_id = node_id
        self._before = before
        self._coverage = coverage
        self._required = {
            name: stages
            for name, stages in before.items()
            if stages and not context.acceptances.includes(LISTENER, name)
        }
        self._endpoints: Mapping[str, Endpoint] = {}
        self._results: Mapping[str, StageResults] = {}

    async def compare(self, on_round: RoundCheck | None, *, may_lack_listeners: bool) -> None:
        """Raise ``StepError`` unless each stage that passed before does so again. A load balancer may take a while."""
        context = self._context
        node_id = self._node_id
        if may_lack_listeners:
            present = self._list_endpoints()
            self._required = {name: stages for name, stages in self._required.items() if name in present}
        reasons = await retry_check(context, self._try_listeners, "Trying its listeners.", node_id, on_round)
        if reasons:
            names = [name for name in self._required if self._find_defect(name)]
            raise StepError(
                f"Node {node_id} no longer serves {format_names('listener', names)}.",
                reasons,
                node_id=node_id,
                remedy=f"Repair the address, the certificate or the route, and {RESUME}. "
                "If the change is intended, or only this machine cannot reach the listener, add:",
                accept=[f"{LISTENER}={','.join(names)}"],
            )
        self._note_results()

    def _list_endpoints(self) -> dict[str, Endpoint]:
        facts = self._context.last_facts
        member = None if facts is None else self._context.find_member(facts, self._node_id)
        return {} if member is None else list_endpoints(member)

    async def _try_listeners(self) -> list[str]:
        self._endpoints = self._list_endpoints()
        endpoints = {name: endpoint for name, endpoint in self._endpoints.items() if name in self._required}
        self._results = await probe_listeners(self._context.inputs, endpoints)
        return list(filter(None, map(self._find_defect, self._required)))

    def _find_defect(self, name: str) -> str | None:
        if name not in self._results:
            return f"Listener {name} is not advertised."
        endpoint = self._endpoints[name]
        for stage, reason in self._results[name].items():
            if reason is not None and stage in self._required[name]:
                return f"Listener {name} fails at {Address(endpoint.host, endpoint.port)}: {reason}."
        return None

    def _note_results(self) -> None:
        coverage = self._coverage
        if not self._before:
            coverage.add_gap("listeners", "that needs CLUSTER_ACTION or DESCRIBE_CONFIGS, and a node that ran before")
            return
        if self._results:
            coverage.add(format_names("listener", self._results))
        for name in self._endpoints:
            if name in self._results:
                self._note_stages(name)
            elif name not in self._before:
                coverage.add_gap(f"listener {name}", "it is new")
            elif self._before[name]:
                coverage.add_gap(f"listener {name}", "a change was accepted")
            else:
                coverage.add_gap(f"listener {name}", "it was out of reach from here before the restart")

    def _note_stages(self, name: str) -> None:
        results = self._results[name]
        if ListenerStage.NAMES in results:
            self._coverage.add_gap(
                f"the certificate chain of listener {name}", "its clients have their own trust stores"
            )
        for stage, (subject, reason) in _GAPS_BY_STAGE.items():
            if results.get(stage) is not None:
                self._coverage.add_gap(f"{subject} of listener {name}", reason)

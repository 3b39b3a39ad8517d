"""Verifies that each listener responds as well as before the restart. The gates use only one listener of a node."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import TypedDict

from kafkaproto.config import node_listeners
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.rollout.approval.acceptances import LISTENER
from kafkaupgrade.rollout.cluster.endpoints import SASL_PROTOCOLS, list_endpoints, normalize_host
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, StageResults, probe_listeners
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.retries import retry_check
from kafkaupgrade.text.wording import format_names


class ListenerRecord(TypedDict):
    """The stages that each listener has passed, by its name."""

    listeners: dict[str, list[ListenerStage]]


def _select_passed(results: Mapping[str, StageResults]) -> ListenerRecord:
    passed = {name: [stage for stage in stages if stages[stage] is None] for name, stages in results.items()}
    return ListenerRecord(listeners=passed)


async def _try_endpoints(
    context: RunContext, member: Member, members: Iterable[Member], probed_names: Container[str]
) -> dict[str, StageResults]:
    """Probe these listeners of a node, and compare all its endpoints with those of the other nodes."""
    endpoints = list_endpoints(member)
    results = await probe_listeners(
        context.inputs, {name: endpoints[name] for name in endpoints if name in probed_names}
    )
    # The listener of another node would pass every probe.
    others = [other for other in members if other.node_id != member.node_id and not other.has_down_role]
    owner_ids = {_normalize(endpoint): other.node_id for other in others for endpoint in list_endpoints(other).values()}
    for name, endpoint in endpoints.items():
        owner_id = None if _normalize(endpoint).is_wildcard else owner_ids.get(_normalize(endpoint))
        reason = None if owner_id is None else f"node {owner_id} advertises the same address"
        results[name] = {ListenerStage.OWN_ADDRESS: reason, **results.get(name, {})}
    return results


def _normalize(endpoint: Endpoint) -> Address:
    return Address(normalize_host(endpoint.host), endpoint.port)


class ListenerCheck(Check[ListenerRecord]):
    """The check of one restart."""

    name = "listeners"
    record_type = ListenerRecord

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        context = node.context
        self._before = before = {} if self.before is None else self.before["listeners"]
        self._required = {
            name: stages
            for name, stages in before.items()
            if stages and not context.acceptances.includes(LISTENER, name)
        }
        self._endpoints: Mapping[str, Endpoint] = {}
        self._results: Mapping[str, StageResults] = {}

    @classmethod
    async def record(cls, node: StoppingNode) -> ListenerRecord:
        """Try each listener."""
        member = node.member
        with node.context.clock.wait("Trying its listeners.", node.node_id):
            results = await _try_endpoints(node.context, member, node.members.values(), list_endpoints(member))
        return _select_passed(results)

    def record_verified(self, facts: ClusterFacts) -> ListenerRecord | None:
        """Return the results of the last attempt."""
        return _select_passed(self._results) if self._results else None

    async def compare(self, facts: ClusterFacts) -> None:
        """Raise ``StepError`` unless each stage that passed before does so again. A load balancer may take a while."""
        context = self._context
        node_id = self._node_id
        if self.before is None:
            return
        if not self._node.expected_configs.isdisjoint([node_listeners.LISTENERS, node_listeners.ADVERTISED]):
            member = self._get_members().get(node_id)
            present = {} if member is None else list_endpoints(member)
            self._required = {name: stages for name, stages in self._required.items() if name in present}
        reasons = await retry_check(context, self._try_listeners, "Trying its listeners.", node_id, self._node.on_round)
        if reasons:
            names = [name for name in self._required if self._find_defect(name)] or list(self._required)
            raise StepError(
                f"Node {node_id} no longer serves {format_names('listener', names)}.",
                reasons,
                node_id=node_id,
                remedy=f"Repair the address, the certificate or the route, and {RESUME}.",
                condition="If the change is intended, or only this machine cannot reach the listener",
                accept=[f"{LISTENER}={','.join(names)}"],
            )
        self._note_results()

    def _get_members(self) -> Mapping[int, Member]:
        assert self._context.last_facts is not None
        return self._context.list_members(self._context.last_facts)

    async def _try_listeners(self) -> list[str]:
        members = self._get_members()
        member = members.get(self._node_id)
        if member is None:
            return [f"Node {self._node_id} is not listed."]
        self._endpoints = list_endpoints(member)
        reachable = [name for name, stages in self._required.items() if ListenerStage.CONNECTION in stages]
        self._results = await _try_endpoints(self._context, member, members.values(), probed_names=reachable)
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
        if not self._before:
            self._coverage.add_gap("listeners", "that needs CLUSTER_ACTION or DESCRIBE_CONFIGS")
            return
        verified_names = [name for name in self._endpoints if self._note_listener(name)]
        if verified_names:
            self._coverage.add(format_names("listener", verified_names))

    def _note_listener(self, name: str) -> bool:
        """Note the gaps of a listener, and return whether it has passed more than a connection."""
        coverage = self._coverage
        results = self._results[name]
        passed = {stage for stage, reason in results.items() if reason is None}
        if reason := self._explain_omission(name, passed):
            coverage.add_gap(f"listener {name}", reason)
            return False

        if ListenerStage.NAMES in results:
            subject = f"the certificate of listener {name}"
            coverage.add_gap(f"the chain of {subject}", "its clients have their own trust stores")
            if ListenerStage.NAMES not in passed:
                coverage.add_gap(subject, "it does not match the host, and no match was recorded before the restart")
            if ListenerStage.DATES not in passed:
                coverage.add_gap(subject, "its dates are invalid, and no valid ones were recorded before the restart")
        if ListenerStage.API_VERSIONS not in passed:
            coverage.add_gap(f"ApiVersions at listener {name}", "it failed before too, as without a client certificate")
        if self._endpoints[name].security_protocol in SASL_PROTOCOLS:
            coverage.add_gap(f"the authentication at listener {name}", "the check sends no credentials")
        return True

    def _explain_omission(self, name: str, passed: AbstractSet[ListenerStage]) -> str | None:
        if name not in self._before:
            return "it is new"
        if self._context.acceptances.includes(LISTENER, name):
            return "a change was accepted"
        if ListenerStage.CONNECTION not in passed:
            return "it was out of reach from here before the restart"
        if ListenerStage.OWN_ADDRESS not in passed:
            return "another node advertises the same address, as before the restart"
        if passed <= {ListenerStage.OWN_ADDRESS, ListenerStage.CONNECTION}:
            return "it only accepts a connection, as with required client certificates on TLS 1.2"
        return None

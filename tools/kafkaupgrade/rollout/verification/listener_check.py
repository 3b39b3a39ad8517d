"""Verifies that each listener serves its clients as before the restart. The gates use only one listener of a node."""

from __future__ import annotations

from kafkaproto.common.wording import format_names
from kafkaproto.config import node_listeners
from kafkaproto.config.precedence import CLIENT_AUTH, MECHANISMS, Scope, list_sources, resolve_text
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.listeners import Listener, list_listeners
from kafkaupgrade.facts.members import Member
from kafkaupgrade.rollout.approval.acceptances import LISTENER
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult, probe_listeners
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.config_comparison import list_values
from kafkaupgrade.rollout.verification.listener_coverage import ListenerCoverage
from kafkaupgrade.rollout.verification.listener_records import (
    ListenerRecord,
    build_record,
    find_certificate_defect,
    find_doubtful_port,
    list_changes_of_trust,
)
from kafkaupgrade.rollout.verification.retries import retry_check

_ACTIVITY = "Trying its listeners."


def _build_scope(listener: Listener) -> Scope:
    return Scope(listener.name, protocol=listener.protocol.name)


class ListenerCheck(Check[ListenerRecord]):
    """The check of one restart."""

    name = "listeners"
    record_type = ListenerRecord

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._old_stages = {} if self.before is None else self.before["listeners"]
        self._old_terms = {} if self.before is None else self.before.get("terms", {})
        self._judged_names = [
            name for name in self._old_stages if not node.context.acceptances.includes(LISTENER, name)
        ]
        self._member: Member | None = None
        self._results: dict[str, ProbeResult] = {}

    @classmethod
    async def record(cls, node: StoppingNode) -> ListenerRecord:
        """Try each listener."""
        listeners = list_listeners(node.member, node.members.values())
        with node.context.clock.wait(_ACTIVITY, node.node_id):
            return build_record(await probe_listeners(node.context.inputs, listeners.values()))

    def record_verified(self, facts: ClusterFacts) -> ListenerRecord | None:
        """Return the results of the last attempt."""
        return build_record(self._results) if self._results else None

    async def compare(self, facts: ClusterFacts) -> None:
        """Wait until each stage that passed before does so again. A load balancer may take a while."""
        if self.before is None:
            return
        if reasons := await retry_check(self._context, self._try, _ACTIVITY, self._node_id, self._node.on_round):
            raise self._build_failure(reasons)
        if not self._old_stages:
            self._coverage.add_gap(self.name, "that needs CLUSTER_ACTION or DESCRIBE_CONFIGS", is_lasting=True)
        else:
            assert self._member is not None
            ListenerCoverage(self._node, self.before, self._judged_names).note_results(self._member, self._results)

    def _build_failure(self, reasons: list[str]) -> StepError:
        names = list(filter(self._find_defect, self._judged_names)) or self._judged_names
        for name in names:
            changes = list_changes_of_trust(self._old_terms.get(name), self._results.get(name))
            reasons += [f"Listener {name} {change}." for change in changes]
        return StepError(
            f"Node {self._node_id} no longer serves {format_names('listener', names)}.",
            reasons,
            node_id=self._node_id,
            remedy=f"Repair the listener's configs, its stores or the route, and {RESUME}.",
            condition="If the change is intended, or only this machine cannot reach the listener",
            accept=[f"{LISTENER}={','.join(names)}"],
        )

    async def _try(self) -> list[str]:
        """Return the defects. Raises ``StepError`` if no wait can repair one."""
        assert self._context.last_facts is not None
        members = self._context.list_members(self._context.last_facts)
        self._member = members.get(self._node_id)
        if self._member is None:
            return [f"Node {self._node_id} is not listed."]
        listeners = list_listeners(self._member, members.values())
        judged = [listeners[name] for name in self._judged_names if name in listeners]
        reachable = [listener for listener in judged if ListenerStage.CONNECTION in self._old_stages[listener.name]]
        self._results = {name: ProbeResult.without_probe(listener) for name, listener in listeners.items()}
        self._results |= await probe_listeners(self._context.inputs, reachable)

        defects = list(filter(None, map(self._find_defect, self._judged_names)))
        if any(map(self._find_lasting_defect, judged)):
            raise self._build_failure(defects)
        return defects

    def _expects(self, *configs: str) -> bool:
        """Return whether a change of one of these configs is announced or accepted."""
        expected = self._node.expected_configs | self._context.acceptances.changed_configs
        return not expected.isdisjoint(configs)

    def _expects_at(self, listener: Listener, config: str) -> bool:
        """Return whether an expected change can have given this listener its value of a config."""
        sources = list_sources(config, _build_scope(listener))
        override = sources[0]
        is_overridden = override in (self._node.settings or {})
        return self._expects(override) if is_overridden else self._expects(*sources)

    def _has_new_protocol(self, listener: Listener) -> bool:
        terms = self._old_terms.get(listener.name)
        return terms is not None and terms["protocol"] != listener.protocol.name

    def _find_lasting_defect(self, listener: Listener) -> str | None:
        """Return a defect that the node's own configs show."""
        name = listener.name
        terms = self._old_terms.get(name)
        if terms is None:
            return None
        if self._has_new_protocol(listener) and not self._expects(node_listeners.PROTOCOLS):
            return f"it was {terms['protocol']}, and is {listener.protocol.name}"
        has_lost_role = terms["is_for_brokers"] and not listener.is_for_brokers
        if has_lost_role and not self._expects(node_listeners.OF_CONTROLLERS):
            return "it has become a controller listener"
        return listener.listener_conflict if ListenerStage.OWN_LISTENER in self._old_stages[name] else None

    def _find_defect(self, name: str) -> str | None:
        result = self._results.get(name)
        if result is None:
            is_expected = self._expects(node_listeners.LISTENERS, node_listeners.ADVERTISED)
            return None if is_expected else f"Listener {name} is not advertised."
        listener = result.listener
        reason = (
            self._find_lasting_defect(listener)
            or self._find_failed_stage(result)
            or find_certificate_defect(self._old_terms.get(name), result)
            or self._find_lost_mechanism(result)
        )
        if reason is None and not self._expects(node_listeners.LISTENERS, node_listeners.ADVERTISED):
            reason = find_doubtful_port(self._old_terms.get(name), result)
        return reason and f"Listener {name} fails at {listener.address}: {reason}."

    def _find_failed_stage(self, result: ProbeResult) -> str | None:
        name = result.listener.name
        required = set(self._old_stages[name])
        has_new_demands = self._has_new_protocol(result.listener) or self._expects_at(result.listener, CLIENT_AUTH)
        if has_new_demands and result.asks_for_certificate and self._may_require_certificate(result.listener):
            required.discard(ListenerStage.API_VERSIONS)
        return next((reason for stage, reason in result.stages.items() if reason and stage in required), None)

    def _may_require_certificate(self, listener: Listener) -> bool:
        """Return whether the node's configs, as far as they are known, let it reject a client without a certificate."""
        if not self._node.settings:
            return True
        client_auth = resolve_text(list_values(self._node.settings), CLIENT_AUTH, _build_scope(listener))
        return client_auth.lower() not in ("", "none", "requested")

    def _find_lost_mechanism(self, result: ProbeResult) -> str | None:
        name = result.listener.name
        terms = self._old_terms.get(name)
        if terms is None or result.mechanisms is None or self._expects_at(result.listener, MECHANISMS):
            return None
        lost = [mechanism for mechanism in terms["mechanisms"] or () if mechanism not in result.mechanisms]
        return f"it no longer offers {format_names('SASL mechanism', lost)}" if lost else None

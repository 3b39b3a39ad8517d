"""The gates of a rolling restart: whether nodes can be stopped now, and whether the cluster is healthy.

The rules find the defects. A gate only decides which of them block.

``kafkaupgrade`` defines the terms *situation* and *gate*.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from functools import partial

from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.assessment import Assessment, assess_split
from kafkaupgrade.checks import rule_sets
from kafkaupgrade.checks.availability import Availability
from kafkaupgrade.checks.findings import Finding, Rule, RuleResult, Severity, warn_of_unknown
from kafkaupgrade.checks.rules.leader_search import nodes_can_find_next_leader
from kafkaupgrade.checks.rules.nodes import voters_are_registered
from kafkaupgrade.checks.rules.partitions import describe_outage, partitions_are_available, topics_are_visible
from kafkaupgrade.checks.rules.quorum import majority_is_caught_up, quorum_has_leader
from kafkaupgrade.checks.rules.replicas import no_recovery_is_interrupted, replicas_are_served
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.gate_terms import HealthTerms, Tolerances
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.processes import ProcessIdentity
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning import transitions
from kafkaupgrade.planning.announcements import Announcements
from kafkaupgrade.text.phrases import format_stop

_NO_TOLERANCES = Tolerances()


def check_health(
    facts: ClusterFacts,
    *,
    release_version: str | None = None,
    node_ids: Collection[int] = (),
    expected_ids: Collection[int] = (),
    tolerances: Tolerances = _NO_TOLERANCES,
    old_processes: Mapping[int, ProcessIdentity] | None = None,
    accept_impaired: bool = False,
) -> Assessment:
    """Check that each voter and broker runs and is caught up, with all its log directories and replicas.

    The nodes ``node_ids``, or by default all, must run the minor release of ``release_version`` or a later one. They
    and ``expected_ids`` must run even if they are neither voters nor known as brokers. The nodes of
    ``old_processes`` must have restarted since those were identified. Raises ``GoalError`` for an invalid version, or
    if the metadata log shows that the cluster lacks one of ``node_ids`` that is not expected.

    Without ``accept_impaired``, ``node_ids`` must also have free space, and working coordinators if the inspection has
    asked those. Other nodes need neither, since that would block the restart that repairs them.
    """
    terms = HealthTerms(
        excused_ids=frozenset(tolerances.awaiting_repair).difference(node_ids),
        expected_ids=frozenset([*node_ids, *expected_ids]),
        release=Goal(release_version=release_version).release,
        release_ids=frozenset(node_ids),
        examined_ids=frozenset(() if accept_impaired else node_ids),
        old_processes=old_processes or {},
    )
    situation = _build_health_situation(facts, terms, tolerances)
    if split := assess_split(situation):
        return split
    if not isinstance(facts.log, Unknown):
        _require_nodes(facts, set(node_ids).difference(expected_ids))
    rules = (*rule_sets.HEALTH_CONDITIONS, *(rule_sets.SERVICE_CONDITIONS if terms.examined_ids else ()))
    results = _apply(rules, situation, partial(_enforce_condition, tolerances))
    # An outage is either the effect of a defect that blocks already, or of a node that is tolerated.
    results += _apply([majority_is_caught_up, partitions_are_available], situation, _warn_of_outage)
    # A voter without a registration still votes. Kafka itself rejects the levels that depend on the registration.
    results.append(voters_are_registered.apply(situation))
    return Assessment(situation, tuple(results))


def check_listeners(facts: ClusterFacts, *, node_ids: Collection[int], names: Collection[str]) -> Assessment:
    """Check that the inspection's clients could use these listeners, on each of these nodes that has them."""
    if split := assess_split(Situation(facts, Goal(), health=HealthTerms())):
        return split
    if not isinstance(facts.log, Unknown):
        _require_nodes(facts, node_ids)
    ids = frozenset(node_ids)
    situation = Situation(
        facts, Goal(), health=HealthTerms(expected_ids=ids, examined_ids=ids, listener_names=tuple(names))
    )
    return Assessment(situation, tuple(rule_sets.apply_rules(rule_sets.LISTENER_CONDITIONS, situation)))


def check_levels(facts: ClusterFacts, *, release: str) -> Assessment:
    """Check that a node with this minor release can start at the finalized levels."""
    if split := assess_split(Situation(facts, Goal(), health=HealthTerms())):
        return split
    situation = Situation(facts, Goal(), health=HealthTerms(starting_release=release))
    return Assessment(situation, tuple(rule_sets.apply_rules(rule_sets.LEVEL_CONDITIONS, situation)))


def check_stop(
    facts: ClusterFacts,
    node_id: int | Collection[int],
    *,
    accept_unavoidable: bool = False,
    announced: Collection[str] | None = None,
    accept_outage: Collection[str] = (),
    accept_recovering: bool = False,
    accept_bootstrap_servers: bool = False,
    has_failed_start: bool = False,
    require_healthy: bool = False,
    expected_ids: Collection[int] = (),
    tolerances: Tolerances = _NO_TOLERANCES,
) -> Assessment:
    """Check whether a node, or several together, can be stopped now without losing the majority or a partition.

    * ``accept_unavoidable`` accepts an outage that no waiting could prevent. ``announced`` limits that to the given
      values of ``--announced``.
    * ``accept_outage`` accepts any outage of these topics, as for a leader that its followers cannot reach.
    * ``accept_recovering`` accepts stopping a broker that is starting, or has a replica that is ending an outage.
    * ``accept_bootstrap_servers`` accepts that a node's list of controllers seems not to lead to the next leader.
    * ``has_failed_start`` says that the caller saw the broker's start fail. That accepts only the first of those.
    * With ``require_healthy``, the other nodes must pass `check_health`, with ``expected_ids`` and ``tolerances``.
      Otherwise their defects are warnings.

    Raises ``GoalError`` if the cluster has no such node.
    """
    stopped_ids = frozenset(node_id if isinstance(node_id, Collection) else [node_id])
    if not stopped_ids:
        raise GoalError("--node-id: expected at least one id")
    if split := assess_split(Situation(facts, Goal(gone=tolerances.gone), stopped_ids)):
        return split
    lists_all_nodes = not isinstance(facts.partitions, Unknown) and not isinstance(facts.quorum.voters, Unknown)
    if lists_all_nodes:
        _require_nodes(facts, stopped_ids.difference(expected_ids))

    # A broker that does not fetch is about to be fenced, even if it responds or the leader is too new to remember it.
    silent_ids = {broker.node_id for broker in facts.brokers.values() if broker.is_silent}
    situation = Situation(_mark_down(facts, silent_ids - stopped_ids), Goal(), stopped_ids)
    announcements = None if announced is None else _read_announcements(situation, announced)

    def judge(finding: Finding) -> Finding:
        accepts_interruption = accept_recovering or (has_failed_start and not finding.topics)
        if accepts_interruption and finding.is_from(no_recovery_is_interrupted):
            return replace(finding, severity=Severity.WARNING, advice=None)
        if accept_bootstrap_servers and finding.is_violation and finding.is_from(nodes_can_find_next_leader):
            return replace(finding, severity=Severity.WARNING, advice=None)
        if finding.outage is not None and finding.outage.topics and set(finding.outage.topics) <= set(accept_outage):
            return replace(finding, severity=Severity.WARNING, advice=None)
        if finding.outage is None or not finding.outage.unavoidable:
            return finding
        if require_healthy and not accept_unavoidable and stopped_ids <= silent_ids and finding.outage.topics:
            # A plan announces no outage for a broker that has just died, since fencing will show that it is down.
            return replace(finding, severity=Severity.HAZARD, advice=Advice.of("wait until the broker is fenced"))
        if not accept_unavoidable:
            return _reject(finding, "that cannot be avoided by waiting; to accept it, pass --accept-unavoidable")
        return finding if announcements is None else _reject_unannounced(situation, announcements, finding)

    results = _apply((*rule_sets.STOP_INVARIANTS, *rule_sets.STOP_EVIDENCE), situation, judge)

    terms = HealthTerms(excused_ids=stopped_ids.union(tolerances.awaiting_repair), expected_ids=frozenset(expected_ids))
    others = _build_health_situation(facts, terms, tolerances)
    if require_healthy:
        results += _apply(rule_sets.HEALTH_CONDITIONS, others, partial(_enforce_condition, tolerances))
    else:
        results += [_reduce_to_warnings(result) for result in rule_sets.apply_rules(rule_sets.DEFECT_RULES, others)]
    return Assessment(situation, _merge_by_rule(results))


def _require_nodes(facts: ClusterFacts, node_ids: Iterable[int]) -> None:
    for node_id in sorted(node_ids):
        if node_id not in facts.controllers and node_id not in facts.brokers:
            raise GoalError(f"--node-id {node_id}: the cluster has no such node")


def _mark_down(facts: ClusterFacts, broker_ids: Iterable[int]) -> ClusterFacts:
    return facts.with_brokers(*(replace(facts.brokers[node_id], running=False) for node_id in broker_ids))


def _build_health_situation(facts: ClusterFacts, terms: HealthTerms, tolerances: Tolerances) -> Situation:
    """Build the situation of a health check, in which a broker that neither responded nor fetched is down."""
    dead_ids = [broker.node_id for broker in facts.brokers.values() if broker.is_silent and broker.running is not True]
    return Situation(_mark_down(facts, dead_ids), Goal(gone=tolerances.gone), health=terms)


def _apply(rules: Iterable[Rule], situation: Situation, judge: Callable[[Finding], Finding | None]) -> list[RuleResult]:
    """Apply the rules, and replace each finding by the result of ``judge``, which drops it by returning ``None``."""
    results = []
    for rule, findings in rule_sets.apply_rules(rules, situation):
        judged = [finding for finding in map(judge, findings) if finding is not None]
        results.append(RuleResult(rule, tuple(judged)))
    return results


def _merge_by_rule(results: Iterable[RuleResult]) -> tuple[RuleResult, ...]:
    """Return one result per rule, since some rules judge both the stop and the other nodes."""
    findings_by_rule: dict[Rule, list[Finding]] = {}
    for rule, findings in results:
        merged = findings_by_rule.setdefault(rule, [])
        merged += [finding for finding in findings if finding not in merged]
    return tuple(RuleResult(rule, tuple(findings)) for rule, findings in findings_by_rule.items())


def _enforce_condition(tolerances: Tolerances, finding: Finding) -> Finding:
    """Make a defect block, and turn what is known to be out of sight into an assumption."""
    # A leader that was not reached may only be unreachable from here, which is reported as not checked.
    if finding.severity is Severity.WARNING and finding.rule != quorum_has_leader.name:
        return replace(finding, severity=Severity.HAZARD)
    if finding.severity is not Severity.NOT_CHECKED:
        return finding

    if tolerances.unseen_directories and finding.unknown == DIRECTORIES_DENIED:
        is_accepted = True
    elif finding.node_ids:
        is_accepted = set(finding.node_ids).issubset(tolerances.unseen_nodes)
    else:
        is_accepted = tolerances.unseen_topics and finding.rule in (replicas_are_served.name, topics_are_visible.name)
    return replace(finding, severity=Severity.ASSUMPTION, is_lasting=False) if is_accepted else finding


def _warn_of_outage(finding: Finding) -> Finding | None:
    return None if finding.outage is None else replace(finding, severity=Severity.WARNING)


def _reduce_to_warnings(result: RuleResult) -> RuleResult:
    """Return a result that changes no verdict, with a warning for each defect and for each unreadable fact."""
    warnings = []
    reasons_by_subject: dict[str, dict[int, Unknown]] = {}
    for finding in result.findings:
        if finding.unknown is None:
            warnings.append(replace(finding, severity=Severity.WARNING))
        else:
            reasons_by_subject.setdefault(finding.text, {}).update(dict.fromkeys(finding.node_ids, finding.unknown))
    for subject, reasons in reasons_by_subject.items():
        warnings += [replace(warning, rule=result.rule.name) for warning in warn_of_unknown(subject, reasons)]
    return RuleResult(result.rule, tuple(warnings))


def _read_announcements(situation: Situation, values: Collection[str]) -> Announcements:
    announcements = Announcements(values)
    if not isinstance(situation.facts.partitions, Unknown):
        # The plan computed its digests for replicas that have caught up.
        caught_up = replace(situation, facts=transitions.catch_up(situation))
        announcements.expand_digests(Availability(caught_up).find_outages())
        if len(situation.stopped_ids) > 1:
            # A plan announces the outages of a batch node by node.
            for node_id in situation.stopped_ids:
                announcements.expand_digests(Availability(caught_up.focus_on(stopped_id=node_id)).find_outages())
    return announcements


def _reject(finding: Finding, remedy: str) -> Finding:
    return replace(finding, severity=Severity.HAZARD, advice=Advice.of(remedy), is_lasting=True)


def _reject_unannounced(situation: Situation, announcements: Announcements, finding: Finding) -> Finding:
    assert finding.outage is not None
    unannounced = announcements.find_unannounced(finding.outage)
    if unannounced is None:
        return finding
    if unannounced.topics:
        finding = replace(finding, text=describe_outage(unannounced, format_stop(situation.stopped_ids)))
    return _reject(finding, "that differs from what the plan announced, so make a new plan")

"""Records what the operator approves with a plan, and finds where a later plan goes beyond that.

``kafkaupgrade.rollout`` defines the terms *action*, *permit* and *approval*.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import replace

from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, OutageKind
from kafkaupgrade.checks.rule_sets import may_exist
from kafkaupgrade.checks.rules.features import kafka_accepts_dry_run
from kafkaupgrade.checks.rules.split_quorum import sources_show_one_quorum
from kafkaupgrade.checks.rules.startup import log_has_no_legacy_level
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.planning.announcements import Announcements, format_announcement
from kafkaupgrade.planning.plan_gates import choose_tolerances, list_expected_nodes
from kafkaupgrade.rendering.finding_items import describe_finding
from kafkaupgrade.rollout.actions import Action, Hold, name_restart_permit
from kafkaupgrade.rollout.approval.acceptances import list_risks, name_risk
from kafkaupgrade.rollout.approval.hosts import choose_hosts
from kafkaupgrade.rollout.cluster.access import get_bootstrap, list_contacts, list_spare_addresses
from kafkaupgrade.rollout.state.records import Approval, State
from kafkaupgrade.text.phrases import format_version_name


def format_goal(goal: Goal) -> str:
    """Return the options that state the goal, in a form that is equal for equal goals."""
    options = [] if goal.level is None else [f"--release-version {format_version_name(goal.level)}"]
    options += ["--restart-all"] if goal.restart_all else []
    options += ["--dynamic-quorum"] if goal.dynamic_quorum else []
    return " ".join(options)


def list_unfinished_goals(state: State, facts: ClusterFacts) -> list[str]:
    """Return the replaced goals whose upgrades may not be finalized, so that their hold and rollback still matter."""
    if Hold.FINALIZATION in state.passed_holds:
        return []
    present_level = 0 if isinstance(facts.levels, Unknown) else facts.levels.get(METADATA_VERSION, 0)
    return [options for options in sorted(state.replaced_goals) if _read_level(options) > present_level]


def _read_level(goal_options: str) -> int:
    """Return the target level in a result of `format_goal`, or 0."""
    _, _, rest = goal_options.partition("--release-version ")
    with suppress(GoalError):
        return Goal(release_version=rest.partition(" ")[0]).level or 0
    return 0


def build_approval(plan: Assessment, actions: Sequence[Action], inputs: Inputs) -> Approval:
    """Return the approval of this plan."""
    situation = plan.situation
    permits = {permit for action in actions for permit in action.permits}
    # An edit may become unnecessary, as once a broker's snapshot has its dynamic configs. The restart remains.
    restart_ids = [action.restart.node_id for action in actions if action.restart and action.restart.properties]
    permits.update(name_restart_permit(node_id) for node_id in restart_ids if situation.goal.demands_restart(node_id))
    permits.update(map(_name_permit, [*list_risks(plan), *plan.triage.unchecked]))
    # A snapshot may hide the log's history at any time. This plan has either seen that history, or says so.
    permits.add(f"unchecked:{log_has_no_legacy_level.name}")

    announced: dict[int, list[str]] = {}
    for node_id, finding in _iter_stop_outages(actions):
        assert finding.outage is not None
        announced.setdefault(node_id, []).append(format_announcement(finding.outage))

    return Approval(
        goal_options=format_goal(situation.goal),
        permits=frozenset(permits),
        announced=announced,
        expected_ids=frozenset(list_expected_nodes(situation)),
        voter_ids=frozenset(node_id for node_id, member in situation.members.items() if member.is_voter),
        tolerances=choose_tolerances(situation),
        hosts={node_id: host for node_id, host in choose_hosts(situation).items() if isinstance(host, str)},
        bootstrap=get_bootstrap(inputs),
        spare_addresses=list_spare_addresses(situation.facts, inputs, situation.goal.batch_size),
        down_ids=frozenset(node_id for node_id, member in situation.members.items() if member.has_down_role),
        contacts=list_contacts(situation.members.values()),
    )


def carry_over(earlier: State, approval: Approval, facts: ClusterFacts) -> Approval:
    """Return a new approval with what only the earlier one knows."""
    if earlier.approval is None:
        return approval
    # The new plan may lack a restart that must be repeated or rolled back.
    changed_ids = {node.node_id for node in earlier.changes}.union(earlier.pending)
    announced = {node_id: outages for node_id, outages in earlier.approval.announced.items() if node_id in changed_ids}
    # Without the log, a broker that has died is not listed before Kafka 4.0.
    unlisted_ids = earlier.approval.expected_ids.difference(facts.brokers, facts.controllers, approval.tolerances.gone)
    return replace(
        approval,
        announced={**announced, **approval.announced},
        expected_ids=approval.expected_ids.union(node_id for node_id in unlisted_ids if may_exist(facts, node_id)),
        contacts={
            node_id: contact or earlier.approval.contacts.get(node_id) for node_id, contact in approval.contacts.items()
        },
    )


def has_approved_risk(approval: Approval, name: str) -> bool:
    """Return whether the approved plan had the risk with this name, which the operator has therefore accepted."""
    return f"risk:{name}" in approval.permits


def _name_permit(finding: Finding) -> str:
    return f"risk:{name_risk(finding)}" if finding.unknown is None else f"unchecked:{finding.rule}"


def _iter_stop_outages(actions: Sequence[Action]) -> Iterator[tuple[int, Finding]]:
    """Yield each unavoidable outage of a restart, with the id of its node."""
    for action in actions:
        if action.restart is None:
            continue
        for finding in action.step.findings:
            outage = finding.outage
            if outage is not None and outage.unavoidable and outage.node_id == action.restart.node_id:
                yield action.restart.node_id, finding


def _iter_unannounced(actions: Sequence[Action], approval: Approval) -> Iterator[Finding]:
    for node_id, finding in _iter_stop_outages(actions):
        assert finding.outage is not None
        announcements = Announcements(approval.announced.get(node_id, ()))
        announcements.expand_digests([finding.outage])
        if announcements.find_unannounced(finding.outage) is not None:
            yield finding


def iter_obstacles(plan: Assessment) -> Iterator[str]:
    """Yield the reasons against carrying out a plan that no option overrides."""
    if split := [finding for finding in plan.blockers if finding.is_from(sources_show_one_quorum)]:
        yield from map(describe_finding, split)
        return
    if plan.situation.is_strimzi:
        yield "Strimzi manages this cluster, and restarts its nodes itself. Follow the plan's changes of its resources."
    cluster_id = plan.situation.facts.cluster_id
    if isinstance(cluster_id, Unknown):
        yield f"The cluster id is unverified, since {cluster_id.reason}. Pass --expect-cluster-id."
    for step in plan.triage.failing_steps:
        reasons = [finding.text for finding in step.findings if finding.is_violation]
        reasons += [f"{blocker.found.reason}." for blocker in step.obstacles]
        yield f'The step "{step.headline or step.about}" is not safe: {reasons[0]}'
    for step in plan.checked_steps:
        if step.open_question and (step.restarts or step.command):
            yield step.open_question


def list_additions(plan: Assessment, actions: Sequence[Action], approval: Approval) -> list[Action]:
    """Return the unapproved actions that follow from facts which the approved plan could not read."""
    known_ids = approval.expected_ids.union(plan.situation.members)

    def is_addition(action: Action) -> bool:
        if action.permits <= approval.permits:
            return _depends_on_unread_min_isr(action, approval, plan.situation.facts)
        if action.step.removal is not None and action.step.removal.node_id in approval.tolerances.gone:
            # Without the log, a broker that is gone is not listed before Kafka 4.0.
            return True
        return _depends_on_unread_configs(action, approval) or _concerns_hidden_registration(action, known_ids)

    return list(filter(is_addition, actions))


def _depends_on_unread_min_isr(action: Action, approval: Approval, facts: ClusterFacts) -> bool:
    """A broker that was down may turn out to have a higher min.insync.replicas, which widens the outages of others."""
    kinds = {finding.outage.kind for finding in _iter_unannounced([action], approval) if finding.outage is not None}
    return kinds == {OutageKind.UNDER_MIN_ISR} and not approval.down_ids.isdisjoint(facts.brokers)


def _depends_on_unread_configs(action: Action, approval: Approval) -> bool:
    restart = action.restart
    if restart is None:
        # A plan leaves out a feature unless the configs of all nodes show that it is safe.
        has_unread_nodes = bool(approval.down_ids or approval.tolerances.unseen_nodes)
        return has_unread_nodes and bool(action.step.updates or action.step.config_change)
    is_running = restart.ok_to_stop is not None
    return restart.node_id in approval.down_ids and is_running and bool(action.edited_configs)


def _concerns_hidden_registration(action: Action, known_ids: AbstractSet[int]) -> bool:
    """Without the log, only Kafka's dry run names a stale registration, and only once no other node blocks."""
    return action.step.needs_decision and any(
        finding.is_from(kafka_accepts_dry_run) and not known_ids >= set(finding.node_ids)
        for finding in action.step.findings
    )


def iter_deviations(
    plan: Assessment, actions: Sequence[Action], state: State, spent_permits: AbstractSet[str]
) -> Iterator[str]:
    """Yield a sentence on each need of the plan beyond the approval, or beyond this run's ``spent_permits``."""
    approval = state.approval
    assert approval is not None
    for action in actions:
        if not action.permits.isdisjoint(spent_permits):
            yield f"Done, but needed again: {action.explain()}"
        elif not action.permits <= approval.permits:
            yield f"Not approved: {action.explain()}"

    for finding in _iter_unannounced(actions, approval):
        yield f"Not announced: {finding.text}"

    for finding in [*list_risks(plan), *plan.triage.unchecked]:
        if _name_permit(finding) in approval.permits or _asks_for_known_releases(finding, state):
            continue
        if finding.unknown is None:
            yield f"Not accepted: {finding.text}"
        else:
            yield f"Can no longer check {finding.text}: {finding.unknown.reason}."


def _asks_for_known_releases(finding: Finding, state: State) -> bool:
    """Return whether the finding only asks to confirm releases that this rollout installs."""
    upgraded_ids = {node.node_id for node in state.restarted if node.release is not None}
    # No step follows until these are verified too, or set aside and thus asked about again.
    upgraded_ids.update(pending.node_id for pending in state.begun if pending.planned.release is not None)
    return finding.is_choice and finding.is_from(kafka_accepts_dry_run) and upgraded_ids.issuperset(finding.node_ids)

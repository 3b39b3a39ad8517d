"""Words the steps of a plan, with their marks and commands. The sections before the steps explain each mark."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.common.wording import format_names
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.checks.rule_sets import STOP_INVARIANTS
from kafkaupgrade.checks.rules import completeness, configs, features, partitions, quorum, startup
from kafkaupgrade.checks.rules.voter_lists import successors_are_listed
from kafkaupgrade.planning.steps import Phase, Step
from kafkaupgrade.text.document import Item, Section
from kafkaupgrade.text.phrases import format_all_nodes

_LEVEL_RULES = (
    features.leader_accepts_target,
    features.kafka_accepts_dry_run,
    quorum.voter_lists_are_known,
    startup.nodes_support_finalized_levels,
    completeness.releases_are_known,
)
"""The rules on whether Kafka accepts new levels, and whether each node survives them."""


def format_steps(steps: Sequence[Step]) -> Section:
    """Build the section of a report that lists the steps."""
    if not steps:
        return Section("Steps", [Item("There is no step to take.")])
    has_new_binaries = any(restart.release is not None for step in steps for restart in step.restarts)
    return Section("Steps", [build_step_item(step, has_new_binaries=has_new_binaries) for step in steps], numbered=True)


def build_step_item(step: Step, *, has_new_binaries: bool = False) -> Item:
    """Word one step. ``has_new_binaries`` says whether its plan installs a release."""
    headline = step.headline or step.about
    if step.needs_decision:
        return Item(f"FIRST: {headline}", step.instructions, step.details)
    sentences = [headline if step.has_way_back else f"IRREVERSIBLE: {headline}", step.open_question]
    if step.health is not None and step.phase is Phase.FINALIZE:
        soak = "Run on the new binaries for a while first, while you can still roll back."
        sentences.append(soak if has_new_binaries else "Afterwards, older binaries no longer start.")
    commands = []
    if not step.is_managed:
        sentences.append(_describe_gates(step))
        commands = _list_commands(step)
    text = " ".join(filter(None, sentences))
    return Item(text, commands, details=[*_iter_marks(step), *step.effects, *step.details])


def _describe_gates(step: Step) -> str:
    if step.restarts:
        return "If a command fails, stop, and repair or roll back the node that it names."
    if step.dry_run is not None:
        return "Retry a failed command; never skip one."
    return "" if step.health is None else "Stop if the health check fails."


def _list_commands(step: Step) -> list[str]:
    """Return the step's commands in order. Between the gates of a restart, a comment marks the operator's part."""
    lines = [step.health, step.dry_run, step.command, *step.instructions]
    # A node that is down may need another one to become healthy, so all of them start before the first gate.
    lines += [f"# start node {restart.node_id}" for restart in step.restarts if restart.ok_to_stop is None]
    for restart in step.restarts:
        batch = step.find_batch(restart.node_id)
        if batch is None:
            if restart.ok_to_stop is not None:
                lines += [restart.ok_to_stop, f"# restart node {restart.node_id}"]
            lines.append(restart.health)
        elif restart.node_id == batch.node_ids[0]:
            lines += [batch.ok_to_stop, f"# restart {format_all_nodes(batch.node_ids)} at once", batch.health]
    return [line for line in lines if line]


def _iter_marks(step: Step) -> Iterator[str]:
    violations = [finding for finding in step.findings if finding.is_violation]
    if violations:
        yield f"NOT SAFE: {_describe_danger(step, violations)}"
    if step.obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in step.obstacles)
        yield f"STILL BLOCKED: {'; '.join(reasons)}."
    unchecked = [finding for finding in step.findings if finding.severity is Severity.NOT_CHECKED]
    if any(_depends_on(step, finding) for finding in unchecked):
        yield 'NOT VERIFIED: see "Not checked".'


def _describe_danger(step: Step, violations: Sequence[Finding]) -> str:
    if not step.restarts:
        return " ".join(dict.fromkeys(finding.text for finding in violations))
    if not all(finding.outage is not None or finding.is_from(successors_are_listed) for finding in violations):
        # Any other violation comes from the rules about starting a node.
        return "Do not take this step: a node would not start again, which ok-to-stop does not check."
    if any(finding.is_from(successors_are_listed) for finding in violations):
        return "Correct the voter lists first, and make a new plan: the leader cannot be stopped."
    node_ids = [finding.outage.node_id for finding in violations if finding.outage is not None]
    text = f"Stopping {format_names('node', node_ids)} causes an avoidable outage."
    if step.is_managed:
        return text
    return f"{text} There, ok-to-stop never succeeds: run it without --wait, and go on only if you accept each blocker."


def _depends_on(step: Step, unchecked: Finding) -> bool:
    """Return whether the unknown fact could change what this step does.

    ``safe`` in the JSON is stricter: any unknown fact of the cluster makes it null.
    """
    if step.config_change is not None:
        return unchecked.is_from(configs.topic_configs_are_accepted)
    if step.restarts:
        restarted_ids = {restart.node_id for restart in step.restarts}
        is_about_others = bool(unchecked.node_ids) and restarted_ids.isdisjoint(unchecked.node_ids)
        return unchecked.is_from(*STOP_INVARIANTS) or not is_about_others
    if unchecked.is_from(completeness.facts_were_readable) and not unchecked.node_ids:
        # Missing records or topics may hide any node or replica.
        return True
    if step.updates:
        return unchecked.is_from(*_LEVEL_RULES)
    # The other steps move replicas, or remove voters and registrations.
    return unchecked.is_from(*STOP_INVARIANTS, partitions.no_only_copy_is_given_up)

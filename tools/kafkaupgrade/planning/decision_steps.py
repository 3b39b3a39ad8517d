"""Plans the steps that only the operator can resolve, after which a new plan is needed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, report_needed_fact
from kafkaupgrade.checks.rules.partitions import no_only_copy_is_given_up
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import UnknownFactError
from kafkaupgrade.planning.steps import Phase, Step
from kafkaupgrade.text.phrases import capitalize


def plan_early_end(error: UnknownFactError) -> Step:
    """Plan the last step of a plan that cannot continue without an unknown fact."""
    about = (
        f"The plan ends here, since it depends on {error.subject}. Resolve what was not checked, and make a new plan."
    )
    return Step(command="", about=about, findings=(report_needed_fact(error),), needs_decision=True)


def plan_decision(finding: Finding) -> Step:
    """Plan a step that asks the operator to resolve the finding."""
    sentences = [finding.text]
    commands: tuple[str, ...] = ()
    if finding.advice is not None:
        sentences.append(f"{capitalize(finding.advice.text)}.")
        sentences.append("Then make a new plan.")
        commands = finding.advice.commands
    return Step(
        command="",
        about=" ".join(sentences),
        obstacles=finding.obstacles,
        instructions=commands,
        findings=(finding,),
        needs_decision=True,
    )


def plan_decision_on_kept_brokers(situation: Situation, broker_ids: Sequence[int]) -> Step:
    """Plan the step that explains why these gone brokers stay registered, once all else has been reassigned."""
    partitions = situation.partitions
    topics = partitions.list_topics(partitions.find_layouts_on(broker_ids))
    text = (
        f"The plan keeps {format_names('broker', broker_ids)} registered, since no running broker is known to serve "
        f"some partitions of {format_names('topic', topics)}."
    )
    # A complete copy may be intact and merely not lead, so the advice does not suggest accepting a loss.
    advice = Advice.of("check their replicas and log directories, and restore a leader for them")
    finding = Finding(
        Severity.HAZARD,
        text,
        advice,
        node_ids=tuple(broker_ids),
        needs_operator=True,
        rule=no_only_copy_is_given_up.name,
    )
    return replace(plan_decision(finding), phase=Phase.STALE_NODES)

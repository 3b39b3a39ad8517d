"""Words the ways to go on after an ending. Each command has all its options, so that nobody has to place one."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import replace

from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.quorum import majority_is_caught_up
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.rollout.command_line import ACCEPT
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.text.document import Item


def offer_command(
    context: RunContext, text: str, flag: str | None = None, options: Sequence[str] = (), *, has_restarts: bool = True
) -> Item:
    """Return a paragraph with the run's command, if it has one, and in it the additions that the text names.

    If no restarts remain, the line lacks COMMAND, whose arguments the operator would have to fill in for nothing.
    """
    line = context.command_line
    if line is None:
        return Item(text)
    if not has_restarts:
        line = replace(line, command=())
    return Item(text, [line.format(options if flag is None or flag in line.arguments else [*options, flag])])


def list_missing_acceptances(failures: Sequence[StepError]) -> list[str]:
    """Return the values of ``--accept`` with which a run would go on despite all these failures."""
    return list(dict.fromkeys(value for failure in failures for value in failure.accept))


def list_remedies(context: RunContext, failures: Sequence[StepError]) -> list[Item]:
    """Return the preparations, the repairs with their command, and apart from them the command that does without."""
    failures = sorted(failures, key=lambda failure: not failure.is_urgent)
    items = _describe_cost_of_stops(context, failures)
    for failure in failures:
        if failure.preparation is not None and failure.preparation not in items:
            items.append(failure.preparation)
    repairable = [failure for failure in failures if failure.remedy]
    if not repairable:
        return [*items, *_offer_alternative(context, failures)]

    *remedies, last_remedy = dict.fromkeys(failure.remedy for failure in repairable)
    # No repair undoes a crash, so each command needs its acceptance.
    needed = _format_acceptances([failure for failure in failures if not failure.remedy])
    if needed:
        last_remedy += f" The command also needs {shlex.join(needed)}."
    flag = next((failure.remedy_flag for failure in repairable if failure.remedy_flag), None)
    items += [*map(Item, remedies), offer_command(context, last_remedy, flag, needed)]
    return [*items, *_offer_alternative(context, repairable, needed)]


def _describe_cost_of_stops(context: RunContext, failures: Sequence[StepError]) -> list[Item]:
    """Say so if the stops that these failures advise would leave the quorum without a leader."""
    approval = context.state.approval
    facts = context.last_facts
    if approval is None or facts is None:
        return []
    node_ids = approval.voter_ids.intersection(failure.node_id for failure in failures if failure.advises_stop)
    if not node_ids:
        return []
    stop = Situation(facts, Goal(gone=context.gone_ids), stopped_ids=node_ids)
    findings = majority_is_caught_up.apply(stop).findings
    items = [Item(f"The stop below has a cost. {finding.text}") for finding in findings if finding.outage is not None]
    if not items and any(finding.severity is Severity.NOT_CHECKED for finding in findings):
        return [Item("The stop below may cost the quorum its leader, which could not be checked.")]
    return items


def _format_acceptances(failures: Sequence[StepError]) -> list[str]:
    return [argument for value in list_missing_acceptances(failures) for argument in (ACCEPT, value)]


def _offer_alternative(context: RunContext, failures: Sequence[StepError], needed: Sequence[str] = ()) -> list[Item]:
    """Return one command for all failures, since a run would stop again at any that it does not cover."""
    options_by_condition: dict[str, list[str]] = {}
    for condition in dict.fromkeys(failure.condition for failure in failures if failure.accept or failure.options):
        alike = [failure for failure in failures if failure.condition == condition]
        options_by_condition[condition] = [*alike[0].options, *_format_acceptances(alike)]

    if context.command_line is None:
        return [Item(f"{text}, add:", [shlex.join(options)]) for text, options in options_by_condition.items()]
    if not options_by_condition:
        return []
    # A long command would hide what is new in it.
    sentences = [f"{text}, add {shlex.join(options)}." for text, options in options_by_condition.items()]
    all_options = [option for options in options_by_condition.values() for option in options]
    return [Item(" ".join(sentences), [context.command_line.format([*needed, *all_options])])]

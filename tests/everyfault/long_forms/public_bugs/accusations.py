"""Counts the correct configurations that ``every-fault`` has accused, in the stored runs of the long forms."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.everyfault.long_forms import delivery
from tests.everyfault.long_forms.applications import APPLICATIONS
from tests.everyfault.long_forms.dependencies import catalog as dependencies
from tests.everyfault.long_forms.dependencies.checks import count_default_runs
from tests.everyfault.long_forms.public_bugs.results import Result
from tests.everyfault.long_forms.services import catalog as services
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.instances import load_instance_run
from tests.everyfault.long_forms.services.runs import Run, load_runs


class Accusations(NamedTuple):
    """The number of correct configurations of a long form, and the names of those that did not pass."""

    correct_count: int
    accused_names: Sequence[str]


def count_accusations(results: Sequence[Result]) -> Mapping[str, Accusations | None]:
    """Return the accusations by long form.

    A form has None if one of its correct configurations lacks a run. A slow service without any run is left out.
    """
    passes_by_form = {
        "delivery-test": _judge_applications(delivery.DIRECTORY),
        "services-test": _judge_services(services.DIRECTORY),
        "dependencies-test": _judge_scenarios(dependencies.DIRECTORY),
        "public-bugs-test": ((result.bug.name, result.repaired.run.passes) for result in results),
    }
    return {form: _count(form, dict(passes)) for form, passes in passes_by_form.items()}


def _count(form: str, passes_by_name: Mapping[str, bool | None]) -> Accusations | None:
    accused_names = [name for name, passes in passes_by_name.items() if passes is False]
    if None not in passes_by_name.values():
        return Accusations(len(passes_by_name), accused_names)
    if accused_names:
        # The page would keep the form's earlier row, which hides these accusations.
        raise SystemExit(f"{form} has accused {', '.join(accused_names)}, and has not finished; run that form first")
    return None


def _judge_applications(directory: Path) -> Iterator[tuple[str, bool | None]]:
    trials = {trial.name: trial for trial in delivery.load_trials(directory)}
    for application in APPLICATIONS:
        if application.name in delivery.EXPECTED_OUTCOMES:
            continue
        if trial := trials.get(application.name):
            yield application.name, not any(delivery.list_surprises(trial))
        elif delivery.locate_no_verdict_marker(application, directory).exists():
            yield application.name, False
        else:
            yield application.name, None


def _judge_services(directory: Path) -> Iterator[tuple[str, bool | None]]:
    for service in services.SERVICES:
        if service.lossy_cases:
            continue
        installation = Installation(service, directory)
        runs = load_runs(installation)
        is_complete = bool(runs)
        if instance_run := load_instance_run(installation):
            runs.append(instance_run)
        elif service.runs_with_two_instances:
            is_complete = False
        # A slow service runs only on request, so it must not hold back the results of the others.
        if runs or not service.is_slow:
            yield service.name, _judge_runs(runs, is_complete)


def _judge_scenarios(directory: Path) -> Iterator[tuple[str, bool | None]]:
    for scenario in dependencies.SCENARIOS:
        if not scenario.service.lossy_cases:
            runs = load_runs(Installation(scenario.service, directory))
            yield scenario.name, _judge_runs(runs, is_complete=len(runs) >= count_default_runs(scenario))


def _judge_runs(runs: Sequence[Run], is_complete: bool) -> bool | None:
    """Return whether a configuration has passed, or None if a missing run could still accuse the configuration."""
    if not all(run.passes for run in runs):
        return False
    return True if is_complete else None

"""Counts the correct configurations that ``every-fault`` has accused, in the stored runs of the long forms."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from tests.clients import delivery
from tests.clients.applications import APPLICATIONS
from tests.clients.dependencies import catalog as dependencies
from tests.clients.public_bugs.results import Result
from tests.clients.services import catalog as services
from tests.clients.services.installation import Installation
from tests.clients.services.instances import load_instance_run
from tests.clients.services.runs import load_runs


class Accusations(NamedTuple):
    """The number of correct configurations of a long form, and the names of those that did not pass."""

    correct_count: int
    accused_names: Sequence[str]


def count_accusations(results: Sequence[Result]) -> Mapping[str, Accusations | None]:
    """Return the accusations by long form.

    A form has None if one of its correct configurations has no run. A slow service without a run is only left out.
    """
    dependency_services = [scenario.service for scenario in dependencies.SCENARIOS]
    passes_by_form = {
        "delivery-test": _judge_applications(delivery.DIRECTORY),
        "services-test": _judge_services(services.SERVICES, services.DIRECTORY),
        "dependencies-test": _judge_services(dependency_services, dependencies.DIRECTORY),
        "public-bugs-test": ((result.bug.name, result.repaired.run.passes) for result in results),
    }
    return {form: _count(dict(passes)) for form, passes in passes_by_form.items()}


def _count(passes_by_name: Mapping[str, bool | None]) -> Accusations | None:
    if None in passes_by_name.values():
        return None
    return Accusations(len(passes_by_name), [name for name, passes in passes_by_name.items() if not passes])


def _judge_applications(directory: Path) -> Iterator[tuple[str, bool | None]]:
    trials = {trial.name: trial for trial in delivery.load_trials(directory)}
    for application in APPLICATIONS:
        if application.name not in delivery.EXPECTED_OUTCOMES:
            trial = trials.get(application.name)
            yield application.name, None if trial is None else not any(delivery.list_surprises(trial))


def _judge_services(candidates: Sequence[services.Service], directory: Path) -> Iterator[tuple[str, bool | None]]:
    for service in candidates:
        if not service.lossy_cases:
            installation = Installation(service, directory)
            runs = load_runs(installation)
            instance_run = load_instance_run(installation)
            passes = all(run.passes for run in runs) and (instance_run is None or instance_run.passes)
            # A slow service runs only on request, so it must not hold back the results of the others.
            if runs or not service.is_slow:
                yield service.name, passes if runs else None

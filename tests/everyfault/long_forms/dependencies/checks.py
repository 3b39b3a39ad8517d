"""Runs the trials of a scenario beside its database, and compares them with the expected verdict."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.everyfault.long_forms.dependencies.catalog import CA_FILE, DATABASE_PORT, Scenario
from tests.everyfault.long_forms.dependencies.default_cases import list_case_names, run_until_first_case
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import Run, delete_runs, list_surprises, run_once, store_run

DEFAULT_REPEAT_COUNT = 2
"""How often a correct service gets the cases at its calls again, after its full run."""


def count_default_runs(scenario: Scenario) -> int:
    """Return the number of runs that `check_scenario` stores by default for a correct service that passes."""
    return 1 if scenario.only_faults else 1 + DEFAULT_REPEAT_COUNT


def check_scenario(scenario: Scenario, directory: Path, repeat_count: int) -> Iterator[str]:
    """Print and store the result of each run, and yield what was not expected."""
    with prepare_service(scenario) as service:
        installation = Installation(service, directory)
        delete_runs(installation)
        if service.lossy_cases:
            surprises = _check_lossy_service(installation)
        elif scenario.only_faults:
            surprises = _check_named_faults(installation, scenario.only_faults)
        else:
            surprises = _check_correct_service(installation, scenario.call_faults, repeat_count)
        yield from (f"{service.name}: {line}" for line in surprises)


@contextmanager
def prepare_service(scenario: Scenario) -> Iterator[Service]:
    """Run the scenario's database, if any, and yield the service with that port and certificate."""
    if scenario.start_database is None:
        yield scenario.service
        return
    with scenario.start_database() as database:
        program = scenario.service.program
        options = [option.replace(DATABASE_PORT, str(database.port)) for option in program.options]
        arguments = [argument.replace(CA_FILE, str(database.ca_file)) for argument in program.arguments]
        yield scenario.service._replace(program=program._replace(options=options, arguments=arguments))


def _check_lossy_service(installation: Installation) -> Iterator[str]:
    case_name = installation.service.lossy_cases
    run = run_once(installation, "--faults", case_name)
    _record_run(installation, "case", run, run.summarize())
    yield from list_surprises(installation.service, run)
    if not run.has_verdict:
        return

    selection = run_until_first_case(installation)
    default_names = list_case_names(selection)
    _record_run(installation, "selection", selection, f"{len(default_names)} cases, in {selection.seconds:.0f} s")
    if case_name not in default_names:
        yield f"{case_name} is not among the default cases: {', '.join(default_names) or 'none'}"


def _check_named_faults(installation: Installation, faults: str) -> Iterator[str]:
    run = run_once(installation, "--faults", faults)
    _record_run(installation, "named", run, run.summarize())
    yield from list_surprises(installation.service, run)


def _check_correct_service(installation: Installation, faults: Sequence[str], repeat_count: int) -> Iterator[str]:
    repeats = {f"calls-{number}": ["--faults", ",".join(faults)] for number in range(1, repeat_count + 1)}
    for name, options in {"full": [], **repeats}.items():
        run = run_once(installation, *options)
        _record_run(installation, name, run, run.summarize())
        yield from (f"{name}: {line}" for line in list_surprises(installation.service, run))
        if not run.has_verdict:
            return
        # Parameters may follow the name of a fault.
        counted_faults = {case["fault"].split()[0] for case in run.cases if case["outcome"] != "not-met"}
        yield from (f"{name}: no case of {fault} has triggered" for fault in faults if fault not in counted_faults)


def _record_run(installation: Installation, name: str, run: Run, summary: str) -> None:
    store_run(installation, name, run)
    print(f"{installation.service.name}: {name}: {summary}", flush=True)

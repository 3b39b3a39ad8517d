"""Runs the trials of a service, and compares them with the expected verdict."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from tests.everyfault.long_forms.recording import record_entry
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import list_surprises, run_service

FORM_NAME = "services-test"
INSTANCES_LABEL = "two-instances"
_INSTANCE_FAULTS = ("handover", "takeover")


def check_service(installation: Installation, run_count: int) -> Iterator[str]:
    """Store the trials of a service, and yield what was not expected. A lossy service gets only one trial."""
    service = installation.service
    with record_entry(FORM_NAME, service.name, service.program.framework, installation.directory) as recorder:
        for number in range(1, 1 + (1 if service.lossy_cases else run_count)):
            trial = recorder.run_trial(f"full-{number}", partial(run_service, installation))
            yield from list_surprises(service, trial)
            if not trial.has_verdict:
                return
        if service.runs_with_two_instances:
            trial = recorder.run_trial(
                INSTANCES_LABEL,
                partial(run_service, installation, "--instances", "2", faults=",".join(_INSTANCE_FAULTS)),
                list_remarks=lambda run: run.describe_unmet_faults(_INSTANCE_FAULTS),
            )
            yield from list_surprises(service, trial)

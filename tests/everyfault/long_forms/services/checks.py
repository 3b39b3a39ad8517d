"""Runs the trials of a service, and compares them with the expected verdict."""

from __future__ import annotations

from collections.abc import Iterator

from tests.everyfault.long_forms.recording import Recorder, record_entry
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
            trial = recorder.add(f"full-{number}", run_service(installation))
            yield from list_surprises(service, trial)
            if not trial.has_verdict:
                return
        if service.runs_with_two_instances:
            yield from _check_two_instances(installation, recorder)


def _check_two_instances(installation: Installation, recorder: Recorder) -> Iterator[str]:
    run = run_service(installation, "--instances", "2", faults=",".join(_INSTANCE_FAULTS))
    unmet_faults = run.list_unmet_faults(_INSTANCE_FAULTS) if run.has_verdict else []
    trial = recorder.add(INSTANCES_LABEL, run, remarks=tuple(f"`{fault}` is not met" for fault in unmet_faults))
    yield from list_surprises(installation.service, trial)
    yield from (f"{trial.entry}: {trial.label}: {remark}" for remark in trial.remarks)

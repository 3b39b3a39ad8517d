"""The run of a service with two instances. It is stored apart, since the table times only the default cases."""

from __future__ import annotations

from collections.abc import Iterator

from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import Run, list_surprises, read_run, run_once, write_run

_FAULTS = ("handover", "takeover")
INSTANCE_OPTIONS = ("--instances", "2", "--faults", ",".join(_FAULTS))
_FILE_NAME = "instances.json"


def run_two_instances(installation: Installation) -> Run:
    """Judge a service with two instances, and replace the stored run."""
    path = installation.directory / _FILE_NAME
    path.unlink(missing_ok=True)
    run = run_once(installation, *INSTANCE_OPTIONS)
    write_run(path, run)
    return run


def load_instance_run(installation: Installation) -> Run | None:
    """Return the stored run with two instances, if there is one."""
    path = installation.directory / _FILE_NAME
    return read_run(path) if path.exists() else None


def list_unmet_faults(run: Run) -> list[str]:
    """Return the faults of two instances that have no counted case."""
    counted_faults = {case["fault"] for case in run.cases if case["outcome"] != "not-met"}
    return [fault for fault in _FAULTS if fault not in counted_faults]


def list_instance_surprises(service: Service, run: Run) -> Iterator[str]:
    """Yield the surprises of any run, and a line for each case that does not count."""
    yield from list_surprises(service, run)
    if run.has_verdict:
        yield from (f"no case of {fault} counts" for fault in list_unmet_faults(run))

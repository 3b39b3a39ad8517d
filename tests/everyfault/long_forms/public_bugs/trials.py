"""Runs a variant of a bug beside its dependency, with the options that all bugs share."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path

from tests.everyfault.long_forms.databases import start_mariadb
from tests.everyfault.long_forms.dependencies.catalog import Scenario
from tests.everyfault.long_forms.dependencies.checks import prepare_service
from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.schema_registry import serve_schema
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import Run, run_once, store_run

OPTIONS = ("--instances", "2", "--fail-fast", "--timeout", "30")


def run_trial(bug: Bug, service: Service, directory: Path) -> Run:
    """Judge an installed service of a bug, and store the run."""
    scenario = Scenario(service, start_mariadb if bug.dependency == "database" else None)
    registry = serve_schema() if bug.dependency == "schema-registry" else nullcontext()
    with registry, prepare_service(scenario) as prepared_service:
        installation = Installation(prepared_service, directory)
        run = run_once(installation, *OPTIONS)
    store_run(installation, "1", run)
    return run

"""Runs a variant of a bug on plain Kafka, and then under ``every-fault`` with the options that all bugs share."""

from __future__ import annotations

import traceback
from collections.abc import Iterator
from contextlib import nullcontext
from functools import partial
from pathlib import Path

from scripts.long_forms.parts import measure_once
from tests.everyfault.long_forms.databases import start_mariadb
from tests.everyfault.long_forms.dependencies.catalog import Scenario
from tests.everyfault.long_forms.dependencies.checks import prepare_service
from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.reproductions import reproduce
from tests.everyfault.long_forms.public_bugs.results import list_surprises
from tests.everyfault.long_forms.public_bugs.schema_registry import serve_schema
from tests.everyfault.long_forms.recording import record_entry
from tests.everyfault.long_forms.runs import Run
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import run_service

FORM_NAME = "public-bugs-test"
OPTIONS = ("--instances", "2", "--fail-fast", "--timeout", "30")


def check_variant(bug: Bug, service: Service, directory: Path) -> Iterator[str]:
    """Store the row of an installed variant, and yield what was not expected."""
    installation = Installation(service, directory)
    try:
        delivery = measure_once(f"{service.name}: plain Kafka", partial(reproduce, bug, installation))
    except Exception as error:
        # The other variants take hours, and do not depend on this one.
        traceback.print_exc()
        yield f"{service.name}: the reproduction has failed: {error}"
        return
    with record_entry(FORM_NAME, service.name, service.program.framework, installation.directory) as recorder:
        judge = partial(_run_beside_dependency, bug, service, directory)
        yield from list_surprises(bug, service, recorder.run_trial("full", judge, plain_kafka=delivery))


def _run_beside_dependency(bug: Bug, service: Service, directory: Path) -> Run:
    scenario = Scenario(service, start_mariadb if bug.dependency == "database" else None)
    registry = serve_schema() if bug.dependency == "schema-registry" else nullcontext()
    with registry, prepare_service(scenario) as prepared_service:
        return run_service(Installation(prepared_service, directory), *OPTIONS)

"""Runs a variant of a bug on plain Kafka, and stores how many orders got an invoice."""

from __future__ import annotations

import json
from collections.abc import Iterator

from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Delivery, deploy
from tests.everyfault.long_forms.services.installation import Installation

MAX_ATTEMPTS = 3
"""Some bugs are races, so a faulty variant that delivers everything gets another attempt."""
_FILE_NAME = "plain-kafka.json"


def reproduce(bug: Bug, installation: Installation) -> Delivery:
    """Apply the bug's trigger to an installed variant, and replace the stored result."""
    path = installation.directory / _FILE_NAME
    path.unlink(missing_ok=True)
    for _ in range(MAX_ATTEMPTS if bug.affects(installation.service) else 1):
        with deploy(installation.build_command()) as deployment:
            bug.reproduce(deployment)
            delivery = deployment.wait_for_invoices()
        if not delivery.is_complete:
            break
    path.write_text(json.dumps(delivery._asdict()), "utf-8")
    return delivery


def check_delivery(delivery: Delivery, *, is_faulty: bool) -> Iterator[str]:
    """Yield a line unless a faulty variant has delivered only some orders, or a repaired one all."""
    if not delivery.invoice_count:
        yield "a service delivers nothing on plain Kafka, so it may not work at all"
    elif is_faulty and delivery.is_complete:
        yield "the bug does not reproduce on plain Kafka"
    elif not is_faulty and not delivery.is_complete:
        yield f"the repaired service delivers only {delivery} orders on plain Kafka"


def load_delivery(installation: Installation) -> Delivery | None:
    """Return the stored result of a variant, if there is one."""
    path = installation.directory / _FILE_NAME
    return Delivery(**json.loads(path.read_text("utf-8"))) if path.exists() else None

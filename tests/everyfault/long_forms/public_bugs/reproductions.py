"""Runs a variant of a bug on plain Kafka, and counts how many orders got an invoice."""

from __future__ import annotations

import gc
from collections.abc import Iterator

from tests.everyfault.long_forms.public_bugs.catalog import Bug
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Delivery, deploy
from tests.everyfault.long_forms.services.installation import Installation

MAX_ATTEMPTS = 3
"""Some bugs are races, so a faulty variant that delivers everything gets another attempt."""


def reproduce(bug: Bug, installation: Installation) -> Delivery:
    """Apply the bug's trigger to an installed variant, and print what the variant has delivered."""
    for _ in range(MAX_ATTEMPTS if bug.affects(installation.service) else 1):
        delivery = _apply_trigger(bug, installation)
        # Until the deployment's clients are freed, they connect to whatever listens at its port next.
        gc.collect()
        print(f"{installation.service.name}: delivers {delivery} on plain Kafka", flush=True)
        if not delivery.is_complete:
            break
    return delivery


def _apply_trigger(bug: Bug, installation: Installation) -> Delivery:
    with deploy(installation.build_command()) as deployment:
        bug.reproduce(deployment)
        return deployment.wait_for_invoices()


def check_delivery(delivery: Delivery, *, is_faulty: bool) -> Iterator[str]:
    """Yield a line unless a faulty variant has delivered only some orders, or a repaired one all."""
    if not delivery.invoice_count:
        yield "a service delivers nothing on plain Kafka, so it may not work at all"
    elif is_faulty and delivery.is_complete:
        yield "the bug does not reproduce on plain Kafka"
    elif not is_faulty and not delivery.is_complete:
        yield f"the repaired service delivers only {delivery} orders on plain Kafka"

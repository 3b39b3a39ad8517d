"""Chooses between the two modes: `admin` without real brokers, and `delivery` with them."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.event_loops import unwrap_exception_group
from mockcontroller.failure_points.admin.trial import run_admin_trial
from mockcontroller.failure_points.settings import Settings

if TYPE_CHECKING:
    from mockcontroller.failure_points.process.client_under_test import ClientUnderTest
    from mockcontroller.failure_points.report.case_runs import Progress
    from mockcontroller.failure_points.report.results import Report


async def run_every_fault(
    subject: ClientUnderTest,
    options: Mapping[str, Any],
    settings: Settings,
    report: Callable[[Progress], None] = lambda _: None,
    setup: ClientUnderTest | None = None,
) -> Report:
    """Run the client ``subject`` with each fault that the settings select, and return the results.

    Each cluster has the mock ``options``, and starts in the state that ``setup`` leaves. ``report`` gets the progress.
    With real brokers, the package ``delivery`` runs the cases instead, and judges the client's records.

    Raises `OptionError` if an option is invalid, and `BaselineFailedError` if the client fails without faults.
    Raises `TimeoutError` if a cluster does not settle.
    """
    has_real_brokers = bool(options.get("real_brokers"))
    settings.check(has_real_brokers=has_real_brokers)
    # Warnings about injected faults are expected, so they are dropped unless the program configures logging.
    logging.getLogger("mockcontroller").addHandler(logging.NullHandler())
    with unwrap_exception_group():
        if has_real_brokers:
            from mockcontroller.failure_points.delivery.trial import run_delivery_trial

            return await run_delivery_trial(subject, options, settings, report, setup)
        return await run_admin_trial(subject, options, settings, report, setup)

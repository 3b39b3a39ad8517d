"""Chooses between the two modes: `admin` without real brokers, and `delivery` with them."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from everyfault.admin.settings import AdminSettings
from everyfault.admin.trial import run_admin_trial
from everyfault.application.faults.syntax import check_admin_faults, check_call_faults, check_delivery_faults
from everyfault.application.model.settings import COMMAND_SETTINGS, DeliverySettings
from everyfault.application.subject.application import build_command, has_own_state
from everyfault.cases.errors import BaselineFailedError
from everyfault.cases.fault_specs import reject_item_error
from everyfault.cases.limits import check_minimums
from everyfault.process.client_under_test import ClientUnderTest, Command
from everyfault.process.commands import parse_command
from everyfault.report.monitor import Monitor
from everyfault.report.redaction import Redactor
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller.node.errors import RealBrokerError
from mockcontroller.options.mock_only import MockOnly
from mockcontroller.options.table import flag, selects_real_nodes

if TYPE_CHECKING:
    from everyfault.report.results import Report

AnySettings = AdminSettings | DeliverySettings

SETTING_DEFAULTS = AdminSettings._field_defaults | DeliverySettings._field_defaults
"""The default of each setting of every-fault itself, in both modes. All other options configure the mock cluster."""

TRIAL_ERRORS = (BaselineFailedError, DirectoryError, RealBrokerError, TimeoutError)
"""The errors with which a trial that has valid options can end."""


def build_settings(values: Mapping[str, Any], options: Mapping[str, Any]) -> AnySettings:
    """Return the settings of the mode that the mock's ``options`` select.

    Raises `OptionError` if a value is invalid, or would have no effect in that mode.
    """
    values = {**SETTING_DEFAULTS, **values}
    check_minimums(values)
    return _build_delivery_settings(values) if options.get("real_brokers") else _build_admin_settings(values)


def _build_admin_settings(values: Mapping[str, Any]) -> AdminSettings:
    if values["faults"] is not None:
        check_admin_faults(values["faults"])
    for name, default in DeliverySettings._field_defaults.items():
        if name not in AdminSettings._fields and values[name] != default:
            alternative = " 1 or more" if values["service"] else " or --service"
            raise OptionError(f"{flag(name)} requires --real-brokers{alternative}")
    return AdminSettings(**{name: values[name] for name in AdminSettings._fields})


def _build_delivery_settings(values: Mapping[str, Any]) -> DeliverySettings:
    if values["jobs"] > 1:
        raise OptionError("--jobs: with --real-brokers, the cases share one cluster and run one at a time")
    if values["compare_output"] is not None:
        option = "--compare-output" if values["compare_output"] else "--no-compare-output"
        raise OptionError(
            f"{option}: with --real-brokers, the output is compared unless the command has {{output_topic}}"
        )
    settings = DeliverySettings(**{name: values[name] for name in DeliverySettings._fields})
    settings.check()
    if settings.named_faults is not None:
        reject_item_error(settings.named_faults)
        check_delivery_faults(settings.named_faults, is_service=settings.service, instances=settings.instances)
        check_call_faults(settings.named_faults, settings.list_dependencies())
    return settings


def build_setup(value: str | Sequence[str], client: ClientUnderTest, settings: AnySettings) -> Command:
    """Return the command of ``--setup``.

    The command normally needs a placeholder for the cluster's address. The placeholder is optional if the application
    has state outside Kafka, since the setup may then prepare only files or a database.
    """
    may_be_local = (
        isinstance(settings, DeliverySettings) and isinstance(client, Command) and has_own_state(client, settings)
    )
    return parse_command("--setup", value, needs_address=not may_be_local)


def list_commands(client: ClientUnderTest, setup: ClientUnderTest | None, settings: AnySettings) -> list[Command]:
    """Return the commands of a trial: the client, the setup, ``--input-command`` and ``--output-command``.

    Functions are left out. Raises `OptionError` if one of the last two commands is invalid.
    """
    others = [build_command(settings, name) for name in COMMAND_SETTINGS if isinstance(settings, DeliverySettings)]
    return [command for command in (client, setup, *others) if isinstance(command, Command)]


def build_redactor(options: Mapping[str, Any], commands: Sequence[Command]) -> Redactor:
    """Return the redactor for the reports of a trial."""
    return Redactor(options, [word for command in commands for word in command.words])


async def run_trial(
    client: ClientUnderTest,
    options: Mapping[str, Any],
    settings: AnySettings,
    monitor: Monitor,
    setup: ClientUnderTest | None,
) -> Report:
    """Run the client with each fault that ``settings`` select, and return the report.

    ``settings`` must come from `build_settings`. Each cluster is a mock with the given ``options``, and starts in the
    state that ``setup`` leaves.

    Raises `OptionError` if an option is invalid, and `BaselineFailedError` if the client fails without faults. Raises
    `TimeoutError` if a cluster does not settle, and ``MockOnlyError`` if the environment selects real nodes.
    """
    if selects_real_nodes(options):
        raise MockOnly.EVERY_FAULT.build_error()
    # Warnings about injected faults are expected, so they are dropped unless the program configures logging.
    logging.getLogger("mockcontroller").addHandler(logging.NullHandler())
    with unwrap_exception_group():
        if isinstance(settings, DeliverySettings):
            from everyfault.application.trial import run_delivery_trial

            return await run_delivery_trial(client, options, settings, monitor, setup)
        return await run_admin_trial(client, options, settings, monitor, setup)

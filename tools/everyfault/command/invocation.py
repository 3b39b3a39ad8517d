"""Checks the options of ``every-fault``, runs its trial, and writes the reports."""

from __future__ import annotations

import argparse
import signal
import sys
from collections.abc import Sequence
from contextlib import redirect_stderr
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, TextIO, cast

import trio

from everyfault.command.output import ReportOptions, TolerantStream, print_failure
from everyfault.command.parser import PROGRAM
from everyfault.command.progress import show_progress
from everyfault.command.signals import Interruption, list_hangups
from everyfault.entry_points import SETTINGS, add_broker_listener, add_real_brokers, mock_options
from everyfault.modes import (
    TRIAL_ERRORS,
    AnySettings,
    build_redactor,
    build_settings,
    build_setup,
    list_commands,
    run_trial,
)
from everyfault.process.commands import build_client
from everyfault.report.redaction import Redactor
from everyfault.report.title import name_program
from kafkaproto.tools.arguments import USAGE
from mockcontroller.options.table import MockOnlyError, check

if TYPE_CHECKING:
    from everyfault.process.client_under_test import Command
    from everyfault.report.results import Report

EXIT_RIGHT = 0
"""The exit code if all cases passed."""
EXIT_WRONG = 1
"""The exit code if a case failed, or a risk fails the trial."""
EXIT_USAGE = USAGE

_EXIT_SIGNAL_BASE = 128
"""By shell convention, a process that a signal ends exits with this value plus the signal's number."""


class _Invocation(NamedTuple):
    """The checked command line. ``options`` are the mock's."""

    client: Command
    setup: Command | None
    options: dict[str, Any]
    settings: AnySettings
    reports: ReportOptions
    redactor: Redactor


def run_invocation(parser: argparse.ArgumentParser, option_values: dict[str, Any], command: Sequence[str]) -> int:
    """Run the trial of a parsed command line, and return the exit code. Raises ``SystemExit`` as `main` does."""
    try:
        invocation = _build_invocation(option_values, command)
        invocation.reports.prepare()
    except ValueError as error:
        parser.error(str(error))

    interruption = Interruption()
    stderr = cast("TextIO", TolerantStream(sys.stderr))
    # This lasts until the reports are written, so that a repeated Ctrl-C cannot discard them.
    with interruption.defer(signal.SIGINT, *list_hangups()), redirect_stderr(stderr):
        exit_code = _run_and_report(parser, invocation, interruption)
    if interruption.signal_number is not None:
        raise SystemExit(_EXIT_SIGNAL_BASE + interruption.signal_number)
    return exit_code


def _build_invocation(option_values: dict[str, Any], command: Sequence[str]) -> _Invocation:
    """Raises `ValueError` for an invalid option."""
    # The options of the reports, the cases and the setup are removed in turn, which leaves those of the mock.
    reports = ReportOptions(*map(option_values.pop, ReportOptions._fields))
    setting_values = {name: option_values.pop(name) for name in SETTINGS}
    setup_text = option_values.pop("setup")

    option_values = add_real_brokers(option_values, setting_values)
    given_options = mock_options(option_values)
    settings = build_settings(setting_values, given_options)
    client = build_client(command, given_options)
    setup = None if setup_text is None else build_setup(setup_text, client, settings)
    commands = list_commands(client, setup, settings)
    options = mock_options(add_broker_listener(option_values, commands))
    check(options)
    redactor = build_redactor(options, commands)
    return _Invocation(client, setup, options, settings, reports, redactor)


def _run_trial(parser: argparse.ArgumentParser, invocation: _Invocation, interruption: Interruption) -> Report | None:
    """Return the report, or print why there is none."""
    client, setup, options, settings, _, redactor = invocation
    try:
        with redactor.output_secrets.activate(), show_progress(settings, redactor) as monitor:
            run = partial(run_trial, client, options, settings, monitor, setup)
            report = trio.run(interruption.run, run, monitor)
    except TRIAL_ERRORS as error:
        print_failure(PROGRAM, redactor.text(str(error)))
        return None
    except (ValueError, OSError, MockOnlyError) as error:
        parser.error(redactor.text(str(error)))
    if report is None:
        print_failure(PROGRAM, "interrupted before the first case, so no case ran")
    return report


def _run_and_report(parser: argparse.ArgumentParser, invocation: _Invocation, interruption: Interruption) -> int:
    """Run the trial, write its reports without secrets, and return the exit code."""
    with interruption.defer(signal.SIGTERM):
        report = _run_trial(parser, invocation, interruption)
    # From here on SIGTERM ends the process, since a pager or a named pipe can stall a report.
    if report is None:
        return EXIT_USAGE
    report = invocation.redactor.report(report)
    errors = invocation.reports.write_files(report, name_program(invocation.client.words))
    errors += invocation.reports.print_report(report)
    if report.error is not None:
        errors.insert(0, report.error)
    for error in errors:
        print_failure(PROGRAM, error)
    if report.has_failed:
        return EXIT_WRONG
    return EXIT_USAGE if errors else EXIT_RIGHT

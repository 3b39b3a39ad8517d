"""``mock-controller every-fault`` runs a command once for each fault at each of its requests."""

from __future__ import annotations

import json
import shlex
import signal
import sys
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import USAGE
from kafkaproto.tools.runner import print_error
from kafkaupgrade.text.wording import format_count
from mockcontroller.command.every_fault_parser import NAME, build_parser
from mockcontroller.options.table import check

if TYPE_CHECKING:
    from collections.abc import Iterator

    from mockcontroller.failure_points.process.client_under_test import Command
    from mockcontroller.failure_points.report.case_runs import Progress
    from mockcontroller.failure_points.report.results import Report

EXIT_RIGHT = 0
"""The exit code if all cases passed."""
EXIT_WRONG = 1
"""The exit code if a case failed."""
EXIT_USAGE = USAGE

_EXIT_SIGNAL_BASE = 128
"""By shell convention, a process that a signal ends exits with this value plus the signal's number."""


def main(argv: Sequence[str]) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and invalid options.
    """
    own_arguments, command = _split_at_dashes(argv)
    parser = build_parser()
    wants_help = "-h" in own_arguments or "--help" in own_arguments
    # Without a command the arguments are not parsed, so that the error is about the missing command.
    arguments_to_parse = own_arguments if command or wants_help else []
    option_values = vars(parser.parse_args(arguments_to_parse))
    if not command:
        parser.error("expected a command after two dashes: every-fault -- COMMAND {bootstrap_controller}")

    # The options of the reports, the cases and the setup are removed in turn, which leaves those of the mock.
    report_options = {name: option_values.pop(name) for name in ("form", "junit_xml", "html")}

    # Imported late, since --help does not need them.
    from kafkaproto.kraft.log_reading.errors import DirectoryError
    from mockcontroller.failure_points.cases.errors import BaselineFailedError
    from mockcontroller.failure_points.every_fault import SETTINGS, add_broker_listener, mock_options
    from mockcontroller.failure_points.modes import build_settings, build_setup, list_commands, run_every_fault
    from mockcontroller.failure_points.process.commands import build_client
    from mockcontroller.failure_points.report.redaction import Redactor
    from mockcontroller.node.errors import RealBrokerError

    setting_values = {name: option_values.pop(name) for name in SETTINGS}
    try:
        setup_text = option_values.pop("setup")
        given_options = mock_options(option_values)
        client_under_test = build_client(command, given_options, keeps_stdout=setting_values["compare_output"])
        settings = build_settings(setting_values, given_options)
        setup = None if setup_text is None else build_setup(setup_text, client_under_test, settings)
        clients = list_commands(client_under_test, setup, settings)
        options = mock_options(add_broker_listener(option_values, clients))
        check(options)
        redactor = Redactor(options, _collect_arguments(clients))
    except ValueError as error:
        parser.error(str(error))

    try:
        is_long = settings.repeat > 1 or settings.pairs > 0 or bool(options.get("real_brokers"))
        with _show_progress(settings.repeat, announces=is_long) as on_progress:
            report = _run_until_signal(
                lambda: run_every_fault(client_under_test, options, settings, on_progress, setup)
            )
    except (BaselineFailedError, DirectoryError, RealBrokerError, TimeoutError) as error:
        print_error(NAME, redactor.text(str(error)))
        return EXIT_USAGE
    except (ValueError, OSError) as error:
        parser.error(str(error))

    report = redactor.report(report)
    _write_reports(
        report,
        own_arguments=[redactor.text(argument) for argument in own_arguments],
        command=[redactor.text(argument) for argument in command],
        **report_options,
    )
    if report.error is not None:
        print_error(NAME, report.error)
    if report.wrong:
        return EXIT_WRONG
    return EXIT_RIGHT if report.error is None else EXIT_USAGE


def _split_at_dashes(argv: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Return the arguments before ``--``, and the command after it. Without ``--`` the command is empty."""
    position = argv.index("--") if "--" in argv else len(argv)
    return argv[:position], argv[position + 1 :]


def _collect_arguments(clients: Iterable[Command]) -> list[str]:
    arguments: list[str] = []
    for client in clients:
        arguments.extend(client.words)
    return arguments


def _run_until_signal(run_cases: Callable[[], Awaitable[Report]]) -> Report:
    """Run the cases in trio and return their report.

    SIGTERM or SIGINT ends the running commands, and then raises ``SystemExit``.
    """
    import trio

    from kafkaproto.event_loops import unwrap_exception_group

    received_signals: list[int] = []
    reports: list[Report] = []

    async def cancel_on_signal(scope: trio.CancelScope) -> None:
        with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
            async for signal_number in signals:
                received_signals.append(signal_number)
                scope.cancel()

    async def run() -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(cancel_on_signal, nursery.cancel_scope)
            reports.append(await run_cases())
            nursery.cancel_scope.cancel()

    with unwrap_exception_group():
        trio.run(run)
    if received_signals:
        raise SystemExit(_EXIT_SIGNAL_BASE + received_signals[0])
    return reports[0]


@contextmanager
def _show_progress(repeat: int, *, announces: bool) -> Iterator[Callable[[Progress], None]]:
    """Yield a callback that shows the progress on stderr.

    With ``announces``, the callback first prints the number of runs. On a terminal it also draws a progress bar.
    """

    def announce(progress: Progress) -> None:
        if not progress.done and announces and progress.total * repeat > 1:
            cases = format_count(progress.total, "case")
            print_error(NAME, f"{cases}, at least {progress.total * repeat:,} runs of the command")

    if not sys.stderr.isatty():
        yield announce
        return

    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, TextColumn, TimeRemainingColumn
    from rich.progress import Progress as Bar

    columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Bar(*columns, console=Console(stderr=True), transient=True) as bar:
        task = bar.add_task("without faults", total=None)

        def show(progress: Progress) -> None:
            announce(progress)
            text = f"{progress.wrong} wrong" if progress.wrong else "trying"
            bar.update(task, completed=progress.done, total=progress.total, description=text)

        yield show


def _write_reports(
    report: Report,
    *,
    own_arguments: Sequence[str],
    command: Sequence[str],
    form: str,
    junit_xml: str | None,
    html: str | None,
) -> None:
    """Write the requested report files, and print the report to stdout as text or JSON."""
    from mockcontroller.failure_points.rerun_commands import format_rerun_commands

    rerun_commands = format_rerun_commands(report, own_arguments, command)

    if junit_xml is not None:
        from mockcontroller.failure_points.report.junit import write_junit

        write_junit(report, junit_xml, shlex.join(command))
    if html is not None:
        from mockcontroller.failure_points.report.page import write_page

        write_page(report, html, shlex.join(command), rerun_commands)
    if form == "json":
        print(json.dumps(report.as_json()))
        return

    from rich.console import Console

    from mockcontroller.failure_points.report.results import WIDE

    width = None if sys.stdout.isatty() else WIDE
    report.print_to(Console(width=width, highlight=False), rerun_commands)

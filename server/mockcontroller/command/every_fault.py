"""``mock-controller every-fault`` runs a command once for each fault at each of its requests."""

from __future__ import annotations

import argparse
import json
import shlex
import signal
import sys
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from kafkaproto.text_files import MAX_FILE_BYTES
from kafkaproto.tools.arguments import USAGE, OneLineParser
from kafkaproto.tools.runner import print_error
from mockcontroller.command.arguments import add_options
from mockcontroller.command.process import PROGRAM
from mockcontroller.options.table import GROUPS, check

if TYPE_CHECKING:
    from collections.abc import Iterator

    from mockcontroller.failure_points.case_runs import Progress
    from mockcontroller.failure_points.client_under_test import Command
    from mockcontroller.failure_points.report import Report

COMMAND = "every-fault"
_NAME = f"{PROGRAM} {COMMAND}"
EXIT_RIGHT = 0
"""The exit code if all cases passed."""
EXIT_WRONG = 1
"""The exit code if a case failed."""
EXIT_USAGE = USAGE

_EXIT_SIGNAL_BASE = 128
"""By shell convention, a process that a signal ends exits with this value plus the signal's number."""

_DEFAULT_TEXTS = {
    "nodes": "3000, 3001 and 3002, with --release and --behaviour",
    "broker_listen": "any free port if the command has {bootstrap_server}",
    "proxy_brokers": "on",
    "num_partitions": "1, or 2 with --real-brokers",
    "default_replication_factor": "1, or with --real-brokers their number, up to 3",
}
"""How ``--help`` describes the defaults that differ from those of a plain mock."""

_DESCRIPTION = """\
Runs an admin client against a mock of three controllers: first without faults, then once for each fault at
each of its requests, each time in a fresh cluster. The faults are a leader change, a leader crash, a connection
dropped before or after the change, and a follower's rejection; broker-errors in --faults adds errors such as
NOT_COORDINATOR. It reports where the command failed although the change was made, succeeded although it was not,
stopped halfway, or hung.

With --real-brokers it runs a producer, a consumer or an application that is both, and reports where records were
lost, duplicated or unexpected, and where it failed or hung. The faults are a lost request, a lost response, a
retriable error, a move of the leader or coordinator, and a crash of the application. The command must end by itself.

placeholders in the command:
  {bootstrap_controller}  the addresses of all controllers
  {bootstrap_server}      the broker listeners, over the same state
  {client_properties}     a file for --command-config, with --tls auto
  {directory:ID}          the directory id of that voter
  {input_topic}           with --real-brokers, a new topic with 20 numbered records, or those of --input
  {output_topic}          with --real-brokers, a new topic to judge; without it, the printed lines are judged
  {group}                 with --real-brokers, a new name for a group or a transactional id
"""

_EPILOG = """\
examples:
  mock-controller every-fault --register 9990=4.0 -- \\
      kafka-cluster unregister-controller --bootstrap-controller {bootstrap_controller} --id 9990
  mock-controller every-fault --real-brokers 2 -- \\
      python relay.py {bootstrap_server} {input_topic} {output_topic} {group}

exit codes: 0 all cases passed, 1 a case failed, 2 invalid options, or the command fails without any fault.
With --real-brokers, 2 also means that no fault triggered, or that the cluster failed.
"""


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
    from mockcontroller.failure_points.case_runs import BaselineFailedError
    from mockcontroller.failure_points.client_under_test import Command
    from mockcontroller.failure_points.every_fault import SETTINGS, add_broker_listener, mock_options
    from mockcontroller.failure_points.redaction import Redactor
    from mockcontroller.failure_points.runner import run_every_fault
    from mockcontroller.failure_points.settings import Settings
    from mockcontroller.node.errors import RealBrokerError

    settings = Settings(**{name: option_values.pop(name) for name in SETTINGS})
    try:
        client_under_test = Command(command, keeps_stdout=settings.compare_output)
        setup = _parse_setup(option_values.pop("setup"))
        clients = [client_under_test] if setup is None else [client_under_test, setup]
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
        print_error(_NAME, redactor.text(str(error)))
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
        print_error(_NAME, report.error)
    if report.wrong:
        return EXIT_WRONG
    return EXIT_RIGHT if report.error is None else EXIT_USAGE


def _split_at_dashes(argv: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Return the arguments before ``--``, and the command after it. Without ``--`` the command is empty."""
    position = argv.index("--") if "--" in argv else len(argv)
    return argv[:position], argv[position + 1 :]


def _parse_setup(text: str | None) -> Command | None:
    from mockcontroller.failure_points.client_under_test import Command

    if text is None:
        return None
    try:
        return Command(shlex.split(text))
    except ValueError as error:
        raise ValueError(f"--setup: {error}") from None


def _collect_arguments(clients: Iterable[Command]) -> list[str]:
    arguments: list[str] = []
    for client in clients:
        arguments.extend(client.words)
    return arguments


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = OneLineParser(
        prog=_NAME,
        usage=f"{_NAME} [options] -- COMMAND ... {{bootstrap_controller}} ...",
        description=_DESCRIPTION,
        epilog=_EPILOG,
        allow_abbrev=False,
    )
    _add_case_options(parser)
    _add_delivery_options(parser)
    _add_report_options(parser)
    _add_mock_options(parser)
    return parser


def _add_case_options(parser: argparse.ArgumentParser) -> None:
    from mockcontroller.failure_points.points import DEFAULT_DELIVERY_FAULTS, DEFAULT_FAULTS
    from mockcontroller.failure_points.settings import Settings

    defaults = Settings._field_defaults
    group = parser.add_argument_group("cases")
    group.add_argument(
        "--faults",
        metavar="FAULT,...",
        help="faults to inject, with the parameters of --fault; FAULT@REQUEST limits one to a request, "
        "as in elect@UnregisterController#1, and + combines two; with --real-brokers there are also move, "
        "crash[=before|after] and the slow broker-crash; "
        f"default: {DEFAULT_FAULTS}, or with --real-brokers {','.join(DEFAULT_DELIVERY_FAULTS)}",
    )
    group.add_argument(
        "--setup",
        metavar="COMMAND",
        help="run this command once, without faults, and start every run with its changes; it takes "
        "the same placeholders, and is split into arguments as by a shell; if it names a topic or the group of a "
        "run, it runs before each; default: none",
    )
    group.add_argument(
        "--compare-output",
        action="store_true",
        help="also compare standard output with that of the runs without faults",
    )
    group.add_argument(
        "--pairs",
        metavar="N",
        type=int,
        default=defaults["pairs"],
        help="also run this many random pairs of these faults; --seed repeats the choice; default: %(default)s",
    )
    group.add_argument(
        "--repeat",
        metavar="N",
        type=int,
        default=defaults["repeat"],
        help="runs per case; a failing case runs three times anyway, since some clients pick a node at "
        "random; default: %(default)s",
    )
    group.add_argument(
        "--timeout",
        metavar="SECONDS",
        type=float,
        default=defaults["timeout"],
        help="seconds after which a command counts as hung; Kafka's tools time out after 60; default: %(default)g",
    )
    group.add_argument(
        "--jobs",
        metavar="N",
        type=int,
        default=defaults["jobs"],
        help="commands to run in parallel; use 1 if they interfere with each other; default: the number of CPUs",
    )


def _add_delivery_options(parser: argparse.ArgumentParser) -> None:
    from mockcontroller.failure_points.settings import RECORD_PARTS, Settings

    defaults = Settings._field_defaults
    group = parser.add_argument_group("records, with --real-brokers")
    group.add_argument(
        "--exactly-once",
        action="store_true",
        help="duplicates are wrong, unless they come from running a command again that reads no input",
    )
    group.add_argument(
        "--input",
        metavar="FILE",
        help="fill {input_topic} with the lines of this file that are not blank, each with its line number as the key; "
        f"at most {MAX_FILE_BYTES // 2**20} MiB; default: the numbers 1 to 20",
    )
    group.add_argument(
        "--compare",
        choices=RECORD_PARTS,
        default=defaults["compare"],
        help="the part of each output record to compare, where record is key and value; headers, timestamps, "
        "partitions and order are never compared; default: %(default)s",
    )
    group.add_argument(
        "--compare-pattern",
        metavar="REGEX",
        help="compare only the first match in each value or line, or its groups; with --compare key, in each key; "
        "a line without a match is ignored, and such a record is compared whole; default: none",
    )
    group.add_argument(
        "--restarts",
        metavar="N",
        type=int,
        default=defaults["restarts"],
        help="how often a command that exits with an error runs again, as under a supervisor; default: %(default)s",
    )


def _add_report_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("reports")
    group.add_argument("--format", dest="form", choices=("text", "json"), default="text", help="default: %(default)s")
    group.add_argument("--junit-xml", metavar="FILE", help="also write a JUnit XML report")
    group.add_argument(
        "--html", metavar="FILE", help="also write an HTML report, with the requests that led to each fault"
    )


def _add_mock_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``mock-controller`` that apply to this command."""
    from mockcontroller.failure_points.every_fault import USABLE

    for heading, options in GROUPS.items():
        usable = [
            option._replace(otherwise=_DEFAULT_TEXTS.get(option.name, option.otherwise))
            for option in options
            if option.name in USABLE
        ]
        if usable:
            add_options(parser.add_argument_group(heading), usable)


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
            print_error(_NAME, f"{progress.total:,} cases, at least {progress.total * repeat:,} runs of the command")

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
        from mockcontroller.failure_points.junit import write_junit

        write_junit(report, junit_xml, shlex.join(command))
    if html is not None:
        from mockcontroller.failure_points.page import write_page

        write_page(report, html, shlex.join(command), rerun_commands)
    if form == "json":
        print(json.dumps(report.as_json()))
        return

    from rich.console import Console

    from mockcontroller.failure_points.report import WIDE

    width = None if sys.stdout.isatty() else WIDE
    report.print_to(Console(width=width, highlight=False), rerun_commands)

"""``mock-controller every-fault`` runs a command once for each fault at each of its requests."""

from __future__ import annotations

import argparse
import json
import shlex
import signal
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import USAGE, OneLineParser
from kafkaproto.tools.runner import print_error
from mockcontroller.command.arguments import add_options
from mockcontroller.command.process import PROGRAM
from mockcontroller.options.table import GROUPS, check

if TYPE_CHECKING:
    from collections.abc import Iterator

    from mockcontroller.failure_points.client_under_test import Command
    from mockcontroller.failure_points.report import Report, Result
    from mockcontroller.failure_points.runner import Progress

COMMAND = "every-fault"
_NAME = f"{PROGRAM} {COMMAND}"
EXIT_RIGHT, EXIT_WRONG, EXIT_USAGE = 0, 1, USAGE

_DESCRIPTION = """\
Runs an admin client against a mock of three controllers: first without faults, then once for each fault at
each of its requests, each time in a fresh cluster. The faults are a leader change, a leader crash, a connection
dropped before or after the change, and a follower's rejection; broker-errors in --faults adds errors such as
NOT_COORDINATOR. It reports where the command failed although the change was made, succeeded although it was not,
stopped halfway, or hung.

placeholders in the command:
  {bootstrap_controller}  the addresses of all controllers
  {bootstrap_server}      the broker listeners, over the same state
  {client_properties}     a file for --command-config, with --tls auto
  {directory:ID}          the directory id of that voter
"""

_EPILOG = """\
example:
  mock-controller every-fault --register 9990=4.0 -- \\
      kafka-cluster unregister-controller --bootstrap-controller {bootstrap_controller} --id 9990

exit codes: 0 all cases passed, 1 a case failed, 2 invalid options, or the command fails without any fault.
"""


def main(argv: Sequence[str]) -> int:
    """Run the command. Returns its exit code, or raises SystemExit for ``--help`` and invalid options."""
    own, command = _divided(argv)
    parser = build_parser()
    given = vars(parser.parse_args(own if command or {"-h", "--help"} & {*own} else []))
    if not command:
        parser.error("expected a command after two dashes: every-fault -- COMMAND {bootstrap_controller}")
    forms = {name: given.pop(name) for name in ("form", "junit_xml", "html")}

    # Imported late, since --help does not need them.
    from mockcontroller.failure_points.client_under_test import Command
    from mockcontroller.failure_points.every_fault import SETTINGS, mock_options
    from mockcontroller.failure_points.redaction import Redactor
    from mockcontroller.failure_points.runner import BaselineFailedError, Settings, run_every_fault

    settings = Settings(**{name: given.pop(name) for name in SETTINGS})
    try:
        subject = Command(command, keeps_stdout=settings.compare_output)
        setup = _parse_setup(given.pop("setup"))
        clients = [subject] if setup is None else [subject, setup]
        wants_broker = any(client.wants_broker for client in clients)
        options = mock_options({**({"broker_listen": "127.0.0.1:0"} if wants_broker else {}), **given})
        check(options)
        redactor = Redactor(options, [word for client in clients for word in client.words])
    except ValueError as error:
        parser.error(str(error))
    try:
        with _progress(settings.repeat, settings.pairs) as progress:
            report = _run(lambda: run_every_fault(subject, options, settings, progress, setup))
    except BaselineFailedError as error:
        print_error(_NAME, redactor.text(str(error)))
        return EXIT_USAGE
    except (ValueError, OSError) as error:
        parser.error(str(error))
    _tell(redactor.report(report), [*map(redactor.text, own)], [*map(redactor.text, command)], **forms)
    return EXIT_WRONG if report.wrong else EXIT_RIGHT


def _parse_setup(text: str | None) -> Command | None:
    from mockcontroller.failure_points.client_under_test import Command

    try:
        return None if text is None else Command(shlex.split(text))
    except ValueError as error:
        raise ValueError(f"--setup: {error}") from None


def _divided(argv: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    at = list(argv).index("--") if "--" in argv else len(argv)
    return argv[:at], argv[at + 1 :]


_DEFAULTS = {
    "nodes": "3000, 3001 and 3002, with --release and --behaviour",
    "broker_listen": "any free port if the command has {bootstrap_server}",
}
"""Defaults that differ from those of a plain mock."""


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    from mockcontroller.failure_points.every_fault import USABLE
    from mockcontroller.failure_points.runner import Settings

    parser = OneLineParser(
        prog=_NAME,
        usage=f"{_NAME} [options] -- COMMAND ... {{bootstrap_controller}} ...",
        description=_DESCRIPTION,
        epilog=_EPILOG,
        allow_abbrev=False,
    )
    usual = Settings._field_defaults
    group = parser.add_argument_group("cases")
    group.add_argument("--faults", metavar="FAULT,...", default=usual["faults"],
                       help=("faults to inject, with the parameters of --fault; FAULT@REQUEST limits one to a request, "
                       "as in elect@UnregisterController#1, and + combines two; default: %(default)s"))  # fmt: skip
    group.add_argument("--setup", metavar="COMMAND",
                       help=("run this command once, without faults, and start every run with its changes; it takes "
                       "the same placeholders, and is split into arguments as by a shell; default: none"))  # fmt: skip
    group.add_argument("--compare-output", action="store_true",
                       help="also compare standard output with that of the runs without faults")  # fmt: skip
    group.add_argument("--pairs", metavar="N", type=int, default=usual["pairs"],
                       help=("also run this many random pairs of these faults; --seed repeats the choice; default: "
                       "%(default)s"))  # fmt: skip
    group.add_argument("--repeat", metavar="N", type=int, default=usual["repeat"],
                       help=("runs per case; a failing case runs three times anyway, since some clients pick a node at "
                       "random; default: %(default)s"))  # fmt: skip
    group.add_argument("--timeout", metavar="SECONDS", type=float, default=usual["timeout"],
                       help=("seconds after which a command counts as hung; Kafka's tools time out after 60; default: "
                       "%(default)g"))  # fmt: skip
    group.add_argument("--jobs", metavar="N", type=int, default=usual["jobs"],
                       help=("commands to run in parallel; use 1 if they interfere with each other; default: the "
                       "number of CPUs"))  # fmt: skip
    group = parser.add_argument_group("reports")
    group.add_argument("--format", dest="form", choices=("text", "json"), default="text", help="default: %(default)s")
    group.add_argument("--junit-xml", metavar="FILE", help="also write a JUnit XML report")
    group.add_argument(
        "--html", metavar="FILE", help="also write an HTML report, with the requests that led to each fault"
    )
    for heading, options in GROUPS.items():
        usable = [
            option._replace(otherwise=_DEFAULTS.get(option.name, option.otherwise))
            for option in options
            if option.name in USABLE
        ]
        if usable:
            # Real brokers are parsed only so that the error can give the reason and the alternative.
            is_rejected = any(option.name == "real_brokers" for option in usable)
            add_options(parser.add_argument_group(heading), usable, hidden=is_rejected)
    return parser


def _run(tries: Callable[[], Awaitable[Report]]) -> Report:
    """Run it in trio. A signal ends the commands that run, and then this process."""
    import trio

    async def until_signal(scope: trio.CancelScope) -> None:
        with trio.open_signal_receiver(signal.SIGTERM, signal.SIGINT) as signals:
            async for received in signals:
                ended.append(received)
                scope.cancel()

    async def run() -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(until_signal, nursery.cancel_scope)
            found.append(await tries())
            nursery.cancel_scope.cancel()

    from mockcontroller.embedded.portal import unwrap_exception_group

    ended: list[int] = []
    found: list[Report] = []
    with unwrap_exception_group():
        trio.run(run)
    if ended:
        raise SystemExit(128 + ended[0])
    return found[0]


@contextmanager
def _progress(repeat: int, pairs: int) -> Iterator[Callable[[Progress], None]]:
    """Announce the number of runs if options multiply it, and show a progress bar on a terminal."""

    def announce(progress: Progress) -> None:
        if not progress.done and (repeat > 1 or pairs):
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


def _tell(
    report: Report, own: Sequence[str], command: Sequence[str], form: str, junit_xml: str | None, html: str | None
) -> None:
    again = _without(own, "--faults", "--pairs", "--repeat", "--format", "--junit-xml", "--html")
    commands = {
        result.name: shlex.join([PROGRAM, COMMAND, "--faults", result.name, *_often(result), *again, "--", *command])
        for result in report.results
    }
    if junit_xml is not None:
        from mockcontroller.failure_points.report import write_junit

        write_junit(report, junit_xml, shlex.join(command))
    if html is not None:
        from mockcontroller.failure_points.page import write_page

        write_page(report, html, shlex.join(command), commands)
    if form == "json":
        print(json.dumps(report.as_json()))
        return
    from rich.console import Console

    from mockcontroller.failure_points.report import WIDE

    width = None if sys.stdout.isatty() else WIDE
    report.print_to(Console(width=width, highlight=False), commands)


def _often(result: Result) -> Sequence[str]:
    """An intermittent failure needs several runs."""
    return () if result.wrong == result.tries else ("--repeat", "10")


def _without(words: Sequence[str], *options: str) -> list[str]:
    """The arguments without these options, each of which has a value."""
    kept: list[str] = []
    left_out = False
    for word in words:
        if left_out:
            left_out = False
        elif word in options:
            left_out = True
        elif word.partition("=")[0] not in options:
            kept.append(word)
    return kept

"""The command ``mock-controller``, which runs one mock controller, or several of one quorum.

It writes exactly one line to stdout, when it is ready. Everything else goes to stderr. The exit code is 0 after SIGTERM
or SIGINT, 1 if it can't serve, and 2 for invalid options. For 1 and 2, one line gives the reason.

Every test that starts a mock waits for the ready line, so modules are imported only when they are needed.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from typing import TYPE_CHECKING, Any

from kafkaproto.tools.arguments import OneLineParser
from mockcontroller.command.arguments import add_all_options
from mockcontroller.command.process import EXIT_FAILED, PROGRAM, Process, exit_on_signal, fail
from mockcontroller.logs import stdio
from mockcontroller.options.table import DEFAULT_RELEASE, MockOnlyError

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan

_DESCRIPTION = f"""\
Simulates the active KRaft controller of a Kafka cluster, for admin clients and real nodes.

subcommand (with its own --help):
  serve  create clusters on demand over HTTP

examples:
  mock-controller --register 9990=4.0
      Kafka {DEFAULT_RELEASE} with the stale registration of a 4.0 controller
  mock-controller --listen 127.0.0.1:0 --broker-listen 127.0.0.1:0
      a controller and a broker listener on free ports
  mock-controller --nodes 3000=4.2/patched,3001=4.2/vanilla --voters 3000,3001,3002
      two nodes of a quorum of three
"""

_EPILOG = """\
output:
  Once clients can connect, stdout gets one line of JSON and nothing else:
    {"event": "ready", "bootstrap_controller": "127.0.0.1:9093", "cluster_id": "...", "node_id": 3000}
  --nodes adds "nodes", --real-nodes adds "real_nodes", and a broker adds "bootstrap_server". The log goes
  to stderr, one line per request. SIGTERM or SIGINT stops the mock with exit code 0.

controller registrations:
  The states are active, decommissioned, unregistered. A stale registration never expires and blocks upgrades.
  Decommissioning marks it: it no longer counts, but may still be listed. Unregistering deletes it, from
  metadata.version 33 (4.4-IV2) on. A controller that still runs or restarts registers again, so
  stop the process first. A running controller that is marked stays marked until it restarts, and
  meanwhile the cluster may finalize levels that it does not support.
"""


COMMANDS = {"serve": "mockcontroller.command.serve"}
"""The subcommands and their modules."""


class _Parser(OneLineParser):
    """Adds the list of fault parameters to ``--help``."""

    def format_help(self) -> str:
        # Imported here to keep it out of an ordinary start.
        from mockcontroller.options.faults import format_parameter_help

        self.epilog = f"{format_parameter_help()}\n{_EPILOG}"
        return super().format_help()


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = _Parser(
        prog=PROGRAM,
        usage="%(prog)s [serve] [OPTIONS]",
        description=_DESCRIPTION,
        allow_abbrev=False,
    )
    add_all_options(parser)
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help``, ``--version`` and invalid options.
    """
    stdio.open_missing()
    arguments = sys.argv[1:] if argv is None else argv
    if arguments and arguments[0] in COMMANDS:
        command: Callable[[Sequence[str]], int] = import_module(COMMANDS[arguments[0]]).main
        return command(arguments[1:])
    if arguments and not arguments[0].startswith("-"):
        from mockcontroller.options.table import suggest_name

        build_parser().error(f"unknown command{suggest_name(arguments[0], COMMANDS)}")

    # There is hardly any garbage before the ready line, and looking for it would take a twelfth of the startup time.
    gc.disable()
    try:
        return _serve(arguments)
    finally:
        gc.enable()


def _serve(arguments: Sequence[str]) -> int:
    """Run the mock until it is stopped, and return the exit code."""
    exit_on_signal()
    parser = build_parser()
    option_values = vars(parser.parse_args(arguments))
    process = Process(parser, option_values)
    try:
        plan = _build_plan(parser, option_values)
        plan.limits.raise_descriptor_limit()
        return process.run(plan)
    except Exception:
        import logging

        logging.getLogger("mockcontroller").exception("the mock controller failed")
        return EXIT_FAILED


def _build_plan(parser: argparse.ArgumentParser, option_values: Mapping[str, Any]) -> Plan:
    """Build the plan of the cluster from the options.

    Raises ``SystemExit``, after one line on stderr, if the options are invalid or the stored metadata can't be used.
    """
    from mockcontroller.node.plan import STORED, Plan

    # Each error type is imported only if an option can cause it.
    load_errors: tuple[type[Exception], ...] = ()
    if option_values.keys() & STORED:
        from kafkaproto.kraft.log_reading.errors import DirectoryError

        load_errors = (DirectoryError,)
        if "from_controller" in option_values:
            from kafkaproto.client import ClientError

            load_errors += (ClientError,)
        # Unlike the rest of the startup, loading a log may create much garbage.
        gc.enable()

    try:
        plan = Plan.of(option_values)
    except (ValueError, MockOnlyError) as error:
        parser.error(str(error))
    except load_errors as error:
        raise SystemExit(fail(str(error))) from None

    # Nearly every object that is created from here to the ready line stays alive.
    gc.disable()
    return plan

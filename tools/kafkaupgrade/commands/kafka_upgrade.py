"""``kafka-upgrade``: checks a cluster, plans its upgrade, and verifies or carries out each step."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.runner import run_printing
from kafkaupgrade.commands import apply_command, clients_command, demo_command, gate_commands, upgrade_options
from kafkaupgrade.commands.terminal import WrappingParser, measure_width
from kafkaupgrade.facts.run_options import COMMAND_PLACEHOLDERS
from kafkaupgrade.rollout.command_line import CommandLine

if TYPE_CHECKING:
    from kafkaupgrade.assessment import Assessment

PROGRAM = gate_commands.PROGRAM

_PLACEHOLDERS = frozenset(f"{{{name}}}" for name in COMMAND_PLACEHOLDERS)
_HELP_OPTIONS = frozenset({"-h", "--help"})
_EXIT_CODES = "Exit codes: 0 passed; 1 blocked; 2 invalid options or an unreadable cluster; 3 incomplete."
_DESCRIPTION = f"""\
Checks a KRaft cluster (Kafka 3.3 or later) and plans its upgrade. Only apply changes the cluster.

  kafka-upgrade demo
  kafka-upgrade plan --bootstrap-controller HOST:9093 --release-version 4.4
  kafka-upgrade apply --bootstrap-controller HOST:9093 --release-version 4.4 -- ./restart-node {{host}} {{release}}
  kafka-upgrade clients --release-version 4.4 kafka-request.log*
  kafka-upgrade ok-to-stop --bootstrap-server HOST:9092 --node-id 1 --wait 600
  kafka-upgrade health --bootstrap-server HOST:9092 --wait 600

A complete report needs the controllers, the brokers, and CLUSTER_ACTION, DESCRIBE and DESCRIBE_CONFIGS
permission. With less access, it reports what it can read, and lists the rest.

{_EXIT_CODES}
"""
_COMMAND_SUMMARIES = {
    "check": "report what endangers the cluster, or blocks its upgrade",
    "plan": "the report, and the steps in a safe order",
    "apply": "carry out the plan, with your command to restart a node",
    "clients": "name the clients in request logs or packet captures that a release will reject",
    "ok-to-stop": "say whether a node can be stopped now without losing the majority or a partition",
    "health": "say whether every voter, broker, log directory and replica is up and caught up",
    "demo": "show a whole upgrade on simulated nodes",
}


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and errors.
    """
    arguments = list(sys.argv[1:] if argv is None else argv)
    restart_command: list[str] = []
    # argparse would drop a further "--" from COMMAND, and could take a stray word for its program.
    if arguments[:1] == ["apply"] and "--" in arguments:
        separator = arguments.index("--")
        arguments, restart_command = arguments[:separator], arguments[separator + 1 :]
    elif arguments[:1] == ["apply"]:
        _reject_command_without_separator(arguments)
    parser = build_parser()
    options = parser.parse_args(arguments)
    if options.command == "apply":
        known_options = parser.find_command_parser(options).collect_options()
        command_line = CommandLine([PROGRAM, *arguments], restart_command, known_options)
        return run_printing(lambda: apply_command.run(options, command_line))
    if options.command == "demo":
        demo_command.run()
    if options.command == "clients":
        return run_printing(lambda: clients_command.run(options))
    return run_printing(lambda: _run(options))


def _reject_command_without_separator(arguments: Sequence[str]) -> None:
    """Exit if ``apply`` has a COMMAND but no ``--``. The error quotes none of it, since it may hold a secret."""
    parser = build_parser()
    apply_parser = parser.find_command_parser(argparse.Namespace(command="apply"))
    message = "unexpected argument; if it is part of COMMAND, put COMMAND after --, as in: -- ./restart-node {host}"
    # An option that COMMAND shares with apply, such as --host, would take a placeholder as its value.
    if not _PLACEHOLDERS.isdisjoint(arguments) and _HELP_OPTIONS.isdisjoint(arguments):
        apply_parser.reject(message)
    _, unknown = parser.parse_known_args(arguments)
    if unknown and not unknown[0].startswith("-"):
        apply_parser.reject(message)


def build_parser() -> WrappingParser:
    """Build the argument parser, with a subparser for each command."""
    parser = WrappingParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    parser.set_defaults(verbose=False)
    subparsers = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    commands = {}
    for name, summary in _COMMAND_SUMMARIES.items():
        description = f"{summary.capitalize()}.\n\n{_EXIT_CODES}"
        commands[name] = subparsers.add_parser(name, help=summary, description=description, allow_abbrev=False)
        commands[name].program = PROGRAM

    _add_check_options(commands["check"])
    _add_plan_options(commands["plan"])
    apply_command.add_options(commands["apply"])
    clients_command.add_options(commands["clients"])
    gate_commands.add_stop_options(commands["ok-to-stop"])
    gate_commands.add_health_options(commands["health"])
    demo_command.describe(commands["demo"])
    return parser


def _add_check_options(parser: argparse.ArgumentParser) -> None:
    upgrade_options.add_source_options(parser)
    upgrade_options.add_report_options(parser)
    parser.epilog = "The first line says whether you can begin. The exit code is 1 until the target can be finalized."


def _add_plan_options(parser: argparse.ArgumentParser) -> None:
    _add_check_options(parser)
    upgrade_options.add_restart_all_option(parser)
    upgrade_options.add_batch_option(parser)
    parser.add_argument(
        "--downgrade", action="store_true", help="for a lower --release-version, plan the downgrade if Kafka allows it"
    )


def _run(options: argparse.Namespace) -> int:
    from kafkaproto.kraft.log_reading.replay import pause_gc

    is_gate = options.command in ("ok-to-stop", "health")
    assess = _assess_gate if is_gate else _assess
    if is_gate and (options.wait or options.stable_for):
        return _report(assess, options)
    # The facts of a single inspection live until the end, so a collection would visit all partitions and free nothing.
    with pause_gc():
        return _report(assess, options)


def _report(assess: Callable[[argparse.Namespace], Assessment], options: argparse.Namespace) -> int:
    """Call ``assess``, print its assessment, and return the exit code."""
    with upgrade_options.exit_on_error(PROGRAM):
        assessment = assess(options)
    upgrade_options.print_assessment(assessment, options.format, verbose=options.verbose)
    if options.command == "check" and options.format != "json":
        _print_exit_reason(assessment)
    return assessment.exit_code


def _print_exit_reason(assessment: Assessment) -> None:
    from kafkaupgrade.rendering.ticket import explain_exit_code
    from kafkaupgrade.text.document import wrap_paragraph

    if reason := explain_exit_code(assessment):
        print("", *wrap_paragraph(reason, measure_width(sys.stdout)), sep="\n")


def _assess(options: argparse.Namespace) -> Assessment:
    """Inspect the cluster or directory once, for the commands ``check`` and ``plan``."""
    from kafkaupgrade.assessment import check_cluster, plan_upgrade

    goal = upgrade_options.build_goal(options, PROGRAM)
    inputs = upgrade_options.build_inputs(options, PROGRAM)
    inputs["kafka_home"] = options.kafka_home
    facts = upgrade_options.inspect_source(options.source, inputs, PROGRAM)
    if options.command == "plan":
        return plan_upgrade(facts, goal)
    return check_cluster(facts, goal)


def _assess_gate(options: argparse.Namespace) -> Assessment:
    import trio

    return trio.run(gate_commands.run_gate, options)

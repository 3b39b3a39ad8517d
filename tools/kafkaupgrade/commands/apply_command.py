"""``kafka-upgrade apply``: its options, and the run that they describe."""

from __future__ import annotations

import argparse
import re
import shlex
from collections.abc import Iterable
from dataclasses import fields

from kafkaproto.tools.arguments import int32
from kafkaproto.tools.connection_options import add_bootstrap_addresses, add_connection_options
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.commands import upgrade_options
from kafkaupgrade.commands.gate_commands import PROGRAM
from kafkaupgrade.facts import gate_terms
from kafkaupgrade.facts.run_options import ACCEPT_FORMS, LEADER_CHOICES, RunOptions
from kafkaupgrade.rollout.command_line import CommandLine

_SHELL_OPERATOR = re.compile(r"[;|&<>\n]+")
_QUOTED_TEXT = re.compile(r"""\\[^\n]|'[^']*'|"(\\.|[^"\\])*\"""", re.DOTALL)

_DESCRIPTION = """\
Carry out the plan: restart the nodes with your COMMAND, verify each, and hold before an irreversible step.

  kafka-upgrade apply --bootstrap-server HOST:9092 --release-version 4.4 -- ./restart-node {host} {release}
  kafka-upgrade apply --bootstrap-server HOST:9092 --release-version 4.4 --finalize

COMMAND stops, installs and starts one node. It runs without a shell, and gets the restart as JSON on stdin.
Its arguments may have {node_id}, {host}, {roles} and {release}, which is a version or "keep".
The options of apply precede --, since COMMAND gets all that follows.

Exit codes: 0 completed, held or paused; 1 refused or failed; 2 invalid options, or an unreadable cluster or state file;
4 a manual step is next; 130 interrupted. The same command resumes.
"""


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``apply``. Each field of `RunOptions` is the destination of one."""
    parser.usage = "%(prog)s [OPTIONS] [-- COMMAND...]"
    parser.description = _DESCRIPTION
    parser.epilog = "The lock covers only the state file, not the cluster: let nobody else restart a node."
    parser.set_defaults(source=None)
    _add_goal_options(parser.add_argument_group("the goal"))
    _add_cluster_options(parser.add_argument_group("how it reaches the cluster"))
    _add_approval_options(parser.add_argument_group("what the run may do"))
    _add_restart_options(parser.add_argument_group("how it restarts nodes"))
    _add_verification_options(parser.add_argument_group("how it verifies nodes"))
    _add_limit_options(parser.add_argument_group("when it pauses; the same command goes on"))
    _add_planning_options(parser.add_argument_group("further input for the plan"))
    _add_output_options(parser.add_argument_group("what it prints"))


def _add_goal_options(group: argparse._ActionsContainer) -> None:
    upgrade_options.add_target_option(group, needs_target=False)
    upgrade_options.add_restart_all_option(group)
    upgrade_options.add_membership_options(group)


def _add_cluster_options(group: argparse._ActionsContainer) -> None:
    add_bootstrap_addresses(group)
    upgrade_options.add_client_options(group)
    add_connection_options(group)


def _add_approval_options(group: argparse._ActionsContainer) -> None:
    flags = {
        "--yes": "approve the plan without asking",
        "--dry-run": "print the values that COMMAND would get for each node, change nothing, and exit with 0 only if "
        "a run could begin",
        "--finalize": "finalize the features, or take another step after which you cannot roll back; after a restart, "
        "apply still holds once before such a step, so that you can watch the cluster first",
        "--replan": "approve the present plan in place of the one in the state file",
        "--confirm-snapshots": "each node has the metadata snapshot that an earlier run asked for",
    }
    for name, summary in flags.items():
        group.add_argument(name, action="store_true", help=summary)
    group.add_argument(
        "--accept",
        metavar="NAME",
        action="append",
        default=[],
        help=f"one of {ACCEPT_FORMS}; a run that lacks one prints it",
    )


def _add_restart_options(group: argparse._ActionsContainer) -> None:
    group.add_argument(
        "--host",
        dest="hosts",
        metavar="ID=HOST,...",
        type=_parse_hosts,
        action="extend",
        default=[],
        help="the {host} of these nodes; default: the first that each advertises",
    )
    group.add_argument(
        "--command-waits",
        action="store_true",
        help="COMMAND returns only after the new process has started; needed where Kafka cannot show a restart",
    )
    upgrade_options.add_batch_option(group)


def _add_verification_options(group: argparse._ActionsContainer) -> None:
    group.add_argument(
        "--wait",
        dest="wait_s",
        metavar="DURATION",
        type=upgrade_options.parse_duration,
        default=RunOptions.wait_s,
        help="how long each gate may take to pass, in seconds or with units, such as 10m; default: %(default)s",
    )
    group.add_argument(
        "--stable-for",
        dest="stable_for_s",
        metavar="DURATION",
        type=upgrade_options.parse_duration,
        default=RunOptions.stable_for_s,
        help="how long the cluster must stay healthy after a restart and before an irreversible step; "
        "default: %(default)s seconds",
    )
    group.add_argument(
        "--leaders",
        choices=LEADER_CHOICES,
        help="whether a restarted broker gets back the partitions that it led, after proving with one that it can "
        "lead, which usually takes 50 seconds; default: restore if Kafka rebalances by itself. A --stable-for "
        f"under {RunOptions.stable_for_s} seconds changes the default to keep, unless the proof fits into that time",
    )
    group.add_argument(
        "--verify",
        metavar="'COMMAND'",
        type=_parse_command,
        help="your own check, with the same placeholders and no shell; it must exit with 0 within --wait before the "
        "first restart, after each node, and before an irreversible step",
    )


def _add_limit_options(group: argparse._ActionsContainer) -> None:
    group.add_argument(
        "--max-nodes",
        metavar="N",
        type=upgrade_options.parse_count,
        help="pause once this run has verified N nodes; 1 tries the release on a single node",
    )
    group.add_argument(
        "--max-time",
        dest="max_time_s",
        metavar="DURATION",
        type=upgrade_options.parse_duration,
        help="begin no further restart after this time, such as 90s, 45m or 1h30m; a restart that has begun is "
        "finished and verified, so leave room for one",
    )
    group.add_argument(
        gate_terms.STATE_FILE,
        metavar="FILE",
        default=RunOptions.state_file,
        help="what the next run needs to resume; default: %(default)s",
    )


def _add_planning_options(group: argparse._ActionsContainer) -> None:
    upgrade_options.add_evidence_options(group)
    upgrade_options.add_supplementary_options(group)
    upgrade_options.add_validation_options(group)


def _add_output_options(group: argparse._ActionsContainer) -> None:
    upgrade_options.add_format_option(group, has_events=True)
    upgrade_options.add_verbose_option(group)


def _parse_command(text: str) -> list[str]:
    try:
        arguments = shlex.split(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error).lower()) from None
    if not arguments:
        raise argparse.ArgumentTypeError("expected a command")
    # As mere arguments, these would let the first program's success hide the failure of the second.
    if operator := _SHELL_OPERATOR.search(_QUOTED_TEXT.sub(" ", text.strip())):
        raise argparse.ArgumentTypeError(f"no shell interprets {operator[0]!r}; quote it, or use a script or sh -c")
    return arguments


def _parse_hosts(text: str) -> list[tuple[int, str]]:
    entries = [entry.partition("=") for entry in text.split(",")]
    if not all(separator for _, separator, _ in entries):
        raise argparse.ArgumentTypeError("expected a node id, an equals sign and a host")
    return [(int32(node_id.strip()), host.strip()) for node_id, _, host in entries]


def _map_hosts(entries: Iterable[tuple[int, str]]) -> dict[int, str]:
    hosts: dict[int, str] = {}
    for node_id, host in entries:
        if hosts.setdefault(node_id, host) != host:
            raise ToolError(f"--host {node_id}: this node has two hosts")
    return hosts


def run(options: argparse.Namespace, command_line: CommandLine) -> int:
    """Carry out the plan with the COMMAND of this line, and return the exit code."""
    from kafkaupgrade.commands.apply_output import EventPrinter, ask_operator, has_terminal_input
    from kafkaupgrade.rollout.entry_points import Console, apply_plan
    from kafkaupgrade.rollout.errors import RolloutError

    with upgrade_options.exit_on_error(PROGRAM):
        goal = upgrade_options.build_goal(options, PROGRAM)
        values = {field.name: getattr(options, field.name) for field in fields(RunOptions)}
        values["hosts"] = _map_hosts(options.hosts)
        inputs = upgrade_options.build_inputs(options, PROGRAM)
        with upgrade_options.show_inspection(None, inputs, PROGRAM) as callbacks:
            printer = EventPrinter(options.format, verbose=options.verbose)
            console = Console(
                command_line,
                on_tick=printer.show_wait if printer.has_terminal else None,
                on_output=printer.copy_output,
                confirm_changes=printer.ask_about_changes if has_terminal_input() and not options.yes else None,
            )

            def notify(text: str) -> None:
                printer.erase_wait()
                callbacks["on_notice"](text)

            try:
                ending = apply_plan(
                    goal,
                    command_line.command,
                    RunOptions(**values),
                    on_event=printer,
                    confirm=None if options.yes else ask_operator,
                    verify=options.verify,
                    kafka_home=options.kafka_home,
                    on_notice=notify,
                    _console=console,
                    **inputs,
                )
            except RolloutError as error:
                raise ToolError(str(error)) from None
            finally:
                printer.erase_wait()
    assert ending.exit_code is not None
    return ending.exit_code

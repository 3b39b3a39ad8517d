"""``kafka-upgrade``: checks a cluster, plans its upgrade, and says whether a node can stop. It changes nothing."""

from __future__ import annotations

import argparse
import math
import sys
from collections.abc import Callable, Sequence
from time import monotonic, sleep
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import OneLineParser, int32
from kafkaproto.tools.runner import print_error, run_printing
from mockcontroller.command import upgrade_options

if TYPE_CHECKING:
    from mockcontroller.upgrade.assessment import Assessment

PROGRAM = "kafka-upgrade"
LEADER_WAIT_S = 10.0
"""How long to wait for a leader. An election takes a few seconds, so after this time a report is more useful."""
RETRY_PAUSE_S = 1.0

_EXIT_CODES = "Exit codes: 0 passed; 1 blocked; 2 invalid options or an unreadable cluster; 3 incomplete."
_DESCRIPTION = f"""\
Checks a KRaft cluster (Kafka 3.3 or later) and plans its upgrade. It never changes the cluster.

  kafka-upgrade plan --bootstrap-controller HOST:9093 --release-version 4.4
  kafka-upgrade ok-to-stop --bootstrap-server HOST:9092 --node-id 1 --wait 600

A complete report needs the controllers, the brokers, and CLUSTER_ACTION, DESCRIBE and DESCRIBE_CONFIGS
permission. With less access, it reports what it can read, and lists the rest.

{_EXIT_CODES}
"""
_COMMAND_SUMMARIES = {
    "check": "report what endangers the cluster, or blocks its upgrade",
    "plan": "the report, and the steps in a safe order",
    "ok-to-stop": "say whether a node can be stopped now without losing the majority or a partition",
}


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and errors.
    """
    arguments = sys.argv[1:] if argv is None else argv
    options = build_parser().parse_args(arguments)
    return run_printing(lambda: _run(options))


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser, with a subparser for each command."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    subparsers = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    commands = {}
    for name, summary in _COMMAND_SUMMARIES.items():
        description = f"{summary.capitalize()}.\n\n{_EXIT_CODES}"
        commands[name] = subparsers.add_parser(name, help=summary, description=description, allow_abbrev=False)
        commands[name].program = PROGRAM

    _add_check_options(commands["check"])
    _add_plan_options(commands["plan"])
    _add_stop_options(commands["ok-to-stop"])
    return parser


def _add_check_options(parser: argparse.ArgumentParser) -> None:
    upgrade_options.add_source_options(parser)
    upgrade_options.add_goal_options(parser, needs_target=False)
    parser.add_argument(
        "--kafka-home",
        metavar="DIR",
        help="let the target's own binaries validate the configs and the metadata log, which needs a JDK: a Kafka "
        "installation, a directory of its jars, or auto to download them",
    )


def _add_plan_options(parser: argparse.ArgumentParser) -> None:
    _add_check_options(parser)
    parser.add_argument(
        "--downgrade", action="store_true", help="for a lower --release-version, plan the downgrade if Kafka allows it"
    )


def _add_stop_options(parser: argparse.ArgumentParser) -> None:
    parser.epilog = "This check takes no lock: stop one node at a time, and ask again before the next."
    parser.add_argument("--node-id", metavar="N", type=int32, required=True, help="the broker or controller to stop")
    parser.add_argument(
        "--wait", metavar="SECONDS", type=_parse_seconds, default=0.0, help="ask again until it passes; default: once"
    )
    parser.add_argument(
        "--accept-unavoidable",
        action="store_true",
        help="pass an outage that would occur even with every voter and replica running and in sync",
    )
    upgrade_options.add_source_options(parser, directory=False)


def _parse_seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = math.nan
    # NaN fails every comparison, so this also rejects text that is not a number.
    if not 0 <= seconds < math.inf:
        raise argparse.ArgumentTypeError(f"expected a number of seconds, not {text!r}")
    return seconds


def _run(options: argparse.Namespace) -> int:
    from mockcontroller.storage.replay import pause_gc

    if options.command == "ok-to-stop":
        return _report(_wait_for_stop, options)
    # The facts live until the end, so each collection would visit all partitions and free nothing.
    with pause_gc():
        return _report(_assess, options)


def _report(assess: Callable[[argparse.Namespace], Assessment], options: argparse.Namespace) -> int:
    """Call ``assess``, print its assessment, and return the exit code."""
    with upgrade_options.exit_on_error(PROGRAM):
        assessment = assess(options)
    upgrade_options.print_assessment(assessment, options.format)
    return assessment.exit_code


def _assess(options: argparse.Namespace) -> Assessment:
    """Inspect the cluster or directory once, for the commands ``check`` and ``plan``."""
    from mockcontroller.planner import check_cluster, plan_upgrade

    goal = upgrade_options.build_goal(options)
    inputs = upgrade_options.build_inputs(options, PROGRAM, leader_wait_s=LEADER_WAIT_S)
    inputs["kafka_home"] = options.kafka_home
    facts = upgrade_options.inspect_source(options.source, inputs, PROGRAM)
    if options.command == "plan":
        return plan_upgrade(facts, goal)
    return check_cluster(facts, goal)


def _wait_for_stop(options: argparse.Namespace) -> Assessment:
    """Inspect the cluster until the stop is safe, waiting cannot help, or the time is up."""
    from kafkaproto.client import ClientError
    from mockcontroller.planner import check_stop
    from mockcontroller.planner.partial_inspection import is_transient

    inputs = upgrade_options.build_inputs(options, PROGRAM, leader_wait_s=LEADER_WAIT_S)
    deadline = monotonic() + options.wait
    printed_reasons: set[str] = set()
    while True:
        try:
            facts = upgrade_options.inspect_source(options.source, inputs, PROGRAM, quiet=bool(options.wait))
        except ClientError as error:
            # The bootstrap node may be the one that was restarted last.
            if not is_transient(error) or monotonic() >= deadline:
                raise
            reason = str(error)
        else:
            assessment = check_stop(facts, options.node_id, accept_unavoidable=options.accept_unavoidable)
            if not _may_improve(assessment) or monotonic() >= deadline:
                return assessment
            reason = _describe_reason_to_wait(assessment)

        if reason not in printed_reasons:
            printed_reasons.add(reason)
            print_error(PROGRAM, f"waiting: {reason}")
        sleep(RETRY_PAUSE_S)


def _may_improve(assessment: Assessment) -> bool:
    """Return whether the check failed for a reason that waiting can remove, unlike an unavoidable outage."""
    is_unavoidable = any(finding.outage is not None and finding.outage.unavoidable for finding in assessment.blockers)
    return assessment.exit_code != 0 and not is_unavoidable


def _describe_reason_to_wait(assessment: Assessment) -> str:
    from mockcontroller.upgrade.rendering import list_not_checked

    if assessment.blockers:
        return assessment.blockers[0].text
    return f"not checked: {list_not_checked(assessment)[0]}"

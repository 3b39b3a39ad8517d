"""``mock-controller explain-upgrade``: predicts whether ``upgrade --release-version`` succeeds. It changes nothing."""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence

from kafkaproto.tools.arguments import USAGE, OneLineParser
from kafkaproto.tools.runner import print_error, run_printing
from kafkaupgrade.commands import upgrade_options

COMMAND = "explain-upgrade"
PROGRAM = f"mock-controller {COMMAND}"
EXIT_PASSES = 0
EXIT_BLOCKED = 1
EXIT_USAGE = USAGE

_DESCRIPTION = """\
Reports what blocks the upgrade of a KRaft cluster (Kafka 3.3 or later) to VERSION: outdated and stale nodes,
an unfinished ZooKeeper migration, and configs that the new release rejects. It changes nothing.

  mock-controller explain-upgrade --bootstrap-controller HOST:9093 --release-version 4.4 --plan

It has the report and plan of kafka-upgrade, but its verdict only predicts Kafka's upgrade --release-version.
Prefer kafka-upgrade for a real cluster.

Exit codes: 0 no blocker found; 1 blocked; 2 invalid options, or no blocker found without reading the metadata log.
"""

OVERLAY = "static-configs"
"""The name of the schema overlay that the planner reads logs with. Kept for compatibility."""
NOBODY = -1
"""A node id that no controller has. Kept for compatibility."""


def main(argv: Sequence[str]) -> int:
    """Run the command and return its exit code.

    Raises ``SystemExit`` for ``--help`` and for exit code 2.
    """
    options = build_parser().parse_args(argv)
    return run_printing(lambda: _run(options))


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    upgrade_options.add_source_options(parser)
    upgrade_options.add_goal_options(parser, needs_target=True)
    parser.add_argument("--plan", action="store_true", help="also list the steps of the upgrade, with their commands")
    return parser


def _run(options: argparse.Namespace) -> int:
    from kafkaupgrade import Unknown, check_cluster, plan_upgrade
    from mockcontroller.released.prediction import render_prediction_json

    with upgrade_options.exit_on_error(PROGRAM):
        goal = upgrade_options.build_goal(options, predicts_kafka=True)
        inputs = upgrade_options.build_inputs(options, PROGRAM)
        facts = upgrade_options.inspect_source(options.source, inputs, PROGRAM)
        assessment = plan_upgrade(facts, goal) if options.plan else check_cluster(facts, goal)

    if options.format == "json":
        print(json.dumps(render_prediction_json(assessment)))
    else:
        upgrade_options.print_assessment(assessment, options.format)

    if isinstance(facts.log, Unknown):
        print_error(PROGRAM, f"the report is partial: {facts.log.reason}")
        # The unread log may hold a blocker, so finding none does not mean that the upgrade succeeds.
        if not assessment.blockers:
            raise SystemExit(EXIT_USAGE)
    return EXIT_BLOCKED if assessment.blockers else EXIT_PASSES

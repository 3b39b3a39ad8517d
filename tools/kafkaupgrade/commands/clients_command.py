"""``kafka-upgrade clients``: names the clients in request logs and packet captures that a release will reject."""

from __future__ import annotations

import argparse
import json
import sys

from kafkaupgrade.commands import upgrade_options
from kafkaupgrade.commands.gate_commands import PROGRAM
from kafkaupgrade.commands.terminal import measure_width


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options and the files."""
    upgrade_options.add_target_option(parser, needs_target=True)
    parser.add_argument("files", metavar="FILE", nargs="+", help=f"{upgrade_options.EVIDENCE_HELP}; - is stdin")
    upgrade_options.add_format_option(parser)
    parser.epilog = "The exit code is 1 if a client will be rejected, and else 3 if a file was not checked."


def run(options: argparse.Namespace) -> int:
    """Print the report, and return the exit code."""
    from kafkaupgrade.commands.evidence_progress import read_evidence
    from kafkaupgrade.facts.outcome import EXIT_CODES
    from kafkaupgrade.rendering import client_report

    with upgrade_options.exit_on_error(PROGRAM):
        evidence = read_evidence(options.files, options.release_version)
    if options.format == "json":
        print(json.dumps(client_report.render_json(evidence)))
    elif options.format == "markdown":
        print(client_report.render_markdown(evidence))
    else:
        print(client_report.render_text(evidence, width=measure_width(sys.stdout)))
    return EXIT_CODES[client_report.judge_evidence(evidence)]

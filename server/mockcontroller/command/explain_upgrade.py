"""``mock-controller explain-upgrade``: reports what blocks a cluster's upgrade, and plans it. It changes nothing."""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn

from kafkaproto.protocol.addresses import parse_voter_id
from kafkaproto.tools.arguments import USAGE, OneLineParser, add_bootstrap, add_command_config
from kafkaproto.tools.runner import print_error, run_printing
from mockcontroller.command.arguments import add_options
from mockcontroller.options.table import OPTIONS

if TYPE_CHECKING:
    from mockcontroller.upgrade.cluster import Upgrade
    from mockcontroller.upgrade.report import UpgradeReport

COMMAND = "explain-upgrade"
PROGRAM = f"mock-controller {COMMAND}"
EXIT_PASSES, EXIT_BLOCKED, EXIT_USAGE = 0, 1, USAGE

OVERLAY = "static-configs"
"""With it, logs can be read that no release of Kafka reads, and all others too."""

_DESCRIPTION = """\
Reports what blocks the upgrade of a KRaft cluster (Kafka 3.3 or later) to VERSION: outdated and stale nodes,
an unfinished ZooKeeper migration, and configs that the new release rejects. It changes nothing.

  mock-controller explain-upgrade --bootstrap-controller HOST:9093 --release-version 4.4 --plan

A running cluster needs CLUSTER_ACTION, DESCRIBE and DESCRIBE_CONFIGS permission. A directory does not show which
nodes are running, or their static configs. The report lists what it assumed and what it could not check.

Exit codes: 0 no blocker found; 1 blocked; 2 invalid options or unreadable metadata.
"""

NOBODY = -1
"""A node id that no controller has. Kept for compatibility."""


def main(argv: Sequence[str]) -> int:
    """Run the command. Returns its exit code, or raises ``SystemExit`` for ``--help`` and invalid options."""
    options = build_parser().parse_args(argv)
    return run_printing(lambda: _print(_report(options), options.format))


def _print(report: UpgradeReport, form: str) -> int:
    if form == "json":
        print(json.dumps(report.as_json()))
    else:
        for line in report.markdown() if form == "markdown" else report.lines():
            print(line)
    return EXIT_BLOCKED if report.blocked else EXIT_PASSES


def build_parser() -> argparse.ArgumentParser:
    """The parser for the command's arguments."""
    parser = OneLineParser(prog=PROGRAM, description=_DESCRIPTION, allow_abbrev=False)
    add_bootstrap(parser).add_argument("--from", dest="source", metavar="DIR", type=Path,
                        help="instead of a running cluster, the metadata directory of a controller: the one that "
                        "holds __cluster_metadata-0, a copy or archive of it, or a snapshot")  # fmt: skip
    add_command_config(parser)
    parser.add_argument("--release-version", metavar="VERSION", required=True,
                        help="the target version: 4.2, or 4.2-IV1")  # fmt: skip
    parser.add_argument("--static-voters", metavar="ID,...",
                        help="controller.quorum.voters of the active controller, which in a static quorum is the voter "
                        "set; default: read from the cluster, or from the last election in the log")  # fmt: skip
    parser.add_argument("--gone", metavar="ID,...", action="append", default=[],
                        help="voters and brokers that are permanently gone; the plan removes no others")  # fmt: skip
    parser.add_argument("--server-properties", metavar="[ID=]FILE", action="extend", nargs="+", default=[],
                        help="nodes' configuration files; default: ask the running nodes")  # fmt: skip
    parser.add_argument("--schemas", metavar="PATH", type=Path, action="append", default=[],
                        help="a vendor's record definitions, in a directory or jar; default: count and skip unknown "
                        "records")  # fmt: skip
    parser.add_argument("--behaviour", choices=("patched", "vanilla"),
                        help="whether the controllers have the decommission patch; default: vanilla, unless the "
                        "active controller shows that it is patched")  # fmt: skip
    add_options(parser, [OPTIONS["config_validation"], OPTIONS["config_constraints"]])
    parser.add_argument("--plan", action="store_true",
                        help="also list the steps of the upgrade, with their commands")  # fmt: skip
    parser.add_argument("--format", choices=("text", "json", "markdown"), default="text",
                        help="markdown is for a ticket; default: %(default)s")  # fmt: skip
    return parser


def _report(options: argparse.Namespace) -> UpgradeReport:
    from kafkaproto.client import ClientError
    from kafkaproto.errors import SchemaError
    from kafkaproto.sets import SchemaSet
    from kafkaproto.tools.kafka.feature_levels import metadata_version, upgrade_levels
    from kafkaproto.tools.runner import ToolError, apply_connection_options, load_config
    from mockcontroller.command.upgrade_source import UpgradeSource
    from mockcontroller.decisions.features.validation import Update
    from mockcontroller.options.configs import ConfigSettings
    from mockcontroller.storage.errors import DirectoryError
    from mockcontroller.storage.progress import ProgressLine
    from mockcontroller.upgrade.blockers import rules_if_checked
    from mockcontroller.upgrade.report import UpgradeReport

    try:
        rules = rules_if_checked(ConfigSettings.of(vars(options)))
    except ValueError as error:
        _fail(str(error))
    static = None if options.static_voters is None else _parse_ids("--static-voters", options.static_voters)
    gone = _parse_ids("--gone", ",".join(options.gone))
    try:
        updates = [Update(name, level) for name, level in upgrade_levels(options.release_version).items()]
        if not metadata_version(options.release_version).production:
            _fail(f"--release-version {options.release_version}: this metadata.version is not production-ready")
    except ToolError as error:
        _fail(f"--release-version: {error}")
    progress = ProgressLine(f"reading {options.source or options.bootstrap_controller or options.bootstrap_server}")

    def say(text: str) -> None:
        progress.end()
        print_error(PROGRAM, text)

    try:
        try:
            config = apply_connection_options(load_config(options, PROGRAM), options)
            source = UpgradeSource(options, config, SchemaSet.bundled(OVERLAY), progress, say)
            upgrade = source.build(updates, static, gone, rules)
        finally:
            progress.end()
    except DirectoryError as error:
        _fail(str(error) if options.source is None else f"--from: {error}")
    except SchemaError as error:
        _fail(f"--schemas: {error}")
    except (ClientError, ToolError) as error:
        _fail(str(error))
    _check_gone(upgrade)
    return UpgradeReport(upgrade, plan=options.plan)


def _check_gone(upgrade: Upgrade) -> None:
    for node_id in sorted(upgrade.gone):
        members = [member for member in upgrade.members if member.node_id == node_id]
        if not members:
            _fail(f"--gone {node_id}: the cluster has no such node")
        if all(member.running for member in members) or any(member.running and member.is_voter for member in members):
            _fail(f"--gone {node_id}: this node is running; stop it and retry after 10 s")
    voters = upgrade.context.voters
    if voters and 2 * len(voters - upgrade.gone) <= len(voters) and upgrade.context.is_connected is None:
        _fail("--gone: the remaining voters are not a majority, so the quorum cannot elect a leader")


def _parse_ids(option: str, text: str) -> tuple[int, ...]:
    try:
        return tuple(parse_voter_id(entry) for entry in text.split(",")) if text else ()
    except ValueError:
        _fail(f"{option} {text}: expected node ids separated by commas")


def _fail(message: str) -> NoReturn:
    print_error(PROGRAM, message)
    raise SystemExit(EXIT_USAGE)

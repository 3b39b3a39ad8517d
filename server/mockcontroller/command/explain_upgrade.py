"""``mock-controller explain-upgrade`` tells whether ``kafka-features upgrade`` would pass on a real cluster (F2).

If it wouldn't, the report says why. The command reads the metadata of a running cluster over the wire (N6), or the
metadata directory of a controller, which may be running, or a copy of that directory. It changes nothing. With
``--config-validation on`` it also checks the cluster's configs (C5).

The report goes to stdout, as text, JSON or Markdown. With ``--plan`` it also has each step to the wanted version. The
exit code is 0 if nothing blocks the upgrade, 1 if something does, and 2 for wrong options or metadata that can't be
read.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, NoReturn

from kafkaproto.tools.arguments import USAGE, OneLineParser, add_bootstrap, add_command_config
from kafkaproto.tools.runner import one_line, print_error, run_printing
from mockcontroller.command.arguments import add_options
from mockcontroller.options.table import OPTIONS

if TYPE_CHECKING:
    from mockcontroller.storage.directory import MetadataDirectory
    from mockcontroller.storage.progress import ProgressLine
    from mockcontroller.storage.replay import LoadResult
    from mockcontroller.upgrade.blockers import Report
    from mockcontroller.upgrade.plan import UpgradePlan

COMMAND = "explain-upgrade"
PROGRAM = f"mock-controller {COMMAND}"
EXIT_PASSES, EXIT_BLOCKED, EXIT_USAGE = 0, 1, USAGE

OVERLAY = "static-configs"
"""With it, logs can be read that no release of Kafka reads, and all others too."""

NOBODY = -1
"""The node id by which the upgrade is decided. Since no controller has it, the report is about every controller, and so
about the active one too.
"""

_DESCRIPTION = """\
Tells whether "kafka-features upgrade --release-version VERSION" would pass on a cluster, from its metadata,
and names everything that stands against it: each node with what it is, what it supports, and what would help.

The metadata is read over the wire, which takes the right CLUSTER_ACTION on the cluster, or from a directory.
Only a running cluster can tell whether the process of a registered controller still runs. From a directory, the
report says "registration without a voter" of one that is an observer if it runs, and stale if it doesn't.

Kafka itself looks at no configs. With --config-validation on, or --config-constraints, the report has each one
that would be against the rules of the new metadata.version, and says which brokers told nothing to look at.
"""


def main(argv: Sequence[str]) -> int:
    """Run the command. Returns its exit code, or raises ``SystemExit`` for ``--help`` and wrong options."""
    options = build_parser().parse_args(argv)
    return run_printing(lambda: _print(_report(options), options.format))


def _print(report: Report | UpgradePlan, form: str) -> int:
    if form == "json":
        print(json.dumps(report.as_json()))
    else:
        for line in map(one_line, report.markdown() if form == "markdown" else report.lines()):
            print(line)
    return EXIT_BLOCKED if report.blocked else EXIT_PASSES


def build_parser() -> argparse.ArgumentParser:
    """The parser for the words of the command."""
    parser = OneLineParser(
        prog=PROGRAM,
        description=_DESCRIPTION,
        allow_abbrev=False,
    )
    add_bootstrap(parser).add_argument("--from", dest="source", metavar="DIR", type=Path,
                        help="instead of a running cluster, the metadata directory of a controller: the folder that "
                        "holds __cluster_metadata-0, that one itself, or a copy")  # fmt: skip
    add_command_config(parser)
    parser.add_argument("--release-version", metavar="VERSION", required=True,
                        help="what the cluster is to be upgraded to: 4.2, or 4.2-IV1")  # fmt: skip
    parser.add_argument("--static-voters", metavar="ID,...",
                        help="controller.quorum.voters of the active controller, which in a static quorum is the voter "
                        "set; default: what the last election in the log named there, none in a dynamic "
                        "one")  # fmt: skip
    parser.add_argument("--behaviour", choices=("patched", "vanilla"), default="patched",
                        help="patched: the controllers have the decommission patch; default: %(default)s")  # fmt: skip
    add_options(parser, [OPTIONS["config_validation"], OPTIONS["config_constraints"]])
    parser.add_argument("--plan", action="store_true",
                        help="also show each step to that version, and try them one after the other on a copy in "
                        "memory")  # fmt: skip
    parser.add_argument("--format", choices=("text", "json", "markdown"), default="text",
                        help="markdown is for a ticket; default: %(default)s")  # fmt: skip
    return parser


def _report(options: argparse.Namespace) -> Report | UpgradePlan:
    from kafkaproto.protocol.releases import RELEASES, release_facts
    from kafkaproto.tools.kafka.feature_levels import metadata_version, upgrade_levels
    from kafkaproto.tools.runner import ToolError
    from mockcontroller.decisions.features.validation import FeatureContext, Update
    from mockcontroller.options.behaviour import VANILLA, Behaviour
    from mockcontroller.options.configs import ConfigSettings
    from mockcontroller.storage.effective_options import voters_of
    from mockcontroller.upgrade.blockers import UpgradeContext, find_blockers, rules_if_checked

    try:
        configs = ConfigSettings.of(vars(options))
    except ValueError as error:
        _fail(str(error))
    static = None if options.static_voters is None else _ids(options.static_voters)
    try:
        levels = upgrade_levels(options.release_version)
        if not metadata_version(options.release_version).production:
            _fail(f"--release-version {options.release_version}: no release has this metadata.version for production")
    except ToolError as error:
        _fail(f"--release-version: {error}")
    directory, loaded, runs = _read(options)
    patched = options.behaviour == "patched"
    voters = voters_of(directory, loaded)
    if loaded.image.quorum.kraft_version == 0:
        # In a static quorum, the voters are those that are configured on the active controller.
        voters = static = voters if static is None else static
    situation = FeatureContext(
        loaded.image,
        release_facts(RELEASES[-1]),
        NOBODY,
        static_voters=static or (),
        patched=patched,
    )
    behaviour = Behaviour(escalate=True) if patched else VANILLA
    around = UpgradeContext(frozenset(voters), behaviour, runs, rules=rules_if_checked(configs))
    updates = [Update(name, level) for name, level in levels.items()]
    if options.plan:
        from mockcontroller.upgrade.plan import plan_upgrade

        return plan_upgrade(situation, updates, around)
    return find_blockers(situation, updates, around)


class _Metadata(NamedTuple):
    """``runs`` tells whether a controller's process runs. It is ``None`` if nobody knows."""

    directory: MetadataDirectory
    loaded: LoadResult
    runs: Callable[[int], bool] | None = None


def _read(options: argparse.Namespace) -> _Metadata:
    """Read the metadata. On a terminal a line shows how far a long read is."""
    from kafkaproto.client import ClientError
    from kafkaproto.tools.runner import ToolError
    from mockcontroller.storage.errors import DirectoryError
    from mockcontroller.storage.progress import ProgressLine

    line = ProgressLine(f"reading {options.source or options.bootstrap_controller or options.bootstrap_server}")
    try:
        try:
            return _read_cluster(options, line) if options.source is None else _read_directory(options, line)
        finally:
            line.end()
    except DirectoryError as error:
        _fail(str(error) if options.source is None else f"--from: {error}")
    except (ClientError, ToolError) as error:
        _fail(str(error))


def _read_directory(options: argparse.Namespace, line: ProgressLine) -> _Metadata:
    from kafkaproto.sets import SchemaSet
    from mockcontroller.storage.directory import MetadataDirectory
    from mockcontroller.storage.loader import load

    directory = MetadataDirectory.find(options.source)
    return _Metadata(directory, load(directory, codec=SchemaSet.bundled(OVERLAY), report=line))


def _read_cluster(options: argparse.Namespace, line: ProgressLine) -> _Metadata:
    from kafkaproto.sets import SchemaSet
    from kafkaproto.tools.runner import load_config
    from mockcontroller.storage.remote_log import read_cluster

    def say(text: str) -> None:
        line.end()
        print_error(PROGRAM, text)

    live = read_cluster(
        options.bootstrap_controller or options.bootstrap_server,
        brokers=options.bootstrap_controller is None,
        codec=SchemaSet.bundled(OVERLAY),
        config=load_config(options, PROGRAM),
        report=line,
        say=say,
    )
    if live.quorum is None:
        say("the right DESCRIBE on the cluster is missing, so the report can't say which controllers run")
    return _Metadata(live.directory, live.loaded, None if live.quorum is None else live.runs)


def _ids(text: str) -> tuple[int, ...]:
    try:
        return tuple(int(entry) for entry in text.split(",")) if text else ()
    except ValueError:
        _fail(f"--static-voters {text}: must be ids, with commas between them")


def _fail(message: str) -> NoReturn:
    print_error(PROGRAM, message)
    raise SystemExit(EXIT_USAGE)

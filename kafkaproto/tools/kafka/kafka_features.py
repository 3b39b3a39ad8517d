"""``kafka-features`` with the options, output and exit codes of Kafka 4.4.0.

An update prints a line per feature on stdout. Unlike Kafka's tool, it checks the response against the cluster's state:
a rejected request may have changed a level, and an accepted kraft.version may have had no effect. It also rejects an
update that may lower min.insync.replicas, and checks the voters' addresses before it makes a quorum dynamic.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import HelpfulToolParser, ToolParser, int32
from kafkaproto.tools.connection_options import add_bootstrap
from kafkaproto.tools.output_format import one_line
from kafkaproto.tools.runner import SUCCESS, ToolError, client_arguments, load_config, run_tool

if TYPE_CHECKING:
    from kafkaproto.client.router import RequestRouter
    from kafkaproto.client.views import NodeApiVersions

TOOL = "kafka-features"

_METADATA_DEPRECATION_WARNING = "The option --metadata is deprecated and may go away; use --release-version."

_UPGRADE_HELP = """\
An update can be partial: Kafka raises kraft.version irreversibly even when it rejects another feature, and before 4.0
it decides each feature separately. So a request with kraft.version is validated first, and after a failure the levels
that did change are reported. A rejection names the first blocking node:
  a broker      Start it with a release that supports the level, or, if it is gone for good:
                kafka-cluster unregister --id ID
  a controller  Start it with a release that supports the level, or, if it is stopped and not coming back:
                kafka-cluster unregister-controller --id ID, where metadata.version is 4.4-IV2 or later;
                kafka-cluster decommission-controller --controller-id ID below that (--reregister on stock Kafka).
                A voter is removed from the quorum first, by kafka-metadata-quorum remove-controller.
  not registered  An id of controller.quorum.voters that no controller has registered under. Start that controller,
                or take the id out of the setting on every node.

Enabling eligible.leader.replicas.version replaces the brokers' min.insync.replicas with one cluster-wide value. If that
would lower a topic's value, or a needed value cannot be read, nothing is sent, and the remedy is printed.

kraft.version=1 makes a static quorum dynamic for good, so each voter must advertise its address in
controller.quorum.voters. --release-version leaves the feature out if an address differs or cannot be read.
--feature is rejected if one differs, and warns if one cannot be read."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(argv)
    is_offline_command = arguments.offline_command is not None
    if is_offline_command:
        return run_tool(TOOL, lambda: _run_offline(arguments))

    if arguments.bootstrap_server is None and arguments.bootstrap_controller is None:
        parser.error("one of the arguments --bootstrap-server --bootstrap-controller is required")
    command: Callable[[RequestRouter, argparse.Namespace], Awaitable[int]] = arguments.command

    async def run() -> int:
        from kafkaproto.client.router import RequestRouter

        # Invalid levels are reported before anything is read or sent.
        select_levels: Callable[[argparse.Namespace], dict[str, int]] | None = arguments.select_levels
        if select_levels is not None:
            arguments.levels = select_levels(arguments)
        config = load_config(arguments, TOOL)
        async with RequestRouter(**client_arguments(arguments, config, TOOL)) as router:
            return await command(router, arguments)

    return run_tool(TOOL, run, changes_cluster=command is not _describe)


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = HelpfulToolParser(
        prog=TOOL, description="Shows the features of a cluster, and changes their finalized levels."
    )
    # The offline subcommands need no cluster.
    add_bootstrap(parser, short_names=False, required=False)
    parser.add_argument("--command-config", metavar="FILE", help="client properties file")
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add_command(name: str, summary: str, epilog: str | None = None) -> ToolParser:
        subparser: ToolParser = commands.add_parser(name, help=summary, description=summary, epilog=epilog)
        # An offline subcommand sets ``lookup``, and any other sets ``command``. An update also sets ``check``, which
        # validates its options and returns the requested levels.
        subparser.set_defaults(command=None, offline_command=None, select_levels=None)
        return subparser

    describe = add_command("describe", "Shows supported and finalized levels.")
    describe.add_argument("--node-id", type=int32, metavar="ID", help="node to ask; default: any")
    describe.set_defaults(command=_describe)

    upgrade = add_command("upgrade", "Raises finalized levels.", epilog=_UPGRADE_HELP)
    _add_release_options(upgrade)
    _add_update_options(upgrade, feature_metavar="FEATURE=LEVEL")
    upgrade.set_defaults(command=_update, verb="upgrade", select_levels=_select_upgrade_levels)

    downgrade = add_command("downgrade", "Lowers finalized levels.")
    _add_release_options(downgrade)
    _add_update_options(downgrade, feature_metavar="FEATURE=LEVEL")
    _add_unsafe_option(downgrade)
    downgrade.set_defaults(command=_update, verb="downgrade", select_levels=_select_downgrade_levels)

    disable = add_command("disable", "Lowers finalized levels to 0.")
    _add_update_options(disable, feature_metavar="FEATURE")
    _add_unsafe_option(disable)
    disable.set_defaults(command=_update, verb="disable", select_levels=_select_disable_levels)

    mapping = add_command("version-mapping", "Shows the default feature levels of a release.")
    mapping.add_argument("--release-version", metavar="VERSION", help="as 4.0 or 3.9-IV0; default: the latest")
    mapping.set_defaults(offline_command=_print_version_mapping)

    dependencies = add_command("feature-dependencies", "Shows the dependencies of feature levels.")
    dependencies.add_argument(
        "--feature", metavar="FEATURE=LEVEL", action="append", required=True, help="may be repeated"
    )
    dependencies.set_defaults(offline_command=_print_dependencies)
    return parser


def _add_release_options(parser: ToolParser) -> None:
    parser.add_argument("--metadata", metavar="VERSION", help="deprecated: a metadata.version, as 3.9-IV0")
    parser.add_argument(
        "--release-version", metavar="VERSION", help="the default levels of a release, such as 4.0 or 3.9-IV0"
    )


def _add_update_options(parser: ToolParser, *, feature_metavar: str) -> None:
    parser.add_argument("--feature", metavar=feature_metavar, action="append", default=[], help="may be repeated")
    parser.add_argument("--dry-run", action="store_true", help="validate only")


def _add_unsafe_option(parser: ToolParser) -> None:
    parser.add_argument("--unsafe", action="store_true", help="even if metadata is lost")


async def _run_offline(arguments: argparse.Namespace) -> int:
    arguments.offline_command(arguments)
    return SUCCESS


def _print_version_mapping(arguments: argparse.Namespace) -> None:
    from kafkaproto.tools.kafka.feature_levels import mapping_lines

    for line in mapping_lines(arguments.release_version):
        print(line)


def _print_dependencies(arguments: argparse.Namespace) -> None:
    from kafkaproto.tools.kafka.feature_levels import dependency_lines

    for line in dependency_lines(arguments.feature):
        print(line)


async def _describe(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.client.features import describe_features

    if arguments.node_id is not None and arguments.node_id < 0:
        raise ToolError(f"--node-id can't be negative: {arguments.node_id}")
    for line in description_lines(await describe_features(router, arguments.node_id)):
        print(line)
    return SUCCESS


def description_lines(found: NodeApiVersions) -> Sequence[str]:
    """Return a line for each feature that the node supports, ordered by name.

    ``found`` is the node's ApiVersions result. A feature that is not finalized is shown with level 0.
    """
    from kafkaproto.tools.kafka.feature_levels import level_text

    epoch = str(found.finalized_features_epoch) if found.finalized_features_epoch >= 0 else "-"
    lines = []
    for name, (lowest, highest) in sorted(found.supported_features.items()):
        finalized = found.finalized_features.get(name, 0)
        lines.append(
            f"Feature: {one_line(name):<42}"
            f"SupportedMinVersion: {level_text(name, lowest):<17}"
            f"SupportedMaxVersion: {level_text(name, highest):<17}"
            f"FinalizedVersionLevel: {level_text(name, finalized):<17}"
            f"Epoch: {epoch}"
        )
    return lines


def _select_upgrade_levels(arguments: argparse.Namespace) -> dict[str, int]:
    from kafkaproto.tools.kafka.feature_levels import upgrade_levels

    return _select_levels(arguments, get_release_levels=upgrade_levels)


def _select_downgrade_levels(arguments: argparse.Namespace) -> dict[str, int]:
    from kafkaproto.tools.kafka.feature_levels import downgrade_levels

    return _select_levels(arguments, get_release_levels=downgrade_levels)


def _select_levels(
    arguments: argparse.Namespace, get_release_levels: Callable[[str], dict[str, int]]
) -> dict[str, int]:
    """Return the levels that ``--release-version`` selects, or else those of ``--metadata`` and ``--feature``."""
    from kafkaproto.protocol.releases import METADATA_VERSION
    from kafkaproto.tools.kafka.feature_levels import metadata_version, parse_level

    if arguments.release_version is not None:
        if arguments.metadata is not None or arguments.feature:
            raise ToolError("--release-version sets every feature, so no other can be given with it")
        return get_release_levels(arguments.release_version)

    levels: dict[str, int] = {}
    if arguments.metadata is not None:
        print(_METADATA_DEPRECATION_WARNING)
        levels[METADATA_VERSION] = metadata_version(arguments.metadata).level
    for entry in arguments.feature:
        feature, level = parse_level(entry)
        if level < 0:
            raise ToolError(f"levels begin at 0: {entry!r}")
        _add_level(levels, feature, level)
    _check_not_empty(levels, arguments.verb)
    return levels


def _select_disable_levels(arguments: argparse.Namespace) -> dict[str, int]:
    levels: dict[str, int] = {}
    for feature in arguments.feature:
        _add_level(levels, feature, level=0)
    _check_not_empty(levels, arguments.verb)
    return levels


def _add_level(levels: dict[str, int], feature: str, level: int) -> None:
    if feature in levels:
        raise ToolError(f"feature {feature} is given more than once")
    levels[feature] = level


def _check_not_empty(levels: dict[str, int], verb: str) -> None:
    if not levels:
        raise ToolError(f"there is no feature to {verb}: give at least one")


async def _update(router: RequestRouter, arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.feature_updates import run_update

    return await run_update(router, arguments, TOOL)


if __name__ == "__main__":
    sys.exit(main())

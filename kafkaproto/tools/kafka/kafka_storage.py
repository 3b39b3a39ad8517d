"""``kafka-storage`` with the options, output and exit codes of Kafka 4.4.0.

``format`` also has ``--dry-run`` and ``--config-constraints``, and writes nothing before all checks have passed.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.tools.arguments import FAILURE, HelpfulToolParser, ToolParser
from kafkaproto.tools.output_format import one_line
from kafkaproto.tools.runner import SUCCESS, ToolError, print_error, run_tool

if TYPE_CHECKING:
    from kafkaproto.protocol.releases import MetadataVersionFacts
    from kafkaproto.tools.kafka.node_properties import NodeProperties

TOOL = "kafka-storage"

_MAX_ARGUMENT_FILES = 100
"""The limit on ``@FILE`` expansions, which stops a file that includes itself."""

_INDENT = "  "


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    if argv is None:
        argv = sys.argv[1:]
    parser = build_parser()
    arguments = parser.parse_args(_expand_argument_files(parser, argv))
    command: Callable[[argparse.Namespace], int] = arguments.command

    async def run() -> int:
        return command(arguments)

    return run_tool(TOOL, run)


def _expand_argument_files(parser: ToolParser, arguments: Sequence[str]) -> list[str]:
    """Replace each ``@FILE`` by the non-empty lines of that file, which may name further files."""
    from kafkaproto.common.text_files import read_text_file

    expanded = list(arguments)
    for _ in range(_MAX_ARGUMENT_FILES):
        index = next((index for index, argument in enumerate(expanded) if argument.startswith("@")), None)
        if index is None:
            return expanded

        file_argument = expanded[index]
        try:
            text = read_text_file(Path(file_argument.removeprefix("@")), kind="a file of arguments")
        except (OSError, ValueError) as error:
            parser.error(f"{file_argument}: {getattr(error, 'strerror', error)}")
        expanded[index : index + 1] = [line for line in re.split(r"\r?\n", text) if line]
    return parser.error(f"more than {_MAX_ARGUMENT_FILES} @FILE arguments: does a file name itself?")


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = HelpfulToolParser(
        prog=TOOL,
        description="Prepares the log directories of a node, and shows what they hold.",
        epilog="@FILE is replaced by the lines of FILE, one argument per line.",
    )
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add_command(name: str, summary: str, command: Callable[[argparse.Namespace], int]) -> ToolParser:
        subparser: ToolParser = commands.add_parser(name, help=summary, description=summary)
        subparser.set_defaults(command=command)
        return subparser

    info_parser = add_command("info", "Shows what the log directories of this node hold.", _print_info)
    _add_config_option(info_parser)

    format_parser = add_command("format", "Formats the log directories of this node, or none of them.", _format_storage)
    _add_config_option(format_parser)
    _add_format_options(format_parser)

    mapping_parser = add_command(
        "version-mapping", "Shows the default feature levels of a release.", _print_version_mapping
    )
    mapping_parser.add_argument(
        "--release-version", "-r", metavar="VERSION", help="as 4.0 or 3.9-IV0; default: the latest"
    )

    dependencies_parser = add_command(
        "feature-dependencies", "Shows the dependencies of feature levels.", _print_dependencies
    )
    dependencies_parser.add_argument(
        "--feature", "-f", metavar="FEATURE=LEVEL", action="append", required=True, help="may be repeated"
    )

    add_command("random-uuid", "Prints a random UUID for a cluster or directory id.", _print_random_uuid)
    return parser


def _add_config_option(parser: ToolParser) -> None:
    parser.add_argument("--config", "-c", metavar="FILE", required=True, help="the node's server.properties")


def _add_format_options(parser: ToolParser) -> None:
    parser.add_argument("--cluster-id", "-t", metavar="ID", required=True, help="id of the cluster")
    parser.add_argument(
        "--ignore-formatted",
        "-g",
        action="store_true",
        help="leave directories that are formatted as they are, and format the others",
    )
    parser.add_argument(
        "--release-version",
        "-r",
        metavar="VERSION",
        help="the feature levels of a release, such as 4.0 or 3.9-IV0; default: the latest, "
        "which only Kafka 4.4 can run",
    )
    parser.add_argument(
        "--feature",
        "-f",
        metavar="FEATURE=LEVEL",
        action="append",
        default=[],
        help="level of one feature; may be repeated",
    )
    parser.add_argument(
        "--add-scram",
        "-S",
        metavar="CREDENTIAL",
        action="append",
        default=[],
        help="such as SCRAM-SHA-256=[name=alice,password=secret]; may be repeated",
    )
    _add_quorum_options(parser)
    parser.add_argument("--dry-run", action="store_true", help="check everything, and write nothing")
    parser.add_argument(
        "--config-constraints",
        metavar="FILE",
        help="config rules by metadata.version, in TOML or Python, or builtin; default: only Kafka's own rules",
    )


def _add_quorum_options(parser: ToolParser) -> None:
    group = parser.add_mutually_exclusive_group()
    group.add_argument(
        "--standalone", "-s", action="store_true", help="begin a dynamic quorum with this controller as its only voter"
    )
    group.add_argument(
        "--no-initial-controllers", "-N", action="store_true", help="name no voters: this node joins a dynamic quorum"
    )
    group.add_argument(
        "--initial-controllers",
        "-I",
        metavar="ID@HOST:PORT:DIRECTORY,...",
        help="begin a dynamic quorum with these voters; the same on each of them",
    )


def _print_info(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.node_properties import NodeProperties
    from kafkaproto.tools.kafka.storage_info import info

    properties = NodeProperties.from_file(arguments.config)
    lines, is_healthy = info(properties)
    for line in map(properties.hide_absorbed_values, lines):
        # ``one_line`` strips the indentation, so it is added again.
        indent = _INDENT if line.startswith(_INDENT) else ""
        print(f"{indent}{one_line(line)}")
    return SUCCESS if is_healthy else FAILURE


def _format_storage(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.node_properties import NodeProperties
    from kafkaproto.tools.kafka.property_files import reporting_errors

    properties = NodeProperties.from_file(arguments.config)
    with reporting_errors(properties.file, properties.texts):
        _format_node(arguments, properties)
    return SUCCESS


def _format_node(arguments: argparse.Namespace, properties: NodeProperties) -> None:
    """Run all checks, print the plan, and format the directories unless this is a dry run."""
    import random

    from kafkaproto.tools.kafka.property_conflicts import find_conflicts
    from kafkaproto.tools.kafka.storage_format import chosen_levels, plan, write

    version, _ = chosen_levels(arguments, properties)
    _check_configs(arguments, properties, version)
    random_source = random.SystemRandom()
    planned = plan(arguments, properties, random_source)
    conflict = next(find_conflicts(properties, version.release), None)
    if conflict is not None:
        raise ToolError(f"{arguments.config}: {conflict}; nothing was formatted")

    for reason in planned.skipped:
        print(f"Skipping an unreadable log directory: {one_line(properties.hide_absorbed_values(reason))}")
    if not planned.directories:
        print("All of the log directories are already formatted.")
        return

    print(planned.format_bootstrap_records())
    action = "Would format" if arguments.dry_run else "Formatting"
    for directory in planned.directories:
        path = one_line(properties.hide_absorbed_values(str(directory)))
        print(f"{action} {planned.kind(directory)} {path} with metadata.version {version.version}.")
    if not arguments.dry_run:
        write(planned, random_source)


def _check_configs(arguments: argparse.Namespace, properties: NodeProperties, version: MetadataVersionFacts) -> None:
    """Report each config that is invalid at this metadata.version, and raise ``ToolError`` if there is any."""
    from kafkaproto.tools.kafka.storage_configs import definitions, describe_violation, violations

    configs = definitions(arguments.config_constraints, TOOL)
    config_violations = violations(properties, configs, version.level)
    if not config_violations:
        return

    for violation in config_violations:
        print_error(TOOL, describe_violation(violation, properties, configs))
    count = len(config_violations)
    noun = "config" if count == 1 else "configs"
    raise ToolError(
        f"{arguments.config}: {count} {noun} invalid at metadata.version {version.version} ({version.level}); "
        "nothing was formatted"
    )


def _print_random_uuid(arguments: argparse.Namespace) -> int:
    import random

    from kafkaproto.common.uuids import random_uuid, uuid_to_text

    print(uuid_to_text(random_uuid(random.SystemRandom())))
    return SUCCESS


def _print_version_mapping(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.feature_levels import mapping_lines

    for line in mapping_lines(arguments.release_version):
        print(line)
    return SUCCESS


def _print_dependencies(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.feature_levels import dependency_lines

    for line in dependency_lines(arguments.feature):
        print(line)
    return SUCCESS


if __name__ == "__main__":
    sys.exit(main())

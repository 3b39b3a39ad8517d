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

from kafkaproto.tools.arguments import FAILURE, HelpfulToolParser, ToolParser, one_line
from kafkaproto.tools.runner import SUCCESS, ToolError, print_error, run_tool

if TYPE_CHECKING:
    from kafkaproto.tools.kafka.node_properties import NodeProperties

_MAX_ARGUMENT_FILES = 100
TOOL = "kafka-storage"


def main(argv: Sequence[str] | None = None) -> int:
    """Run the tool, and return its exit code. Raises ``SystemExit`` for usage errors and for help."""
    parser = build_parser()
    arguments = parser.parse_args(_expand_files(parser, sys.argv[1:] if argv is None else argv))
    command: Callable[[argparse.Namespace], int] = arguments.command

    async def run() -> int:
        return command(arguments)

    return run_tool(TOOL, run)


def _expand_files(parser: ToolParser, arguments: Sequence[str]) -> list[str]:
    """Replace each ``@FILE`` by the non-empty lines of that file."""
    from kafkaproto.text_files import read_text_file

    expanded = list(arguments)
    for _ in range(_MAX_ARGUMENT_FILES):
        index = next((index for index, argument in enumerate(expanded) if argument.startswith("@")), None)
        if index is None:
            return expanded
        try:
            expanded[index : index + 1] = filter(None, re.split(r"\r?\n", read_text_file(Path(expanded[index][1:]))))
        except (OSError, ValueError) as error:
            parser.error(f"{expanded[index]}: {getattr(error, 'strerror', error)}")
    return parser.error(f"more than {_MAX_ARGUMENT_FILES} @FILE arguments: does a file name itself?")


def build_parser() -> ToolParser:
    """Build the argument parser."""
    parser = HelpfulToolParser(
        prog=TOOL,
        description="Prepares the log directories of a node, and shows what they hold.",
        epilog="@FILE is replaced by the lines of FILE, one argument per line.",
    )
    commands = parser.add_subparsers(metavar="COMMAND", required=True, dest="name")

    def add(name: str, summary: str, command: Callable[[argparse.Namespace], int]) -> ToolParser:
        added: ToolParser = commands.add_parser(name, help=summary, description=summary)
        added.set_defaults(command=command)
        return added

    info = add("info", "Shows what the log directories of this node hold.", _info)
    format_ = add("format", "Formats the log directories of this node, or none of them.", _format)
    for subparser in (info, format_):
        subparser.add_argument("--config", "-c", metavar="FILE", required=True, help="the node's server.properties")
    format_.add_argument("--cluster-id", "-t", metavar="ID", required=True, help="id of the cluster")
    format_.add_argument("--ignore-formatted", "-g", action="store_true",
                         help="leave directories that are formatted as they are, and format the others")  # fmt: skip
    format_.add_argument("--release-version", "-r", metavar="VERSION",
                         help="the feature levels of a release, such as 4.0 or 3.9-IV0; default: the latest, "
                         "which only Kafka 4.4 can run")  # fmt: skip
    format_.add_argument("--feature", "-f", metavar="FEATURE=LEVEL", action="append", default=[],
                         help="level of one feature; may be repeated")  # fmt: skip
    format_.add_argument("--add-scram", "-S", metavar="CREDENTIAL", action="append", default=[],
                         help="such as SCRAM-SHA-256=[name=alice,password=secret]; may be repeated")  # fmt: skip
    quorum = format_.add_mutually_exclusive_group()
    quorum.add_argument("--standalone", "-s", action="store_true",
                        help="begin a dynamic quorum with this controller as its only voter")  # fmt: skip
    quorum.add_argument("--no-initial-controllers", "-N", action="store_true",
                        help="name no voters: this node joins a dynamic quorum")  # fmt: skip
    quorum.add_argument("--initial-controllers", "-I", metavar="ID@HOST:PORT:DIRECTORY,...",
                        help="begin a dynamic quorum with these voters; the same on each of them")  # fmt: skip
    format_.add_argument("--dry-run", action="store_true", help="check everything, and write nothing")
    format_.add_argument("--config-constraints", metavar="FILE",
                         help="config rules by metadata.version, in TOML or Python, or builtin; "
                         "default: only Kafka's own rules")  # fmt: skip
    mapping = add("version-mapping", "Shows the default feature levels of a release.", _mapping)
    mapping.add_argument("--release-version", "-r", metavar="VERSION", help="as 4.0 or 3.9-IV0; default: the latest")
    dependencies = add("feature-dependencies", "Shows the dependencies of feature levels.", _dependencies)
    dependencies.add_argument("--feature", "-f", metavar="FEATURE=LEVEL", action="append", required=True,
                              help="may be repeated")  # fmt: skip
    add("random-uuid", "Prints a random UUID for a cluster or directory id.", _random_uuid)
    return parser


def _info(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.node_properties import NodeProperties
    from kafkaproto.tools.kafka.storage_info import info

    properties = NodeProperties.from_file(arguments.config)
    lines, good = info(properties)
    for line in map(properties.hide_absorbed_values, lines):
        print(one_line(line) if not line.startswith("  ") else f"  {one_line(line)}")
    return SUCCESS if good else FAILURE


def _format(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.controller_properties import reporting_errors
    from kafkaproto.tools.kafka.node_properties import NodeProperties

    node = NodeProperties.from_file(arguments.config)
    with reporting_errors(node.file, node.texts):
        return _format_node(arguments, node)


def _format_node(arguments: argparse.Namespace, properties: NodeProperties) -> int:
    import random

    from kafkaproto.tools.kafka.property_conflicts import find_conflicts
    from kafkaproto.tools.kafka.storage_configs import definitions, describe_violation, violations
    from kafkaproto.tools.kafka.storage_format import chosen_levels, plan, write

    version, _ = chosen_levels(arguments, properties)
    configs = definitions(arguments.config_constraints)
    broken = violations(properties, configs, version.level)
    if broken:
        for violation in broken:
            print_error(TOOL, describe_violation(violation, properties, configs))
        count = "1 config" if len(broken) == 1 else f"{len(broken)} configs"
        raise ToolError(
            f"{arguments.config}: {count} invalid at metadata.version {version.version} ({version.level}); "
            "nothing was formatted"
        )
    source = random.SystemRandom()
    planned = plan(arguments, properties, source)
    contradiction = next(find_conflicts(properties, version.release), None)
    if contradiction is not None:
        raise ToolError(f"{arguments.config}: {contradiction}; nothing was formatted")
    for reason in planned.skipped:
        print(f"Skipping an unreadable log directory: {one_line(properties.hide_absorbed_values(reason))}")
    if not planned.folders:
        print("All of the log directories are already formatted.")
        return SUCCESS
    print(planned.bootstrap_line())
    doing = "Would format" if arguments.dry_run else "Formatting"
    for folder in planned.folders:
        path = one_line(properties.hide_absorbed_values(str(folder)))
        print(f"{doing} {planned.kind(folder)} {path} with metadata.version {version.version}.")
    if not arguments.dry_run:
        write(planned, source)
    return SUCCESS


def _random_uuid(arguments: argparse.Namespace) -> int:
    import random

    from kafkaproto.uuids import random_uuid, uuid_to_text

    print(uuid_to_text(random_uuid(random.SystemRandom())))
    return SUCCESS


def _mapping(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.feature_levels import mapping_lines

    for line in mapping_lines(arguments.release_version):
        print(line)
    return SUCCESS


def _dependencies(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.kafka.feature_levels import dependency_lines

    for line in dependency_lines(arguments.feature):
        print(line)
    return SUCCESS


if __name__ == "__main__":
    sys.exit(main())

"""``kafkaproto``: the codec on the command line.

The exit code is 2 for invalid arguments, and 1 for invalid input or definitions, or if two compared sets differ. An
error is one line on stderr, which names the field and offset, the option, or the file.
"""

from __future__ import annotations

import argparse
import io
import sys
from collections.abc import Callable, Container, Sequence
from importlib import import_module

from kafkaproto.errors import KafkaProtoError, UnknownMessageError
from kafkaproto.schema.directories import BUNDLED_RELEASE
from kafkaproto.tools.arguments import USAGE, OneLineParser
from kafkaproto.tools.inspect.usage import STDIN, TOOL, InputError, UsageError
from kafkaproto.tools.runner import print_error, run_printing

_INVALID_INPUT = 1

_COMMANDS = {
    "explain": ("command_explain", "show what each byte is, and where and why bytes are broken"),
    "decode": ("command_messages", "bytes to Kafka's JSON form"),
    "encode": ("command_messages", "Kafka's JSON form to bytes"),
    "schemas": ("command_schemas", "list, show and compare message definitions"),
    "fixtures": ("command_fixtures", "write test vectors as JSON, for a codec in any language"),
    "check-fork": ("command_check_fork", "test a server's API key 94 on a disposable cluster, which is changed"),
    "tap": ("command_tap", "proxy between clients and a cluster, and show each request with its response"),
    "wireshark": ("command_wireshark", "write a dissector for Wireshark, which knows every message and version"),
    "completion": ("command_completion", "print a shell completion script for all commands of this project"),
}
"""The module and the summary of each command. The module's function ``add_COMMAND`` adds the command's arguments."""

_DESCRIPTION = """\
Kafka's protocol on the command line: what bytes mean, bytes from JSON and back, and the message definitions themselves.
"""

_EXAMPLES = f"""\
examples:
  kafkaproto explain UnregisterControllerRequest 0 0000270600     each field of these bytes, or where they break off
  kafkaproto explain --file capture.pcap                          each request in a capture, with its response
  kafkaproto tap --listen 127.0.0.1:19092 --to 127.0.0.1:9092     the same live, for clients of port 19092
  kafkaproto decode UnregisterControllerRequest 0 0000270600      {{"controllerId": 9990}}
  kafkaproto encode UnregisterControllerRequest 0 '{{"controllerId": 9990}}'
  kafkaproto schemas show UnregisterControllerRequest 0           what lies where in version 0
  kafkaproto schemas diff kafka_2.13-4.2.1/libs bundled           what changed between two releases
  kafkaproto --schemas kafka_2.13-4.2.1/libs decode …             with the definitions of another release
  kafkaproto fixtures --out testdata Metadata                     test vectors for a codec in any language
  kafkaproto dump-log 00000000000000000000.log                    what is in a log segment
  kafkaproto kafka-configs --help                                 Kafka's tools in Python, if Kafka's own hide them

Definitions are those of Kafka {BUNDLED_RELEASE}, unless --schemas or --overlay says otherwise.
"kafkaproto COMMAND --help" has more on each command."""


class _Parser(OneLineParser):
    """Reports errors under the program's name, even in a subcommand."""

    program = TOOL

    def version(self) -> str:
        """Return the version, and whether the codec backend is native or pure Python."""
        from kafkaproto.backends.native import backend

        return f"{super().version()} ({backend})"


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code.

    Raises ``SystemExit`` for help, and for arguments that argparse rejects.
    """
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # input may hold characters that stdout cannot encode

    argv = sys.argv[1:] if argv is None else list(argv)
    if argv and (kafka_tool := _load_kafka_tool(argv[0])):
        return kafka_tool(argv[1:])

    arguments = _parse_arguments(argv)
    try:
        return run_printing(lambda: _run_command(arguments))
    except (UsageError, UnknownMessageError) as error:
        print_error(TOOL, str(error))
        return USAGE
    except (InputError, KafkaProtoError) as error:
        print_error(TOOL, str(error))
        from kafkaproto.tools.inspect.command_input import report_other_text_readings

        report_other_text_readings(arguments)
        return _INVALID_INPUT


def _load_kafka_tool(name: str) -> Callable[[Sequence[str]], int] | None:
    """Return the ``main`` of this project's ``kafka-*`` tool with this name, or ``None`` if there is no such tool."""
    if not name.startswith("kafka-"):
        return None
    from importlib.metadata import distribution

    for entry_point in distribution("kafkaproto").entry_points.select(group="console_scripts", name=name):
        tool_main: Callable[[Sequence[str]], int] = entry_point.load()
        return tool_main
    return None


def _parse_arguments(argv: Sequence[str]) -> argparse.Namespace:
    parser = build_parser(frozenset(argv))
    arguments: argparse.Namespace
    arguments, leftovers = parser.parse_known_args(argv)
    # ``explain`` repeats the command line in its suggestions.
    arguments.argv = argv
    arguments.other_readings = []

    unknown_options = [argument for argument in leftovers if argument.startswith("-") and argument != STDIN]
    if unknown_options:
        parser.find_command_parser(arguments).reject_unrecognized(unknown_options)

    # argparse collects only adjacent positional arguments, so those after a later option are left over.
    if leftovers:
        if "positionals" not in arguments:
            parser.find_command_parser(arguments).reject_unrecognized(leftovers)
        arguments.positionals += leftovers
    return arguments


def _run_command(arguments: argparse.Namespace) -> int:
    from kafkaproto.tools.inspect.colours import bulk_output
    from kafkaproto.tools.inspect.command_schemas import load_set

    sources = [*arguments.global_schemas, *arguments.schemas]
    overlays = [*arguments.global_overlays, *arguments.overlays]
    with bulk_output():
        if arguments.name == "dump-log":
            return _run_dump_log(arguments.positionals, sources, overlays)
        exit_code: int = arguments.command(arguments, load_set(sources, overlays))
        return exit_code


def _run_dump_log(argv: Sequence[str], sources: Sequence[str], overlays: Sequence[str]) -> int:
    from kafkaproto.tools.inspect import dump_log

    if len(sources) > 1 or overlays:
        raise UsageError("dump-log takes one --schemas and no --overlay")
    schemas_option = ["--schemas", sources[0]] if sources else []
    return dump_log.main([*schemas_option, *argv])


def build_parser(names: Container[str] | None = None) -> _Parser:
    """Build the argument parser. With ``names``, only those commands get their arguments, and are imported."""
    parser = _Parser(prog=TOOL, description=_DESCRIPTION, epilog=_EXAMPLES)
    _add_source_options(parser, dest_prefix="global_")
    subparsers = parser.add_subparsers(metavar="COMMAND", dest="name", required=True, parser_class=_Parser)

    for name, (module, summary) in _COMMANDS.items():
        description = f"{summary[0].upper()}{summary[1:]}."
        subparser = subparsers.add_parser(name, help=summary, description=description)
        if names is not None and name not in names:
            continue
        add_arguments = getattr(import_module(f"kafkaproto.tools.inspect.{module}"), f"add_{name.replace('-', '_')}")
        if name == "schemas":
            # It adds these options to its own subcommands.
            add_arguments(subparser, add_sources=_add_source_options)
        else:
            add_arguments(subparser)
            if name != "completion":
                _add_source_options(subparser)

    # dump-log parses its own options, even --help. With NUL as the prefix, this parser sees no argument as an option.
    dump_log_parser = subparsers.add_parser(
        "dump-log", help="show what is in log segments and snapshots", add_help=False, prefix_chars="\0"
    )
    dump_log_parser.add_argument("positionals", nargs=argparse.REMAINDER)

    parser.set_defaults(schemas=[], overlays=[])
    return parser


def _add_source_options(parser: argparse.ArgumentParser, dest_prefix: str = "") -> None:
    """Add ``--schemas`` and ``--overlay``, which may precede or follow the subcommand.

    The main parser needs a ``dest_prefix``, since the values of a subcommand would overwrite its own.
    """
    group = parser.add_argument_group("definitions")
    group.add_argument(
        "--schemas",
        dest=f"{dest_prefix}schemas",
        action="append",
        default=[],
        metavar="PATH",
        help="use the definitions in a jar, or a directory of jars or of *.json; may be repeated",
    )
    group.add_argument(
        "--overlay",
        dest=f"{dest_prefix}overlays",
        action="append",
        default=[],
        metavar="NAME",
        help="add an overlay: decommission, static-configs, or a path whose definitions declare what they replace",
    )


if __name__ == "__main__":
    sys.exit(main())

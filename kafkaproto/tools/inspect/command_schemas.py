"""``kafkaproto schemas``: list, show and compare message definitions.

A *layout* has the fields of one version of a message, with their order and encoding.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable, Sequence
from pathlib import Path

from kafkaproto.errors import SchemaError
from kafkaproto.layout.resolve import resolve
from kafkaproto.schema.directories import BUNDLED_RELEASE
from kafkaproto.schema.model import MessageSchema
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.colours import print_lines
from kafkaproto.tools.inspect.schema_diff import compare, diff_lines
from kafkaproto.tools.inspect.schema_text import definition_lines, facts, layout_json, layout_lines, list_lines
from kafkaproto.tools.inspect.usage import UsageError
from kafkaproto.tools.output_format import add_format
from kafkaproto.tools.runner import SUCCESS, json_text

BUNDLED = "bundled"

_SETS_DIFFER = 1
"""The exit code of ``diff`` if it finds a difference."""

_EXAMPLES = """\
  kafkaproto schemas list
  kafkaproto schemas show MetadataRequest          all versions, as the definition has them
  kafkaproto schemas show MetadataRequest 12       one version, in the order of its bytes
  kafkaproto schemas show FetchRequest --source    the definition's file, to copy into an overlay
  kafkaproto schemas diff kafka_2.13-4.2.1/libs kafka_2.13-4.4.0/libs"""

_DIFF_NOTES = f"""\
A and B are each a jar, a directory of jars or of *.json, or "bundled" (Kafka {BUNDLED_RELEASE}; \
"bundled+decommission" with an
overlay on top). Compare like with like: kafka-clients alone lacks what kafka-metadata and other jars carry.

"-" only A has it, "+" only B has it, "~" it differs. Of a version that only B has, what differs from the version before
is shown ("new version"). "breaking" lists the versions that both have, but in which one may reject or misread the
other's bytes, as after a new untagged field.

Exit code: 0 no difference, 1 some, 2 invalid arguments or an unreadable source."""


def load_set(sources: Sequence[str], overlays: Sequence[str]) -> SchemaSet:
    """Load the definitions that ``--schemas`` and ``--overlay`` select. Raises ``SchemaError``."""
    if sources:
        return SchemaSet.from_path(*sources, overlays=overlays)
    schemas = SchemaSet.bundled()
    for overlay in overlays:
        schemas = schemas.overlaid(overlay)
    return schemas


def add_schemas(parser: argparse.ArgumentParser, add_sources: Callable[[argparse.ArgumentParser], None]) -> None:
    """Add the subcommands of ``schemas``. ``add_sources`` adds the options that select definitions to a parser."""
    parser.epilog = _EXAMPLES
    commands = parser.add_subparsers(metavar="list | show | diff", dest="schemas_command", required=True)

    list_parser = commands.add_parser("list", help="name, type, API key and versions of each message")
    add_sources(list_parser)
    add_format(list_parser)
    list_parser.set_defaults(command=_list_messages)

    show_parser = commands.add_parser("show", help="one message: its definition, or the layout of one version")
    show_parser.add_argument("message", metavar="NAME")
    show_parser.add_argument("version", metavar="VERSION", nargs="?", type=int)
    show_parser.add_argument(
        "--source", action="store_true", help="print the whole definition in Kafka's format, as an overlay needs it"
    )
    add_sources(show_parser)
    add_format(show_parser)
    show_parser.set_defaults(command=_show_message)

    diff_parser = commands.add_parser("diff", help="what differs between two sets", epilog=_DIFF_NOTES)
    diff_parser.add_argument("a", metavar="A")
    diff_parser.add_argument("b", metavar="B")
    add_format(diff_parser)
    diff_parser.set_defaults(command=_compare_sets)


def _list_messages(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    messages = [schemas.schema(name) for name in schemas.names]
    if arguments.format == "json":
        _print_json([facts(message) for message in messages])
    else:
        print_lines(list_lines(messages))
    return SUCCESS


def _show_message(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    schema = schemas.schema(arguments.message)
    as_json = arguments.format == "json"
    if arguments.source:
        if arguments.version is not None:
            raise UsageError("--source takes no VERSION, since a definition has all versions")
        _show_source(schema)
    elif arguments.version is None:
        _show_all_versions(schema, as_json=as_json)
    else:
        _show_version(schema, arguments.version, as_json=as_json)
    return SUCCESS


def _show_source(schema: MessageSchema) -> None:
    """Print a definition's file. Unprintable characters get JSON's escapes, so that it is safe and remains valid."""
    text = schema.text.replace("\r\n", "\n").rstrip()
    print("".join(char if char.isprintable() or char in "\n\t" else json.dumps(char)[1:-1] for char in text))


def _show_all_versions(schema: MessageSchema, *, as_json: bool) -> None:
    if as_json:
        layouts = [layout_json(resolve(schema, version)) for version in schema.valid_versions]
        _print_json({**facts(schema), "layouts": layouts})
    else:
        print_lines(definition_lines(schema))


def _show_version(schema: MessageSchema, version: int, *, as_json: bool) -> None:
    if version not in schema.valid_versions:
        raise UsageError(f"VERSION: {schema.name} has the versions {schema.valid_versions}, not {version}")
    layout = resolve(schema, version)
    if as_json:
        _print_json(layout_json(layout))
    else:
        print_lines(layout_lines(layout))


def _compare_sets(arguments: argparse.Namespace, _: SchemaSet) -> int:
    diff = compare(_load_compared_set(arguments.a), _load_compared_set(arguments.b))
    if arguments.format == "json":
        _print_json(diff.to_json())
    else:
        print_lines(diff_lines(diff))
    return _SETS_DIFFER if diff else SUCCESS


def _load_compared_set(source: str) -> SchemaSet:
    """Load one side of a comparison: a path, or ``bundled`` followed by any number of ``+OVERLAY``.

    An invalid source raises ``UsageError``, since exit code 1 means that the sets differ.
    """
    base, *overlays = source.split("+")
    try:
        if base == BUNDLED:
            return load_set(sources=[], overlays=overlays)
        return load_set(sources=[source], overlays=[])
    except SchemaError as error:
        hint = "" if Path(source).exists() else f' (a path, or "{BUNDLED}")'
        raise UsageError(f"{error}{hint}") from None


def _print_json(value: object) -> None:
    print(json_text(value, indent=1))

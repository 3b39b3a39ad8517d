"""``kafkaproto fixtures``: write test vectors for codecs in other languages."""

from __future__ import annotations

import argparse
import difflib
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.command_input import TOOL, InputError, UsageError
from kafkaproto.tools.runner import print_error

if TYPE_CHECKING:
    from kafkaproto.fixtures.files import FixtureFile

_EXAMPLES = """\
  kafkaproto fixtures --out testdata                           every request, response and metadata record
  kafkaproto fixtures --out testdata Metadata 94 TopicRecord   two APIs and a record
  kafkaproto fixtures --out testdata --overlay decommission    with the fork's definitions

The same definitions always give the same files. Those of an earlier export are overwritten, and nothing is deleted.
fixtures.schema.json in DIR defines the format."""

_MAX_VERSIONS = 256
"""An open range such as ``0+`` would give hundreds of thousands of vectors."""

_MARKER_WITHIN_BYTES = 300
"""Every file of an export names the format in its first lines."""


def add_fixtures(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``fixtures``."""
    parser.epilog = _EXAMPLES
    parser.add_argument(
        "words", nargs="*", metavar="API", help="an API's name or key, or one message's name; default: all"
    )
    parser.add_argument("--out", required=True, metavar="DIR", help="the directory to write; created if it is missing")
    parser.set_defaults(command=_export)


def _export(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    from kafkaproto.fixtures.files import build_files

    directory = _parse_directory(arguments.out)
    selected = _select_messages(arguments.words, schemas)
    for schema in selected:
        if schema.valid_versions.highest - schema.valid_versions.lowest >= _MAX_VERSIONS:
            reason = f"validVersions is {schema.valid_versions}, and an export covers at most {_MAX_VERSIONS} versions"
            raise InputError(f"{schema.file}: {reason}")
    files = list(build_files(schemas, selected, lambda reason: print_error(TOOL, f"skipped {reason}")))
    valid_count = sum(file.valid_count for file in files)
    invalid_count = sum(file.invalid_count for file in files)
    if not valid_count:
        raise InputError("every selected message was skipped, so nothing was written")
    _write_files(directory, files)
    print(f"{directory}: {len(files)} files, with {valid_count} valid and {invalid_count} invalid generated vectors")
    return 0


def _write_files(directory: Path, files: Sequence[FixtureFile]) -> None:
    from kafkaproto.fixtures.files import FORMAT

    try:
        # All paths are checked first, so that a rejected export writes no file.
        for file in files:
            _check_replaceable(directory / file.path, FORMAT)
        for subdirectory in sorted({(directory / file.path).parent for file in files}):
            subdirectory.mkdir(parents=True, exist_ok=True)
        for file in files:
            # As bytes, since Windows would otherwise change the line ends.
            (directory / file.path).write_bytes(file.text.encode("ascii"))
    except OSError as error:
        raise InputError(f"--out: cannot write {error.filename or directory}: {error.strerror}") from None


def _parse_directory(text: str) -> Path:
    if not text:
        raise UsageError("--out: the directory's name is empty")
    try:
        return Path(text).expanduser()
    except RuntimeError:
        raise UsageError(f"--out: the home directory in {text!r} is not known") from None


def _check_replaceable(path: Path, marker: str) -> None:
    """Raise ``InputError`` if the path has a file that no export wrote. An interrupted one may leave it empty."""
    try:
        with path.open("rb") as existing:
            start = existing.read(_MARKER_WITHIN_BYTES)
    except FileNotFoundError:
        if path.is_symlink():
            raise InputError(f"--out: {path} is a link to a missing file; remove it") from None
        return
    if start and marker.encode() not in start:
        raise InputError(f"--out: {path} exists and is not a fixture file; move it, or choose another directory")


def _select_messages(apis: Sequence[str], schemas: SchemaSet) -> list[MessageSchema]:
    """Find the messages that the arguments name, in alphabetical order. Raises ``UsageError``."""
    from kafkaproto.fixtures.files import has_fixtures

    definitions = [schemas.schema(name) for name in schemas.names]
    available = list(filter(has_fixtures, definitions))
    if not available:
        raise InputError("the definitions have no request, response or metadata record")
    for api in apis:
        if not any(_matches(api, schema) for schema in available):
            raise UsageError(f"API {api!r}: {_explain_missing(api, definitions, available)}")
    return [schema for schema in available if not apis or any(_matches(api, schema) for api in apis)]


def _list_names(schema: MessageSchema) -> list[str]:
    """List the arguments that select a message. A number is an API key, never the key of a record."""
    if schema.kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
        return [schema.name]
    api_name = schema.name.removesuffix("Request").removesuffix("Response")
    return [schema.name, api_name] if schema.api_key is None else [schema.name, api_name, str(schema.api_key)]


def _matches(api: str, schema: MessageSchema) -> bool:
    """Whether an argument selects the message. Case and underscores are ignored, so CREATE_TOPICS works too."""
    wanted = api.replace("_", "").lower()
    return any(wanted == name.replace("_", "").lower() for name in _list_names(schema))


def _explain_missing(api: str, definitions: Sequence[MessageSchema], available: Sequence[MessageSchema]) -> str:
    for schema in definitions:
        if _matches(api, schema) and not schema.valid_versions:
            return "it has no versions in these definitions; --schemas takes those of another release"
        if _matches(api, schema):
            return "only requests, responses and metadata records have fixtures"
        if schema.replaces and api in (schema.replaces, schema.replaces.removesuffix("Request")):
            return f"an overlay replaces it with {schema.name}"
    known_names = {name for schema in available for name in _list_names(schema) if not name.isdecimal()}
    similar_names = difflib.get_close_matches(api, sorted(known_names), n=1)
    suggestion = f" (did you mean {similar_names[0]}?)" if similar_names else ""
    return f"these definitions have no such API or message{suggestion}; --overlay adds those of a fork"

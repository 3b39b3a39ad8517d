"""``kafkaproto fixtures``: write test vectors for codecs in other languages."""

from __future__ import annotations

import argparse
import difflib
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.usage import TOOL, InputError, UsageError
from kafkaproto.tools.runner import SUCCESS, print_error

if TYPE_CHECKING:
    from kafkaproto.fixtures.files import FixtureFile

_EXAMPLES = """\
  kafkaproto fixtures --out testdata                           every message, and record batches
  kafkaproto fixtures --out testdata Metadata 94 TopicRecord   two APIs and a record
  kafkaproto fixtures --out testdata RecordBatch               only record batches
  kafkaproto fixtures --out testdata --overlay decommission    with the fork's definitions

The same definitions always give the same files. Those of an earlier export are overwritten, and nothing is deleted.
fixtures.schema.json in DIR defines the format."""

_MAX_VERSIONS = 256
"""The limit per message. An open version range such as ``0+`` would give hundreds of thousands of vectors."""

_MARKER_WITHIN_BYTES = 300
"""Every exported file names the format within this many bytes of its start."""


def add_fixtures(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``fixtures``."""
    parser.epilog = _EXAMPLES
    parser.add_argument(
        "positionals",
        nargs="*",
        metavar="API",
        help="an API's name or key, one message's name, or RecordBatch; default: all",
    )
    parser.add_argument("--out", required=True, metavar="DIR", help="the directory to write; created if it is missing")
    parser.set_defaults(command=_export)


def _export(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    from kafkaproto.fixtures.files import RECORD_BATCH, build_batch_file, build_files

    directory = _parse_directory(arguments.out)
    selectors = arguments.positionals
    selected = _select_messages(selectors, schemas)
    for schema in selected:
        _check_version_count(schema)

    files = list(build_files(schemas, selected, lambda reason: print_error(TOOL, f"skipped {reason}")))
    if selected and not any(file.valid_count for file in files):
        raise InputError("every selected message was skipped, so nothing was written")
    if not selectors or any(_is_same_name(selector, RECORD_BATCH) for selector in selectors):
        files.append(build_batch_file())

    _write_files(directory, files)
    valid_count = sum(file.valid_count for file in files)
    invalid_count = sum(file.invalid_count for file in files)
    print(f"{directory}: {len(files)} files, with {valid_count} valid and {invalid_count} invalid generated vectors")
    return SUCCESS


def _check_version_count(schema: MessageSchema) -> None:
    versions = schema.valid_versions
    if versions.highest - versions.lowest >= _MAX_VERSIONS:
        reason = f"validVersions is {versions}, and an export covers at most {_MAX_VERSIONS} versions"
        raise InputError(f"{schema.file}: {reason}")


def _write_files(directory: Path, files: Sequence[FixtureFile]) -> None:
    from kafkaproto.fixtures.files import FORMAT

    try:
        # All paths are checked first, so that a rejected export writes no file.
        for file in files:
            _check_replaceable(directory / file.path, FORMAT)
        for subdirectory in sorted({(directory / file.path).parent for file in files}):
            subdirectory.mkdir(parents=True, exist_ok=True)
        for file in files:
            # Written as bytes, since Windows would otherwise change the line endings.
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
    """Raise ``InputError`` if the path holds a file that was not written by an export."""
    try:
        with path.open("rb") as existing:
            start = existing.read(_MARKER_WITHIN_BYTES)
    except FileNotFoundError:
        if path.is_symlink():
            raise InputError(f"--out: {path} is a link to a missing file; remove it") from None
        return
    # An interrupted export may leave an empty file.
    if start and marker.encode() not in start:
        raise InputError(f"--out: {path} exists and is not a fixture file; move it, or choose another directory")


def _select_messages(selectors: Sequence[str], schemas: SchemaSet) -> list[MessageSchema]:
    """Return the messages that the selectors name, or all without selectors, in alphabetical order.

    Raises ``UsageError`` for a selector that matches neither a message with fixtures nor record batches.
    """
    from kafkaproto.fixtures.files import RECORD_BATCH, has_fixtures

    definitions = [schemas.schema(name) for name in schemas.names]
    available = list(filter(has_fixtures, definitions))
    if not available:
        raise InputError("the definitions have no request, response or metadata record")
    if not selectors:
        return available

    for selector in selectors:
        if not _is_same_name(selector, RECORD_BATCH) and not any(_matches(selector, schema) for schema in available):
            raise UsageError(f"API {selector!r}: {_explain_missing(selector, definitions, available)}")
    return [schema for schema in available if _matches_any(selectors, schema)]


def _list_names(schema: MessageSchema) -> list[str]:
    """List the selectors of a message. A number is an API key, never the key of a record."""
    names = [schema.name]
    if schema.kind in (MessageKind.REQUEST, MessageKind.RESPONSE):
        names.append(schema.name.removesuffix("Request").removesuffix("Response"))
        if schema.api_key is not None:
            names.append(str(schema.api_key))
    return names


def _matches_any(selectors: Sequence[str], schema: MessageSchema) -> bool:
    return any(_matches(selector, schema) for selector in selectors)


def _matches(selector: str, schema: MessageSchema) -> bool:
    """Return whether the selector names the message."""
    return any(_is_same_name(selector, name) for name in _list_names(schema))


def _is_same_name(selector: str, name: str) -> bool:
    """Compare without case and underscores, so that CREATE_TOPICS works too."""
    return selector.replace("_", "").lower() == name.replace("_", "").lower()


def _explain_missing(selector: str, definitions: Sequence[MessageSchema], available: Sequence[MessageSchema]) -> str:
    """Return the reason why the selector matches none of the ``available`` messages."""
    from kafkaproto.fixtures.files import RECORD_BATCH

    for schema in definitions:
        if _matches(selector, schema):
            if not schema.valid_versions:
                return "it has no versions in these definitions; --schemas takes those of another release"
            return "only requests, responses, metadata records and consumer protocol messages have fixtures"
        if schema.replaces and selector in (schema.replaces, schema.replaces.removesuffix("Request")):
            return f"an overlay replaces it with {schema.name}"

    known_names = {RECORD_BATCH}
    for schema in available:
        known_names.update(name for name in _list_names(schema) if not name.isdecimal())
    similar_names = difflib.get_close_matches(selector, sorted(known_names), n=1)
    suggestion = f" (did you mean {similar_names[0]}?)" if similar_names else ""
    return f"these definitions have no such API or message{suggestion}; --overlay adds those of a fork"

"""Checks that an overlay fits the set that it changes.

Each of its definitions is valid by itself, so these rules concern several at once. Kafka's own definitions keep all of
them. Only the messages that the overlay touches are checked, since the others are parsed on demand.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NoReturn

from kafkaproto.errors import SchemaError, UnknownMessageError
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.schema.sources import Entry

if TYPE_CHECKING:
    from kafkaproto.schema.definitions import Definitions

_COUNTERPARTS = {MessageKind.REQUEST: MessageKind.RESPONSE, MessageKind.RESPONSE: MessageKind.REQUEST}
_HEADER_NAMES = {MessageKind.REQUEST: "RequestHeader", MessageKind.RESPONSE: "ResponseHeader"}


def check_replacements(overlay: Sequence[Entry], below: Mapping[str, Entry]) -> None:
    """Raise ``SchemaError`` if a message is replaced twice, or by one of another type or API key."""
    files_by_name: dict[str, str] = {}
    for entry in overlay:
        replaced = below.get(entry.replaces)
        if replaced is None:
            continue
        if replaced.name in files_by_name:
            raise SchemaError(f"replaces {replaced.name}, and so does {files_by_name[replaced.name]}", file=entry.file)
        files_by_name[replaced.name] = entry.file

        # Otherwise the original would vanish, as when a new message is copied from a replacement.
        if (entry.kind, entry.api_key) != (replaced.kind, replaced.api_key):
            raise SchemaError(
                f"has {_describe_identity(entry)}, but replaces {replaced.name}, which has "
                f"{_describe_identity(replaced)}; a replacement must keep both",
                file=entry.file,
            )


def _describe_identity(entry: Entry) -> str:
    api_key = "no apiKey" if entry.api_key is None else f"apiKey {entry.api_key}"
    return f"type {entry.kind.value} and {api_key}"


def check_apis(overlay: Sequence[Entry], definitions: Definitions) -> None:
    """Raise ``SchemaError`` unless each request and response of the overlay can be part of an exchange.

    ``definitions`` is the set with the overlay applied.
    """
    for entry in overlay:
        if entry.kind in _COUNTERPARTS:
            schema = entry.load()
            _check_counterpart(schema, definitions)
            _check_header_versions(schema, definitions)


def _check_counterpart(schema: MessageSchema, definitions: Definitions) -> None:
    """Check that both messages of the API exist and agree, since a response has the version of its request."""
    kind = _COUNTERPARTS[schema.kind]
    if schema.api_key is None:
        _fail(schema, f"apiKey is missing, which a {schema.kind.value} needs")
    try:
        counterpart = definitions.by_key(kind, schema.api_key)
    except UnknownMessageError:
        _fail(schema, f"no {kind.value} has its apiKey {schema.api_key}; add one to the overlay")

    valid = schema.valid_versions
    if valid != counterpart.valid_versions:
        key, own, other = "validVersions", valid, counterpart.valid_versions
    elif schema.flexible_versions & valid != counterpart.flexible_versions & valid:
        key, own, other = "flexibleVersions", schema.flexible_versions, counterpart.flexible_versions
    else:
        return
    _fail(
        schema,
        f"{key} is {own}, but {other} in its {kind.value} {counterpart.name} ({counterpart.file}); "
        "the overlay must give both the same",
    )


def _check_header_versions(schema: MessageSchema, definitions: Definitions) -> None:
    header = definitions.get(_HEADER_NAMES[schema.kind])
    # A set without headers uses the bundled ones.
    if header is None:
        return
    for versions, header_version in schema.header_versions.items():
        if versions & schema.valid_versions and header_version not in header.valid_versions:
            _fail(
                schema,
                f"headerVersions needs version {header_version} of {header.name}, which has {header.valid_versions}; "
                "add that header to the overlay",
            )


def _fail(schema: MessageSchema, rule: str) -> NoReturn:
    raise SchemaError(rule, file=schema.file, field=schema.name)

"""The API versions that Kafka 4.0 removed (KIP-896, and the ZooKeeper APIs), for tools that show older traffic.

They form a separate ``SchemaSet``, so that the client and the mock never offer them.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache, lru_cache
from typing import TYPE_CHECKING

from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.protocol.frames import peek
from kafkaproto.schema.directories import data_directory
from kafkaproto.schema.model import MessageKind
from kafkaproto.schema.versions import NO_VERSIONS, Versions
from kafkaproto.sets import SchemaSet

if TYPE_CHECKING:
    from kafkaproto.explanation.rows import Explanation

RELEASE = "4.0"
LABEL = f"removed in Kafka {RELEASE}"
DIRECTORY = f"removed-in-{RELEASE}"


@cache
def removed_schemas() -> SchemaSet:
    """The definitions of Kafka 3.9, reduced to the removed versions."""
    return SchemaSet.from_path(data_directory() / DIRECTORY)


def api_versions(schemas: SchemaSet, api_key: int) -> Versions:
    """The versions of an API in a set; empty for an unknown API."""
    try:
        return schemas.definitions.by_key(MessageKind.REQUEST, api_key).valid_versions
    except UnknownMessageError:
        return NO_VERSIONS


@lru_cache(maxsize=1024)
def is_removed(api_key: int | None, version: int | None) -> bool:
    """Whether Kafka 3.9 accepts this version and 4.0 does not."""
    if api_key is None or version in api_versions(SchemaSet.bundled(), api_key):
        return False
    return version in api_versions(removed_schemas(), api_key)


@lru_cache(maxsize=1024)
def schemas_for(schemas: SchemaSet, api_key: int | None, version: int | None) -> SchemaSet:
    """The set that reads this version of an API: ``schemas``, unless it lacks a removed version."""
    if api_key is not None and is_removed(api_key, version) and version not in api_versions(schemas, api_key):
        return removed_schemas()
    return schemas


def explain_request(schemas: SchemaSet, frame: bytes) -> Explanation:
    """Like ``SchemaSet.explain_request``, but also reads and labels removed versions."""
    try:
        key, version = peek(frame)
    except DecodeError:
        return schemas.explain_request(frame)
    return add_label(schemas_for(schemas, key, version).explain_request(frame), key, version)


def explain_response(schemas: SchemaSet, frame: bytes, api_key: int, version: int) -> Explanation:
    """Like ``SchemaSet.explain_response``, but also reads and labels removed versions."""
    return add_label(schemas_for(schemas, api_key, version).explain_response(frame, api_key, version), api_key, version)


def add_label(explanation: Explanation, api_key: int | None, version: int) -> Explanation:
    """Mark the title if the version was removed."""
    if not is_removed(api_key, version):
        return explanation
    subject = f"{explanation.subject} (API version {LABEL})"
    return replace(explanation, subject=subject, rows=explanation.stream)

"""The API versions that Kafka 4.0 removed (KIP-896, and the ZooKeeper APIs), for tools that show older traffic.

They form a separate ``SchemaSet``, so that the client and the mock never offer them.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache, lru_cache
from typing import TYPE_CHECKING

from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.protocol.frames import peek
from kafkaproto.protocol.releases import RELEASES, release_facts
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
    """Return the definitions of Kafka 3.9, reduced to the removed versions."""
    return SchemaSet.from_path(data_directory() / DIRECTORY)


def api_versions(schemas: SchemaSet, api_key: int) -> Versions:
    """Return the versions of an API in a set, or no versions for an unknown API."""
    try:
        return schemas.definitions.by_key(MessageKind.REQUEST, api_key).valid_versions
    except UnknownMessageError:
        return NO_VERSIONS


@lru_cache(maxsize=1024)
def is_removed(api_key: int | None, version: int | None) -> bool:
    """Return whether Kafka 3.9 accepts this version of the API and Kafka 4.0 does not."""
    if api_key is None or version in api_versions(SchemaSet.bundled(), api_key):
        return False
    return version in api_versions(removed_schemas(), api_key)


@lru_cache(maxsize=1024)
def find_rejecting_release(api_key: int | None, version: int | None) -> str | None:
    """Return the first release for which a client with this version is too old, if there is one."""
    for release in RELEASES:
        api = None if api_key is None else release_facts(release).apis.get(api_key)
        if api is not None and version in api.rejected_versions:
            return release
    return None


@lru_cache(maxsize=1024)
def schemas_for(schemas: SchemaSet, api_key: int | None, version: int | None) -> SchemaSet:
    """Return the set that reads this version of an API: `removed_schemas` for a removed version, else ``schemas``.

    A set that still has the removed version, such as that of an older release, reads it itself.
    """
    if api_key is not None and is_removed(api_key, version) and version not in api_versions(schemas, api_key):
        return removed_schemas()
    return schemas


def explain_request(schemas: SchemaSet, frame: bytes) -> Explanation:
    """Explain a frame like ``SchemaSet.explain_request``, but also read and label removed versions."""
    try:
        api_key, version = peek(frame)
    except DecodeError:
        # The explanation shows the error.
        return schemas.explain_request(frame)
    explanation = schemas_for(schemas, api_key, version).explain_request(frame)
    return add_label(explanation, api_key, version)


def explain_response(schemas: SchemaSet, frame: bytes, api_key: int, version: int) -> Explanation:
    """Explain a frame like ``SchemaSet.explain_response``, but also read and label removed versions."""
    explanation = schemas_for(schemas, api_key, version).explain_response(frame, api_key, version)
    return add_label(explanation, api_key, version)


def add_label(explanation: Explanation, api_key: int | None, version: int) -> Explanation:
    """Return the explanation with `LABEL` in its title if the version was removed, and otherwise unchanged."""
    if not is_removed(api_key, version):
        return explanation
    subject = f"{explanation.subject} (API version {LABEL})"
    # Without the stream, ``replace`` would read ``rows``, which loads all rows into memory.
    return replace(explanation, subject=subject, rows=explanation.stream)

"""Finds the APIs that a response could belong to when its request is unknown."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages.base import Message
from kafkaproto.removed_versions import api_versions, removed_schemas, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet


class ResponseCandidate(NamedTuple):
    """An API whose responses can be these bytes, and in which versions. ``answer`` is read in the highest of them."""

    api_key: int
    versions: tuple[int, ...]
    answer: Message


def detect_responses(schemas: SchemaSet, frame: bytes) -> Iterator[ResponseCandidate]:
    """All APIs whose responses can be this frame, by their API keys."""
    responses = [schema for schema in schemas.definitions.values() if schema.kind is MessageKind.RESPONSE]
    for schema in sorted(responses, key=lambda candidate: candidate.api_key or 0):
        key = schema.api_key or 0
        versions = sorted({*api_versions(removed_schemas(), key), *schema.valid_versions})
        found = {version: _read(schemas_for(schemas, key, version), frame, key, version) for version in versions}
        read = {version: answer for version, answer in found.items() if answer is not None}
        if read:
            yield ResponseCandidate(key, tuple(read), read[max(read)])


def _read(schemas: SchemaSet, frame: bytes, key: int, version: int) -> Message | None:
    """The response, if a server would have written it as these bytes."""
    try:
        found = schemas.decode_response(frame, key, version)
        written = schemas.encode_response(found.body, version, correlation_id=found.correlation_id)
    except KafkaProtoError:
        return None
    return found.body if written == frame else None

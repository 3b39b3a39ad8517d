"""Finds the APIs that a response could belong to when its request is unknown.

A response without a length prefix matches only if its error codes are from -1 to 255 and its throttle time is below an
hour. Short input that is mostly zeros can still match by chance.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.errors import KafkaProtoError
from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import peek
from kafkaproto.removed_versions import api_versions, removed_schemas, schemas_for
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet

_PLAUSIBLE_ERROR_CODES = range(-1, 256)
"""Kafka's error codes, with room for those of later releases."""

_PLAUSIBLE_THROTTLE_TIMES_MS = range(3_600_000)


class ResponseCandidate(NamedTuple):
    """An API that a response may belong to."""

    api_key: int
    versions: tuple[int, ...]
    """The versions in which the bytes are a valid response, in ascending order."""
    response: Message
    """The response, decoded in the highest of these versions."""


def detect_responses(schemas: SchemaSet, frame: bytes) -> Iterator[ResponseCandidate]:
    """Yield each API for which the frame is a valid response, in the order of the API keys."""
    response_schemas = [schema for schema in schemas.definitions.values() if schema.kind is MessageKind.RESPONSE]
    response_schemas.sort(key=lambda schema: schema.api_key or 0)

    for schema in response_schemas:
        api_key = schema.api_key or 0
        removed_versions = api_versions(removed_schemas(), api_key)
        responses_by_version = {}
        for version in sorted({*removed_versions, *schema.valid_versions}):
            response = _decode_exactly(schemas_for(schemas, api_key, version), frame, api_key, version)
            if response is not None:
                responses_by_version[version] = response

        if responses_by_version:
            versions = tuple(responses_by_version)
            yield ResponseCandidate(api_key, versions, responses_by_version[max(versions)])


def is_plausible_response(schemas: SchemaSet, frame: bytes) -> bool:
    """Return whether the frame is a valid response with error codes and a throttle time that a broker could send.

    Validity alone is weak evidence: a response that has only numbers matches any bytes of its size.
    """
    return any(_has_plausible_values(candidate.response) for candidate in detect_responses(schemas, frame))


def is_evident_response(schemas: SchemaSet, frame: bytes) -> bool:
    """Return whether the frame is a plausible response with a string or an array, whose length confirms the match."""
    for candidate in detect_responses(schemas, frame):
        response = candidate.response
        values = (getattr(response, attribute) for attribute in response.FIELDS)
        if any(map(_is_text_or_array, values)) and _has_plausible_values(response):
            return True
    return False


def is_disguised_response(schemas: SchemaSet, frame: bytes) -> bool:
    """Return whether a frame that begins like a request with a client id is a response.

    A correlation id below 65,536 reads as API key 0. With any other key, it is the request that matches by chance.
    """
    api_key, _ = peek(frame)
    return api_key == ApiKey.PRODUCE and is_evident_response(schemas, frame)


def _is_text_or_array(value: object) -> bool:
    return bool(value) and (isinstance(value, list) or (isinstance(value, str) and value.isprintable()))


def _has_plausible_values(value: object) -> bool:
    if isinstance(value, list):
        return all(map(_has_plausible_values, value))
    if not isinstance(value, Struct):
        return True
    return (
        getattr(value, "error_code", 0) in _PLAUSIBLE_ERROR_CODES
        and getattr(value, "throttle_time_ms", 0) in _PLAUSIBLE_THROTTLE_TIMES_MS
        and all(_has_plausible_values(getattr(value, attribute)) for attribute in value.FIELDS)
    )


def _decode_exactly(schemas: SchemaSet, frame: bytes, api_key: int, version: int) -> Message | None:
    """Return the body of the response, or ``None`` unless encoding it again yields exactly the same frame."""
    try:
        response = schemas.decode_response(frame, api_key, version)
        encoded = schemas.encode_response(response.body, version, correlation_id=response.correlation_id)
    except KafkaProtoError:
        return None
    return response.body if encoded == frame else None

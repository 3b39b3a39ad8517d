"""Recognizes a request that is newer than a set of definitions, so that it is not taken for an invalid one.

Only the header can show that. Its numbers must be near the known ones, and its client id must be text, which rules out
random bytes and other protocols.
"""

from __future__ import annotations

import struct

from kafkaproto.errors import UnknownMessageError
from kafkaproto.layout.text import text_in
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.definitions import Definitions
from kafkaproto.schema.model import MessageKind

SCHEMAS_ADVICE = "pass the jars of a newer release to --schemas"

MAX_VERSIONS_AHEAD = 5
"""How far a newer client's version may exceed the known versions."""

_HIGHEST_PLAUSIBLE_API_KEY = max(ApiKey) + 30
"""Kafka numbers its APIs consecutively, so this leaves room for those of many releases."""

_REQUEST_HEAD = struct.Struct(">4xhh4xh")
"""The API key, the version and the length of the client id, whose offsets are the same in later header versions."""


def describe_newer_request(definitions: Definitions, frame: bytes) -> str:
    """Return why the definitions cannot check a request frame, or an empty string unless it is newer than they are."""
    if len(frame) < _REQUEST_HEAD.size:
        return ""
    api_key, version, client_id_size = _REQUEST_HEAD.unpack_from(frame)
    reason = _describe_newer_version(definitions, api_key, version)
    if not reason:
        return ""

    # A null client id has the size -1.
    if not -1 <= client_id_size <= len(frame) - _REQUEST_HEAD.size:
        return ""
    client_id = frame[_REQUEST_HEAD.size : _REQUEST_HEAD.size + max(0, client_id_size)]
    return "" if text_in(client_id) is None else f"{reason}; {SCHEMAS_ADVICE}"


def _describe_newer_version(definitions: Definitions, api_key: int, version: int) -> str:
    try:
        request = definitions.by_key(MessageKind.REQUEST, api_key)
    except UnknownMessageError:
        is_newer_api = 0 <= api_key <= _HIGHEST_PLAUSIBLE_API_KEY and 0 <= version <= MAX_VERSIONS_AHEAD
        return f"API key {api_key} is newer than the definitions" if is_newer_api else ""

    versions = request.valid_versions
    # An API without versions was removed.
    if not versions or not 0 < version - versions.highest <= MAX_VERSIONS_AHEAD:
        return ""
    api = request.name.removesuffix("Request")
    return f"{api} version {version} is newer than the definitions, which end at version {versions.highest}"

"""Normalizes responses, so that those of a real controller and of the mock can be compared for equality.

- An error message, a directory id or a topic id is reduced to whether it is present.
- An offset, a timestamp or the leader epoch is reduced to whether it is known.
- Other epochs are reduced to how they changed since the last response that had them.
- The node's own ports are masked, and config documentation is dropped, since the mock has none.
- Lists that Kafka returns in hash order are sorted, except for those of quotas, whose order the mock has too.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.jsonform import JsonValue
from kafkaproto.messages.base import ZERO_UUID

CLOSED = "connection closed"
Response = dict[str, Any] | str
"""A response in Kafka's JSON form, or `CLOSED`."""

_VARYING_NUMBERS = {"leaderEpoch", "highWatermark", "logEndOffset", "lastFetchTimestamp", "lastCaughtUpTimestamp"}
_UNORDERED_FIELDS = {
    "supportedFeatures", "finalizedFeatures", "brokers", "configs", "responses", "topics", "replicaElectionResults",
    "partitionResult", "results", "configResources",
    "credentialInfos", "resources", "acls", "filterResults", "matchingAcls",
}  # fmt: skip
_FEATURE_OR_NUMBER = re.compile(r"[a-z.]+\.version|[0-9]+")
_PORT = re.compile(r":(\d+)\b")
_ZERO_UUID_TEXT = uuid_to_text(ZERO_UUID)
_HARNESS_CONFIGS = {"log.dirs", "broker.session.timeout.ms", "controller.quorum.election.timeout.ms"}
"""The configs that the harness sets on the real node only."""


def normalize(response: Response, ports: Sequence[int], epochs: Mapping[str, int]) -> Response:
    """Normalize a response. ``ports`` are the node's own, and ``epochs`` are the last seen values by field name."""
    if is_closed(response):
        return response
    return _normalize_field(name="", value=response, ports=ports, epochs=epochs)


def is_closed(response: Response) -> bool:
    """Return whether the node closed the connection instead of responding."""
    return response == CLOSED


def get_error_code(response: Response) -> int | None:
    """Return the top-level error code, or None if the node sent none."""
    return None if is_closed(response) else response.get("errorCode")


def _normalize_field(name: str, value: JsonValue, ports: Sequence[int], epochs: Mapping[str, int]) -> JsonValue:
    """Normalize a value recursively. The response itself and the items of a list have an empty name."""
    if isinstance(value, dict):
        return {key: _normalize_field(key, item, ports, epochs) for key, item in value.items()}
    if isinstance(value, list):
        compared = [item for item in value if not _is_harness_config(item)]
        items = [_normalize_field(name="", value=item, ports=ports, epochs=epochs) for item in compared]
        return sorted(items, key=str) if name in _UNORDERED_FIELDS else items
    if name in epochs:
        return _describe_epoch_change(previous=epochs[name], current=value)
    return _mask_scalar(name, value, ports)


def _describe_epoch_change(*, previous: int, current: int) -> str:
    if current == previous:
        return "unchanged"
    return "increased" if current > previous else "decreased"


def _mask_scalar(name: str, value: JsonValue, ports: Sequence[int]) -> JsonValue:
    if name in _VARYING_NUMBERS:
        return "unknown" if value < 0 else "known"
    if name in ("replicaDirectoryId", "topicId"):
        return "absent" if value == _ZERO_UUID_TEXT else "present"
    if name == "documentation":
        return None
    if name == "value" and isinstance(value, str):
        # The value of a config such as `listeners` contains ports.
        return _PORT.sub(lambda match: _mask_port(int(match[1]), ports), value)
    if name == "port":
        return _mask_port(value, ports)
    if name == "errorMessage" and value:
        return "present"
    return value


def _mask_port(port: int, ports: Sequence[int]) -> str:
    return f":<port of listener {ports.index(port)}>" if port in ports else f":{port}"


def _is_harness_config(value: JsonValue) -> bool:
    return isinstance(value, dict) and value.get("name") in _HARNESS_CONFIGS and "configSource" in value


def extract_mentions(response: Response) -> set[str]:
    """Return the feature names and numbers (levels, node ids, ranges) in a response's error message."""
    if is_closed(response):
        return set()
    return set(_FEATURE_OR_NUMBER.findall(response.get("errorMessage") or ""))

"""Normalizes responses, so that those of a real controller and of the mock can be compared for equality.

- An error message, a directory id or a topic id is reduced to whether it is present.
- An offset, a timestamp or the leader epoch is reduced to whether it is known.
- Other epochs are reduced to how they changed since the last response that had them.
- The node's own ports are masked, and config documentation is dropped, since the mock has none.
- Lists that Kafka returns in hash order are sorted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

CLOSED = "connection closed"
Response = dict[str, Any] | str
"""A response in Kafka's JSON form, or `CLOSED`."""

_VARYING_NUMBERS = {"leaderEpoch", "highWatermark", "logEndOffset", "lastFetchTimestamp", "lastCaughtUpTimestamp"}
_UNORDERED_FIELDS = {
    "supportedFeatures", "finalizedFeatures", "brokers", "configs", "responses", "topics", "replicaElectionResults",
    "partitionResult", "entries", "entity", "results", "configResources",
    "credentialInfos", "values", "resources", "acls", "filterResults", "matchingAcls",
}  # fmt: skip
_FEATURE_OR_NUMBER = re.compile(r"[a-z.]+\.version|[0-9]+")
_PORT = re.compile(r":(\d+)\b")
_NO_ID = "AAAAAAAAAAAAAAAAAAAAAA"
_HARNESS_CONFIGS = {"log.dirs", "broker.session.timeout.ms", "controller.quorum.election.timeout.ms"}
"""The configs that the harness sets on the real node only."""


def normalize(response: Response, ports: Sequence[int], epochs: Mapping[str, int]) -> Response:
    """Normalize a response. ``ports`` are the node's own, and ``epochs`` are the last seen values by field name."""
    return response if isinstance(response, str) else _normalize_value(response, ports, epochs)


def _normalize_value(value: Any, ports: Sequence[int], epochs: Mapping[str, int], name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: _normalize_value(item, ports, epochs, key) for key, item in value.items()}
    if isinstance(value, list):
        items = [_normalize_value(item, ports, epochs) for item in value if not _is_harness_config(item)]
        return sorted(items, key=str) if name in _UNORDERED_FIELDS else items
    if name in epochs:
        if value == epochs[name]:
            return "unchanged"
        return "increased" if value > epochs[name] else "decreased"
    if name in _VARYING_NUMBERS:
        return "unknown" if value < 0 else "known"
    if name in ("replicaDirectoryId", "topicId"):
        return "none" if value == _NO_ID else "some"
    if name == "documentation":
        return None
    if name == "value" and isinstance(value, str):
        return _PORT.sub(lambda match: _mask_port(int(match[1]), ports), value)
    if name == "port":
        return _mask_port(value, ports)
    if name == "errorMessage" and value:
        return "a text"
    return value


def _mask_port(port: int, ports: Sequence[int]) -> str:
    return f":its own {ports.index(port)}" if port in ports else f":{port}"


def _is_harness_config(value: Any) -> bool:
    return isinstance(value, dict) and value.get("name") in _HARNESS_CONFIGS and "configSource" in value


def extract_mentions(response: Response) -> set[str]:
    """Return the feature names and numbers (levels, node ids, ranges) in a response's error message (F2)."""
    if isinstance(response, str):
        return set()
    return set(_FEATURE_OR_NUMBER.findall(response.get("errorMessage") or ""))

"""When two answers are the same: what may differ between a real controller and the mock is taken out first.

Texts, offsets, times, the leader's epoch, ids of directories and topics and the node's own port are each side's own. Of
a text is kept whether it is there; of an epoch, whether it moved since the last answer that showed it; of other
numbers, whether they are unknown. Features, nodes, resources and configs come in the order of a Java hash map, and
topics in none: sets. What is said of documentation is that the mock has none of Kafka's. Everything else has to be
equal.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

CLOSED = "connection closed"
Answer = dict[str, Any] | str
"""A response in Kafka's JSON form, or `CLOSED`."""

_OWN = {"leaderEpoch", "highWatermark", "logEndOffset", "lastFetchTimestamp", "lastCaughtUpTimestamp"}
_SETS = {
    "supportedFeatures", "finalizedFeatures", "brokers", "configs", "responses", "topics", "replicaElectionResults",
    "partitionResult", "entries", "entity", "results", "configResources",
    "credentialInfos", "values", "resources", "acls", "filterResults", "matchingAcls",
}  # fmt: skip
_NAMED = re.compile(r"[a-z.]+\.version|[0-9]+")
_PORT = re.compile(r":(\d+)\b")
_NO_ID = "AAAAAAAAAAAAAAAAAAAAAA"
_OF_THE_START = {"log.dirs", "broker.session.timeout.ms", "controller.quorum.election.timeout.ms"}
"""Configs that the real node is given here, and the mock has no need of."""


def plain(answer: Answer, ports: Sequence[int], epochs: Mapping[str, int]) -> Any:
    """An answer without what may differ. ``ports`` are the node's own; ``epochs`` are those shown last, by name."""
    return answer if isinstance(answer, str) else _plain(answer, ports, epochs)


def _plain(value: Any, ports: Sequence[int], epochs: Mapping[str, int], name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: _plain(one, ports, epochs, key) for key, one in value.items()}
    if isinstance(value, list):
        shown = [_plain(one, ports, epochs) for one in value if not _is_of_the_start(one)]
        return sorted(shown, key=str) if name in _SETS else shown
    if name in epochs:
        return "as before" if value == epochs[name] else "moved" if value > epochs[name] else "back"
    if name in _OWN:
        return "unknown" if value < 0 else "known"
    if name in ("replicaDirectoryId", "topicId"):
        return "none" if value == _NO_ID else "some"
    if name == "documentation":
        return None
    if name == "value" and isinstance(value, str):
        return _PORT.sub(lambda found: _port(int(found[1]), ports), value)
    if name == "port":
        return _port(value, ports)
    if name == "errorMessage" and value:
        return "a text"
    return value


def _port(port: int, ports: Sequence[int]) -> str:
    return f":its own {ports.index(port)}" if port in ports else f":{port}"


def _is_of_the_start(value: Any) -> bool:
    return isinstance(value, dict) and value.get("name") in _OF_THE_START and "configSource" in value


def named(answer: Answer) -> set[str]:
    """F2: the features and the numbers – levels, nodes, ranges – that the text of a refusal names."""
    return set() if isinstance(answer, str) else set(_NAMED.findall(answer.get("errorMessage") or ""))

"""What the target's own binaries have said about the inputs of the nodes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from mockcontroller.upgrade.unknown import Unknown


class Objection(NamedTuple):
    """``subject`` is a config's name, a record's position, or ``None`` for the input as a whole."""

    subject: str | None
    reason: str | Unknown
    """Kafka's own words, or why it could not judge."""
    topics: tuple[str, ...] = ()


class BinaryVerdicts(NamedTuple):
    """An input that is unknown was not validated, and has no objection."""

    release: str
    nodes: Mapping[int, tuple[Objection, ...]]
    topics: tuple[Objection, ...]
    log: tuple[Objection, ...]

"""The records that the runner invents for a backlog, and the outputs that they must reach."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Input
    from mockcontroller.failure_points.delivery.model.links import Link


class Copy(NamedTuple):
    """A ``record`` that equals its ``original`` apart from its id and its key. It has no place until it is written."""

    record: Input
    original: Input


class TracedOutput(NamedTuple):
    """An output with a certain link, and the ids that reach it without faults."""

    link: Link
    ids: frozenset[str]

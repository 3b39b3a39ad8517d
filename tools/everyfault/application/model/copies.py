"""The records that the runner invents for a backlog or a churn, and the outputs that they must reach."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.model.links import Link


class Copy(NamedTuple):
    """A generated input ``record`` that equals its ``original`` apart from its id and its key.

    `BacklogLayout` gives the record its partition. The record has no offset until the runner writes it.
    """

    record: Input
    original: Input


class TracedOutput(NamedTuple):
    """The certain link of one output, and the ids of the inputs that reach this output in the baseline."""

    link: Link
    ids: frozenset[str]

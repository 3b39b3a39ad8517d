"""The results of validating the nodes' inputs with the target release's own binaries."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaupgrade.facts.unknown import Unknown


class Objection(NamedTuple):
    """An input that the binaries rejected or could not validate."""

    subject: str | None
    """The name of a config, the position of a record, or ``None`` for the input as a whole."""
    reason: str | Unknown
    """Kafka's error message, or the reason why Kafka could not validate the input."""
    topics: tuple[str, ...] = ()
    """The affected topics, if the input is a topic config."""


class BinaryVerdicts(NamedTuple):
    """All objections of the binaries of one release.

    An input that is unknown was not validated, and so has no objection.
    """

    release: str
    nodes: Mapping[int, tuple[Objection, ...]]
    """The objections to each node's static configs, by node id."""
    topics: tuple[Objection, ...]
    """The objections to topic configs."""
    log: tuple[Objection, ...]
    """The objections to the metadata log."""
    bootstrap: tuple[Objection, ...] | Unknown = ()
    """The objections to the ``bootstrap.checkpoint`` of the inspected directory."""

"""The recent changes of dynamic broker configs. Each age counts back from the end of the metadata log."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.kraft.metadata.configs import Resource


class ConfigChange(NamedTuple):
    """One record that sets a config of a broker or of all, or deletes it if ``value`` is ``None``."""

    age_ms: int
    resource: Resource
    name: str
    value: str | None


class ConfigHistory(NamedTuple):
    """The changes in the last records of the log, oldest first."""

    changes: tuple[ConfigChange, ...]
    """Only those of thread pools, since other values may be secret."""
    registration_ages_ms: Mapping[int, tuple[int, ...]]
    """When each broker has started."""
    is_whole: bool
    """Whether those records begin at the start of the log."""

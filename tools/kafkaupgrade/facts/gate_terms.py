"""What a health check demands of a cluster, and what it tolerates."""

from __future__ import annotations

from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kafkaupgrade.facts.processes import ProcessIdentity

LEADER_WAIT_S = 10.0
"""How long ``kafka-upgrade`` waits for a leader. An election takes a few seconds, so then a report is more useful."""
DEFAULT_WAIT_S = 600
"""How long the gates of a plan wait."""

ONLY_LISTENER = "--only-listener"
ONLY_LEVELS = "--only-levels"
KEEP_RECORDS = "--keep-records"
NO_KEEP_RECORDS = "--no-keep-records"
EXEMPT_TOPICS = "--exempt-topics"
STATE_FILE = "--state-file"
DEFAULT_STATE_FILE = "kafka-upgrade-state.json"

# The entries of ``--accept-unseen`` besides node ids.
UNSEEN_TOPICS = "topics"
UNSEEN_DIRECTORIES = "directories"


@dataclass(frozen=True, kw_only=True)
class Tolerances:
    """The exceptions to a healthy cluster that a gate accepts. A plan chooses them for each of its gates."""

    gone: AbstractSet[int] = frozenset()
    """The voters and brokers that are permanently gone. One that runs is judged nevertheless."""
    awaiting_repair: AbstractSet[int] = frozenset()
    """The nodes whose defects a later step repairs."""
    unseen_nodes: AbstractSet[int] = frozenset()
    """The nodes that cannot be asked with this access. A defect that other nodes reveal still counts."""
    unseen_topics: bool = False
    """Whether this access may hide partitions. A defect of a visible partition still counts."""
    unseen_directories: bool = False
    """Whether brokers may deny the permission to describe their log directories. Any other failure still counts."""


@dataclass(frozen=True, kw_only=True)
class HealthTerms:
    """The part of a health check that its rules read."""

    excused_ids: frozenset[int] = frozenset()
    """The nodes whose defects are not judged."""
    expected_ids: frozenset[int] = frozenset()
    """Nodes that must run, even if the cluster would not miss them."""
    release: str | None = None
    """The lowest minor release that the nodes ``release_ids`` must run, or all nodes if those are empty."""
    release_ids: frozenset[int] = frozenset()
    examined_ids: frozenset[int] = frozenset()
    """The nodes that must have free space and working coordinators."""
    listener_names: tuple[str, ...] = ()
    """The listeners of ``examined_ids``, if the check is about those alone."""
    starting_release: str | None = None
    """The release that must support the finalized levels, if the check is about that alone."""
    old_processes: Mapping[int, ProcessIdentity] = field(default_factory=dict)
    """The processes that must have been replaced by new ones, by node id."""

"""The facts about one controller and about one broker. ``cluster`` says how to read those that are unknown."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import UNREGISTERS_CONTROLLERS, is_since
from kafkaupgrade.facts.service import Coordinators, ListenerAttempt, Volume
from kafkaupgrade.facts.unknown import Unknown

Ranges = Mapping[str, tuple[int, int]]
"""The lowest and highest supported level of each feature."""

DIRECTORIES_DENIED = Unknown("DescribeLogDirs needs DESCRIBE permission on the cluster")
"""The directories of a broker that works, unlike one that fails to describe them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Controller:
    """A controller that is registered, is a voter, or is listed in some ``controller.quorum.voters``."""

    node_id: int
    registered: Ranges | Unknown | None
    """The ranges in its registration, which Kafka validates. ``None`` if it has no registration."""
    ranges: Ranges | Unknown
    """The ranges that its binaries support. Decommissioning replaces the registered ranges, but not these."""
    running: bool | Unknown
    caught_up: bool | Unknown
    """Whether it fetches from the leader, and has reached the high watermark."""
    endpoints: tuple[Endpoint, ...] = ()
    decommissioned: bool = False
    """Whether its registration is marked as belonging to a controller that has been retired."""
    patched: bool = False
    """Whether it skips decommissioned registrations when it leads."""
    keeps_patch: bool = False
    """Whether it is known to have the patch with any release. Otherwise it has none from 4.4 on, like the fork."""
    follows_trunk: bool = False
    """Whether it rejects feature updates while a voter has no registration. Only a mock can show that."""
    is_paused: bool = False
    """Whether its process exists, but is suspended, so that ``running`` is false. Only a mock can show that."""
    new_directory_id: uuid.UUID | None = None
    """The id of its directory, if that differs from the id in the voter set. Such a controller does not vote."""
    has_reported_kraft_version: bool = True
    """Whether it has reported its kraft.version range to the current leader."""
    last_fetch_age_ms: int | None = None
    """The time since its last fetch, if it has stopped fetching and the leader remembers that fetch."""
    incarnation_id: uuid.UUID | None = None
    """The id of the process that wrote its registration."""
    responds: Literal[True] | Unknown | None = None
    """Whether it responded at its listener, or why it did not. ``None`` if it was not asked."""
    is_described: bool | None = None
    """Whether DescribeCluster lists it, which shows that it is registered. ``None`` if that was not asked."""
    may_be_decommissioned: bool = False
    """Whether only DescribeCluster names it, which lists a decommissioned registration like any other."""
    proven_level: int = 0
    """A metadata.version that it has been shown to support, which matters if its ranges are unknown."""
    address: Address | None = None
    """The address at which it responded."""

    def has_patch_with(self, release: str | Unknown) -> bool:
        """Return whether it has the decommission patch when it runs this release."""
        is_dropped = isinstance(release, str) and is_since(release, UNREGISTERS_CONTROLLERS)
        return self.patched and (self.keeps_patch or not is_dropped)


@dataclass(frozen=True, slots=True, kw_only=True)
class Broker:
    """A registered broker."""

    node_id: int
    ranges: Ranges | Unknown
    """The feature ranges in its registration."""
    fenced: bool
    running: bool | Unknown
    """Whether it serves its replicas. A killed broker stays unfenced and in each ISR until its session expires."""
    hosts: tuple[str, ...] = ()
    """The hosts of its advertised listeners, as far as the source shows them."""
    rack: str | None = None
    is_silent: bool = False
    """Whether the leader saw no fetch from this broker during the inspection."""
    is_paused: bool = False
    """Whether its process exists, but is suspended, so that ``running`` is false. Only a mock can show that."""
    epoch: int | None = None
    """The epoch of its registration, which each start changes."""
    is_fetching: bool = False
    """Whether the leader saw a fetch with this id. It is false, like ``is_silent``, if the leader was not asked."""
    is_lagging: bool = False
    """Whether it fetches the metadata log, but has not reached the high watermark."""
    failed_directories: tuple[str, ...] | Unknown = ()
    """The paths of the log directories that it reports as failed."""
    volumes: tuple[Volume, ...] = ()
    """The free space of its other log directories, as far as it has described that."""
    directory_ids: tuple[uuid.UUID, ...] = ()
    """The online log directories in its registration, which has them from 3.7-IV2 on."""
    endpoints: tuple[Endpoint, ...] = ()
    """The advertised listeners in its registration."""
    unapplied_configs: tuple[tuple[str, str], ...] | None = None
    """The names and values of the stored numbers and flags that it does not run with, if it was asked."""
    coordinators: Coordinators | Unknown | None = None
    """The state of its group and transaction coordinators, or ``None`` if it was not asked."""
    listener_attempts: tuple[ListenerAttempt, ...] = ()
    """The results of the clients that the operator has given for its listeners."""
    hidden_topics: frozenset[str] | Unknown = frozenset()
    """The topics in its log directories that the source does not describe."""
    reported_min_isr: int | Unknown | None = None
    """The default min.insync.replicas that the broker reports. If ``None``, the default follows from the configs."""
    registered_configs: tuple[tuple[str, str | None], ...] = field(default=(), repr=False)
    """The static configs in its registration, which config validation audits."""
    last_fetch_age_ms: int | None = None
    """The time since its last fetch, if it has stopped fetching and the leader remembers that fetch."""
    is_inferred: bool = False
    """Whether only its fetches were seen, so that its role and ``fenced`` are assumed."""
    proven_level: int = 0
    """A metadata.version that it has been shown to support, which matters if its ranges are unknown."""
    address: Address | None = None
    """The address at which it responded."""

"""Computes a node's effective options from its metadata directory and the user's options.

The directory decides the cluster id, whether the quorum is static or dynamic, the finalized features, and the voters of
a dynamic quorum. The options decide how the node behaves. They may also name the voters of a static quorum, because
these are configured on each node (``controller.quorum.voters``) and are not in the log.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.protocol.releases import METADATA_VERSION, RELEASES, release_facts
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.quorum import Voter
from mockcontroller.options.node import NodeConfig, StaleRegistration
from mockcontroller.options.table import OptionError
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.replay import LoadResult

FIRST_START_OPTIONS = ("metadata_version", "quorum", "voters", "register")
"""Options that count only for a new log, except that the voters of a static quorum may be given for any."""


@dataclass(frozen=True, slots=True)
class EffectiveOptions:
    """The settings found in the directory. ``voters`` may be empty, since not every directory has them."""

    directory: MetadataDirectory
    image: Image
    cluster_id: str | None
    dynamic: bool
    voters: tuple[int, ...]
    listener_name: str | None

    @classmethod
    def of(cls, directory: MetadataDirectory, loaded: LoadResult) -> EffectiveOptions:
        image, meta = loaded.image, directory.meta
        voters = voters_of(directory, loaded)
        # A mock cannot run with an empty cluster id, so that counts as none.
        cluster_id = meta.cluster_id if meta is not None and meta.cluster_id else None
        return cls(
            directory,
            image,
            cluster_id,
            image.quorum.kraft_version > 0,
            voters,
            _listener(image, [*filter(None, [_candidate(directory, voters)]), *voters]),
        )

    @property
    def level(self) -> int | None:
        """The finalized metadata.version, or ``None`` if the log has none yet."""
        return self.image.features.metadata_version

    def lacks(self, node_id: int) -> bool:
        """Whether no node of the cluster has this id."""
        return not any(node_id in ids for ids in (self.voters, self.image.registrations, self.image.brokers))

    def led_by(self, node_id: int, directory_id: uuid.UUID) -> EffectiveOptions:
        """The same settings, with a new node replacing all voters.

        Their registrations are removed too, since they would block every upgrade.
        """
        self.image.quorum.replace_voters(Voter(node_id, directory_id))
        for voter in self.voters:
            self.image.registrations.unregister(UnregisterControllerRecord(controller_id=voter))
        return replace(self, voters=(node_id,))

    def config(self, given: Mapping[str, Any]) -> NodeConfig:
        """The configuration of a node that starts here. What the options leave open, the directory decides.

        ``FIRST_START_OPTIONS`` are ignored if the log determines them. Raises ``OptionError`` if the options don't fit
        the directory.
        """
        options = {**given}
        options.setdefault("release", self.newest_release())
        candidate = _candidate(self.directory, self.voters)
        if candidate is not None:
            options.setdefault("node_id", candidate)
        config = NodeConfig.of(**{**options, **self.shared(options), "observer": True})
        if "node_id" not in given and config.node_id not in config.voters:
            named = _candidate(self.directory, config.voters)
            assert named is not None, "no voter set is empty"
            config = config._replace(node_id=named)
        return self.adapt(config)

    def shared(self, given: Mapping[str, Any]) -> dict[str, Any]:
        """The options that are the same for every node that starts here."""
        self.check_cluster_id(given.get("cluster_id"))
        found: dict[str, Any] = {"cluster_id": self.cluster_id or given.get("cluster_id")}
        if self.dynamic or self.voters or self.level is not None:
            found["quorum"] = "dynamic" if self.dynamic else "static"
        if self.voters and (self.dynamic or not _configured(given)):
            found["voters"] = self.voters
        if self.level is not None:
            found |= {"metadata_version": None, "register": ()}
        return found

    def adapt(self, config: NodeConfig) -> NodeConfig:
        """Add to the configuration what only the log knows.

        Raises ``OptionError`` if the node's release doesn't support the finalized features.
        """
        if self.level is None:
            return config
        why = _unable(config.release, self.image.features)
        if why:
            raise OptionError(f"--release {config.release}: {why}, which is finalized in {self.directory.root}")
        listener = self.listener_name or config.listener_name
        endpoints = {
            controller_id: registration.endpoint(listener)
            for controller_id, registration in self.image.registrations.items()
            if controller_id != config.node_id
        }
        return config._replace(
            metadata_version=self.level,
            listener_name=listener,
            # They only supply the addresses of absent voters. Nothing is registered in an existing log.
            registrations=tuple(
                StaleRegistration(node_id, config.release, found.host, found.port)
                for node_id, found in endpoints.items()
                if found is not None and node_id in config.voters
            ),
        )

    def check_voter(self, config: NodeConfig) -> None:
        """Raise ``OptionError`` if the node is not a voter, and so can't lead."""
        if config.node_id in config.voters:
            return
        if config.voters != self.voters:
            raise OptionError(
                f"--static-voters {','.join(map(str, config.voters))}: this node ({config.node_id}) leads, so it must "
                "be one of the voters"
            )
        raise OptionError(
            f"--node-id {config.node_id}: not a voter of the quorum in {self.directory.root}, so it can't lead; the "
            f"voters are {', '.join(map(str, self.voters))}"
        )

    def unheard(self, given: Mapping[str, Any]) -> list[str]:
        """The names of the given options that have no effect, because the log has begun already."""
        names = [name for name in FIRST_START_OPTIONS if name in given]
        if not self.dynamic and "static_voters" not in given:
            names = [name for name in names if name != "voters"]
        return names

    def check_cluster_id(self, given: str | None) -> None:
        """Raise ``OptionError`` if the directory has another cluster id than the given one."""
        if given is not None and self.cluster_id is not None and given != self.cluster_id:
            raise OptionError(f"--cluster-id {given}: the cluster id of {self.directory.root} is {self.cluster_id}")

    def newest_release(self) -> str:
        """The newest release that supports the finalized features. Raises ``DirectoryError`` if none does."""
        why = ""
        for release in reversed(RELEASES):
            found = _unable(release, self.image.features)
            if not found:
                return release
            why = why or f"{found}, which is finalized there, and {release} is the newest release known here"
        raise DirectoryError(self.directory.root, why)


def voters_of(directory: MetadataDirectory, loaded: LoadResult) -> tuple[int, ...]:
    """The voters of the quorum. Empty if nothing names them.

    In a dynamic quorum the log has them. In a static one they are those that the leader named after the last election.
    If a snapshot has replaced that part of the log, they are those of the raft state.
    """
    quorum, raft = loaded.image.quorum, directory.quorum_state
    if quorum.kraft_version > 0:
        return tuple(voter.voter_id for voter in quorum.recorded_voters)
    stated = () if raft is None else raft.current_voters or ()
    return loaded.announced_voters or tuple(voter.voter_id for voter in stated)


def _candidate(directory: MetadataDirectory, voters: Sequence[int]) -> int | None:
    """The id of a node that is given none."""
    own = None if directory.meta is None else directory.meta.node_id
    leader = None if directory.quorum_state is None else directory.quorum_state.leader_id
    # A broker or an observer has such a directory too, and its node id is not that of a voter.
    return next((node_id for node_id in (own, leader) if node_id in voters), min(voters, default=own))


def _configured(given: Mapping[str, Any]) -> bool:
    """Whether the options name the voters."""
    return any(given.get(name) is not None for name in ("static_voters", "voters"))


def _unable(release: str, features: Mapping[str, int]) -> str:
    """Describe a finalized feature that the release does not support. Empty if it supports all."""
    facts = release_facts(release)
    for name, level in features.items():
        if name == METADATA_VERSION:
            # This includes those that aren't for production, since a cluster may have enabled them.
            levels = [version.level for version in facts.metadata_versions]
            lowest, highest = min(levels), max(levels)
        elif name in facts.features:
            lowest, highest = facts.features[name].min, facts.features[name].max
        else:
            lowest = highest = 0
        if not lowest <= level <= highest:
            return f"release {release} supports {name} {lowest} to {highest}, not {level}"
    return ""


def _listener(image: Image, ids: Sequence[int]) -> str | None:
    """The name of the controllers' listener in the registrations, or else in the voters' endpoints."""
    for node_id in ids:
        registration = image.registrations.get(node_id)
        if registration is not None and registration.endpoints:
            return registration.endpoints[0].name
    return next((voter.endpoints[0][0] for voter in image.quorum.recorded_voters if voter.endpoints), None)

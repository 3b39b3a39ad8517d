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

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.controller_rules.startup import describe_unsupported_feature
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import voters_of
from kafkaproto.kraft.log_reading.replay import LoadResult
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.options.node import NodeConfig, StaleRegistration

FIRST_START_OPTIONS = ("metadata_version", "quorum", "voters", "register")
"""The options that apply only to a new log, except that the voters of a static quorum may be given for any log."""


@dataclass(frozen=True, slots=True)
class EffectiveOptions:
    """The settings that a metadata directory determines, and the rules that combine them with the user's options.

    In its methods, ``node_options`` are the options that the user set.
    """

    directory: MetadataDirectory
    image: Image
    cluster_id: str | None
    dynamic: bool
    """Whether the quorum is dynamic."""
    voters: tuple[int, ...]
    """The ids of the voters. This is empty if the directory does not name them."""
    listener_name: str | None
    """The name of the controller listener, if the log has it."""

    @classmethod
    def of(cls, directory: MetadataDirectory, loaded: LoadResult) -> EffectiveOptions:
        """Read the settings from a directory and its loaded log."""
        cluster_id = None
        if directory.meta is not None:
            # A mock cannot run with an empty cluster id, so that counts as none.
            cluster_id = directory.meta.cluster_id or None

        voters = voters_of(directory, loaded)
        default_node_id = _choose_node_id(directory, voters)
        preferred_ids = (default_node_id, *voters) if default_node_id is not None else voters
        return cls(
            directory=directory,
            image=loaded.image,
            cluster_id=cluster_id,
            dynamic=loaded.image.quorum.kraft_version > 0,
            voters=voters,
            listener_name=_find_listener_name(loaded.image, preferred_ids),
        )

    @property
    def level(self) -> int | None:
        """The finalized metadata.version, or ``None`` if the log has none yet."""
        return self.image.features.metadata_version

    def is_unknown_node(self, node_id: int) -> bool:
        """Return whether the cluster has no voter, registered controller or broker with this id."""
        return not any(node_id in ids for ids in (self.voters, self.image.registrations, self.image.brokers))

    def replace_voters(self, node_id: int, directory_id: uuid.UUID) -> EffectiveOptions:
        """Replace all voters in the image by a new node, and return the settings with that voter.

        The registrations of the old voters are removed too, since they would block every upgrade.
        """
        self.image.quorum.replace_voters(Voter(node_id, directory_id))
        for voter_id in self.voters:
            self.image.registrations.unregister(UnregisterControllerRecord(controller_id=voter_id))
        return replace(self, voters=(node_id,))

    def build_config(self, node_options: Mapping[str, Any]) -> NodeConfig:
        """Build the config of a node that starts on this directory, which supplies the omitted options.

        ``FIRST_START_OPTIONS`` are ignored if the log determines them. Raises ``OptionError`` if the options do not fit
        the directory.
        """
        options = dict(node_options)
        options.setdefault("release", self.newest_release())
        default_node_id = _choose_node_id(self.directory, self.voters)
        if default_node_id is not None:
            options.setdefault("node_id", default_node_id)
        options |= self.build_shared_options(options)
        # Whether the node is a voter is left to `check_voter`.
        options["observer"] = True
        config = NodeConfig.of(**options)

        # The options may name other voters than the directory does.
        if "node_id" not in node_options and config.node_id not in config.voters:
            voter_id = _choose_node_id(self.directory, config.voters)
            assert voter_id is not None, "no voter set is empty"
            config = config._replace(node_id=voter_id)
        return self.apply_log_settings(config)

    def build_shared_options(self, node_options: Mapping[str, Any]) -> dict[str, Any]:
        """Return the options that the directory determines for every node that starts on it."""
        self.check_cluster_id(node_options.get("cluster_id"))
        options: dict[str, Any] = {"cluster_id": self.cluster_id or node_options.get("cluster_id")}
        if self.dynamic:
            options["quorum"] = "dynamic"
        elif self.voters or self.level is not None:
            # The log has begun without recording voters, which only a static quorum does.
            options["quorum"] = "static"
        options_override_voters = not self.dynamic and _has_voter_option(node_options)
        if self.voters and not options_override_voters:
            options["voters"] = self.voters
        if self.level is not None:
            # `apply_log_settings` takes these from the log.
            options |= {"metadata_version": None, "register": ()}
        return options

    def apply_log_settings(self, config: NodeConfig) -> NodeConfig:
        """Return the config with the log's metadata.version, listener name and voter addresses.

        Raises ``OptionError`` if the node's release does not support the finalized features.
        """
        if self.level is None:
            return config
        problem = describe_unsupported_feature(config.release, self.image.features)
        if problem is not None:
            raise OptionError(f"--release {config.release}: {problem}, which is finalized in {self.directory.root}")

        # These registrations only supply the addresses of absent voters. Nothing is registered in an existing log.
        listener_name = self.listener_name or config.listener_name
        registrations = []
        for node_id, registration in self.image.registrations.items():
            if node_id == config.node_id or node_id not in config.voters:
                continue
            endpoint = registration.endpoint(listener_name)
            if endpoint is not None:
                registrations.append(StaleRegistration(node_id, config.release, endpoint.host, endpoint.port))
        return config._replace(
            metadata_version=self.level, listener_name=listener_name, registrations=tuple(registrations)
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

    def list_ignored_options(self, node_options: Mapping[str, Any]) -> list[str]:
        """Return the names of the given options that have no effect, because the log has already begun."""
        names = [name for name in FIRST_START_OPTIONS if name in node_options]
        # In a static quorum --voters takes effect, unless --static-voters overrides it.
        if not self.dynamic and "static_voters" not in node_options:
            names = [name for name in names if name != "voters"]
        return names

    def check_cluster_id(self, cluster_id: str | None) -> None:
        """Raise ``OptionError`` if the directory has another cluster id than the given one."""
        if cluster_id is not None and self.cluster_id is not None and cluster_id != self.cluster_id:
            raise OptionError(
                f"--cluster-id {cluster_id}: the cluster id of {self.directory.root} is {self.cluster_id}"
            )

    def newest_release(self) -> str:
        """Return the newest release that supports the finalized features. Raises ``DirectoryError`` if none does."""
        for release in reversed(RELEASES):
            if describe_unsupported_feature(release, self.image.features) is None:
                return release

        newest = RELEASES[-1]
        problem = describe_unsupported_feature(newest, self.image.features)
        reason = f"{problem}, which is finalized there, and {newest} is the newest release known here"
        raise DirectoryError(self.directory.root, reason)


def _choose_node_id(directory: MetadataDirectory, voters: Sequence[int]) -> int | None:
    """Choose the default node id: the directory's owner, the last leader or the lowest voter, in this order."""
    owner_id = None if directory.meta is None else directory.meta.node_id
    # A broker or an observer has such a directory too, and its node id is not that of a voter.
    if not voters or owner_id in voters:
        return owner_id
    quorum_state = directory.quorum_state
    if quorum_state is not None and quorum_state.leader_id in voters:
        return quorum_state.leader_id
    return min(voters)


def _has_voter_option(options: Mapping[str, Any]) -> bool:
    return any(options.get(name) is not None for name in ("static_voters", "voters"))


def _find_listener_name(image: Image, node_ids: Sequence[int]) -> str | None:
    """Return the name of the controller listener from these nodes' registrations, or else from a voter's endpoints."""
    for node_id in node_ids:
        registration = image.registrations.get(node_id)
        if registration is not None and registration.endpoints:
            return registration.endpoints[0].name
    for voter in image.quorum.recorded_voters:
        if voter.endpoints:
            listener_name, _, _ = voter.endpoints[0]
            return listener_name
    return None

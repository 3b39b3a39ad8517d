"""The command lines that reports and error messages suggest, quoted for a POSIX shell."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kafkaproto.constants import ConfigResourceType
from kafkaproto.tools.connection_options import EXPECT_CLUSTER_ID, format_as_fallback, format_option
from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.quorum import QuorumState, Voter
from mockcontroller.options.behaviour import Behaviour


class Connection(NamedTuple):
    """The options by which commands reach the cluster. They are empty in the mock's own error messages."""

    options: tuple[str, ...] = ()
    controller_options: tuple[str, ...] = ()
    """For commands that work only at controllers."""
    planner_options: tuple[str, ...] = ()
    """For ``kafka-upgrade``, which needs both brokers and controllers."""

    def pin(self, cluster_id: str, *, every_command: bool) -> Connection:
        """The same connection, which fails at another cluster: for ``kafka-upgrade``, or for every command."""
        pinned = self._replace(planner_options=_pin(self.planner_options, cluster_id))
        if not every_command:
            return pinned
        return pinned._replace(
            options=_pin(self.options, cluster_id), controller_options=_pin(self.controller_options, cluster_id)
        )

    def as_fallback(self) -> Connection:
        """The same connection, in a form that a script can override by inserting its own bootstrap option."""
        return self._replace(
            options=format_as_fallback(self.options), controller_options=format_as_fallback(self.controller_options)
        )


_NONE = Connection()
_STOP_WAIT_S = 600


def _pin(options: tuple[str, ...], cluster_id: str) -> tuple[str, ...]:
    if any(option.partition("=")[0] == EXPECT_CLUSTER_ID for option in options):
        return options
    return (*options, *format_option(EXPECT_CLUSTER_ID, cluster_id))


def wait_until_ok_to_stop(node_id: int, at: Connection, *, accept_unavoidable: bool) -> str:
    command = ["kafka-upgrade", "ok-to-stop", *at.planner_options, "--node-id", str(node_id)]
    command += ["--wait", str(_STOP_WAIT_S)]
    if accept_unavoidable:
        command.append("--accept-unavoidable")
    return shlex.join(command)


def unregister_broker(broker_id: int | None, at: Connection = _NONE) -> str:
    return shlex.join(["kafka-cluster", "unregister", *at.options, "--id", str(broker_id)])


def unregister_controller(controller_id: int | None, at: Connection = _NONE) -> str:
    return shlex.join(["kafka-cluster", "unregister-controller", *at.options, "--id", str(controller_id)])


def decommission(controller_id: int | None, at: Connection = _NONE) -> str:
    """The guarded command, which works with every release."""
    target = ["--controller-id", str(controller_id), "--reregister"]
    return shlex.join(["kafka-cluster", "decommission-controller", *at.controller_options, *target])


def retire(behaviour: Behaviour, metadata_version: int, controller_id: int | None, at: Connection = _NONE) -> str:
    """The simplest command that stops a controller's registration from blocking upgrades."""
    if behaviour.deletes(metadata_version):
        return unregister_controller(controller_id, at)
    command = decommission(controller_id, at)
    return command.removesuffix(" --reregister") if behaviour.patched else command


def upgrade_feature(feature: str, level: int, at: Connection = _NONE) -> str:
    return upgrade_features({feature: level}, at)


def upgrade_features(levels: Mapping[str, int], at: Connection) -> str:
    return _change_features("upgrade", levels, at)


def downgrade_features(levels: Mapping[str, int], at: Connection) -> str:
    """Never with ``--unsafe``, which would discard metadata."""
    return _change_features("downgrade", levels, at)


def _change_features(direction: str, levels: Mapping[str, int], at: Connection) -> str:
    features = [argument for name, level in levels.items() for argument in ("--feature", f"{name}={level}")]
    return shlex.join(["kafka-features", *at.options, direction, *features])


def upgrade_release(version: str, at: Connection) -> str:
    return shlex.join(["kafka-features", *at.options, "upgrade", "--release-version", version])


def as_dry_run(features_command: str) -> str:
    return f"{features_command} --dry-run"


def remove_voter(quorum: QuorumState, voter_id: int | None, at: Connection = _NONE) -> str:
    """For a voter of a dynamic quorum."""
    return remove_controller(next(voter for voter in quorum.recorded_voters if voter.voter_id == voter_id), at)


def remove_controller(voter: Voter, at: Connection) -> str:
    directory = format_option("--controller-directory-id", uuid_to_text(voter.directory_id))
    target = ["--controller-id", str(voter.voter_id), *directory]
    return shlex.join(["kafka-metadata-quorum", *at.options, "remove-controller", *target])


def add_controller(at: Connection) -> str:
    """To be run on the new voter's machine: the tool reads the id, directory and listeners from the node's file."""
    options = list(at.options)
    if "--command-config" in options:
        position = options.index("--command-config")
        del options[position : position + 2]
    return shlex.join(["kafka-metadata-quorum", *options, "--command-config", "server.properties", "add-controller"])


def alter_configs(resource: Resource, changes: Mapping[str, str | None], at: Connection = _NONE) -> str:
    """Set these configs of a topic or broker. A value of ``None`` deletes the config."""
    entity = format_option("--entity-name", resource.name) if resource.name else ("--entity-default",)
    return _alter("topics" if resource.type == ConfigResourceType.TOPIC else "brokers", entity, changes, at)


def alter_topics(topics: Sequence[str], changes: Mapping[str, str | None], at: Connection) -> str:
    """One command line that makes the same changes to many topics. It fails if any of them does."""
    return f"printf '%s\\n' {shlex.join(topics)} | xargs -I{{}} {_alter('topics', ['--entity-name={}'], changes, at)}"


def _alter(entity_type: str, entity: Sequence[str], changes: Mapping[str, str | None], at: Connection) -> str:
    command = ["kafka-configs", *at.options, "--alter", "--entity-type", entity_type, *entity]
    if added := [f"{name}={value}" for name, value in changes.items() if value is not None]:
        command += format_option("--add-config", ",".join(added))
    if deleted := [name for name, value in changes.items() if value is None]:
        command += format_option("--delete-config", ",".join(deleted))
    return shlex.join(command)

"""The command lines that reports and error messages suggest, quoted for a POSIX shell."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kafkaproto.constants import ConfigResourceType
from kafkaproto.tools.connection_options import format_as_fallback, format_option
from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.quorum import QuorumState
from mockcontroller.options.behaviour import Behaviour


class Connection(NamedTuple):
    """The options by which commands reach the cluster. They are empty in the mock's own error messages."""

    options: tuple[str, ...] = ()
    controller_options: tuple[str, ...] = ()
    """For commands that work only at controllers."""

    def as_fallback(self) -> Connection:
        """The same connection, in a form that a script can override by inserting its own bootstrap option."""
        return Connection(format_as_fallback(self.options), format_as_fallback(self.controller_options))


_NONE = Connection()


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
    features = [argument for name, level in levels.items() for argument in ("--feature", f"{name}={level}")]
    return shlex.join(["kafka-features", *at.options, "upgrade", *features])


def upgrade_release(version: str, at: Connection) -> str:
    return shlex.join(["kafka-features", *at.options, "upgrade", "--release-version", version])


def remove_voter(quorum: QuorumState, voter_id: int | None, at: Connection = _NONE) -> str:
    """For a voter of a dynamic quorum."""
    directory = next(uuid_to_text(voter.directory_id) for voter in quorum.recorded_voters if voter.voter_id == voter_id)
    target = ["--controller-id", str(voter_id), *format_option("--controller-directory-id", directory)]
    return shlex.join(["kafka-metadata-quorum", *at.options, "remove-controller", *target])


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

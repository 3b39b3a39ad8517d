"""Builds the command lines that reports and error messages suggest, quoted for a POSIX shell.

No function here runs a command. The parameter ``at`` is the `Connection` at which the command reaches the cluster.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kafkaproto.common.command_options import EXPECT_CLUSTER_ID, format_option
from kafkaproto.common.config_syntax import CONFIG_NAME, can_carry_value, format_assignment
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.controller_rules.behaviour import Behaviour
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.quorum import QuorumState, Voter

# Linux passes at most 128 KiB to ``sh -c``, and a reader needs far less than that.
_MAX_TOPIC_LIST_BYTES = 8_000
_MAX_CHANGES_BYTES = 64_000


class Connection(NamedTuple):
    """The options by which commands reach the cluster. They are empty in the mock's own error messages."""

    options: tuple[str, ...] = ()
    controller_options: tuple[str, ...] = ()
    """The options for commands that work only at controllers."""
    planner_options: tuple[str, ...] = ()
    """The options for ``kafka-upgrade``, which needs both brokers and controllers."""
    broker_options: tuple[str, ...] = ()
    """The options for commands that work only at brokers."""

    def pin(self, cluster_id: str) -> Connection:
        """Return a connection whose commands fail at a cluster with another id."""
        return Connection(*(_add_expected_cluster_id(options, cluster_id) for options in self))


_NO_OPTIONS = Connection()


def _add_expected_cluster_id(options: tuple[str, ...], cluster_id: str) -> tuple[str, ...]:
    for option in options:
        name, _, _ = option.partition("=")
        if name == EXPECT_CLUSTER_ID:
            return options
    return (*options, *format_option(EXPECT_CLUSTER_ID, cluster_id))


def list_arguments(command: str) -> list[str]:
    """Return the program and arguments that run a command of this module. Only a pipeline needs a shell."""
    # Most commands have no quotes, and shlex is slow on the hundreds of gates in a large plan.
    arguments = shlex.split(command) if "'" in command else command.split()
    is_plain = shlex.join(arguments) == command
    return arguments if is_plain else ["sh", "-c", command]


def run_gate(subcommand: str, options: Sequence[str], at: Connection) -> str:
    """Return the command of the gate ``ok-to-stop`` or ``health``, or of a plan."""
    return shlex.join(["kafka-upgrade", subcommand, *at.planner_options, *options])


def elect_leaders(bootstrap_servers: str, config_file: str | None, partition_file: str | None) -> str:
    """Return the command that lets the preferred replicas lead the partitions in this file, or else all.

    The command is Kafka's own tool, which takes no `Connection`.
    """
    command = ["kafka-leader-election.sh", "--bootstrap-server", bootstrap_servers]
    if config_file is not None:
        command += ["--admin.config", config_file]
    selection = ["--all-topic-partitions"] if partition_file is None else ["--path-to-json-file", partition_file]
    return shlex.join([*command, "--election-type", "preferred", *selection])


def list_first_offsets(bootstrap_servers: str, config_file: str | None, topics: Sequence[str]) -> str:
    """Return the command of Kafka's own tool that prints the first offset of each partition, as its leader has it."""
    command = ["kafka-get-offsets.sh", "--bootstrap-server", bootstrap_servers]
    if config_file is not None:
        command += ["--command-config", config_file]
    return shlex.join([*command, "--time", "earliest", f"--topic-partitions={','.join(topics)}"])


def unregister_broker(broker_id: int | None, at: Connection = _NO_OPTIONS) -> str:
    """Return the command that deletes a broker's registration."""
    return shlex.join(["kafka-cluster", "unregister", *at.options, "--id", str(broker_id)])


def unregister_controller(controller_id: int | None, at: Connection = _NO_OPTIONS) -> str:
    """Return the command that deletes a controller's registration."""
    return shlex.join(["kafka-cluster", "unregister-controller", *at.options, "--id", str(controller_id)])


def decommission(controller_id: int | None, at: Connection = _NO_OPTIONS) -> str:
    """Return the guarded command that decommissions a controller, which works with every release."""
    target = ["--controller-id", str(controller_id), "--reregister"]
    return shlex.join(["kafka-cluster", "decommission-controller", *at.controller_options, *target])


def retire(behaviour: Behaviour, metadata_version: int, controller_id: int | None, at: Connection = _NO_OPTIONS) -> str:
    """Return the simplest command that stops a controller's registration from blocking upgrades."""
    if behaviour.deletes(metadata_version):
        return unregister_controller(controller_id, at)
    command = decommission(controller_id, at)
    if behaviour.patched:
        # A patched leader skips a decommissioned registration, so the registration need not be replaced.
        return command.removesuffix(" --reregister")
    return command


def upgrade_feature(feature: str, level: int, at: Connection = _NO_OPTIONS) -> str:
    """Return the command that raises one feature to this level."""
    return upgrade_features({feature: level}, at)


def upgrade_features(levels: Mapping[str, int], at: Connection) -> str:
    """Return the command that raises the features to these levels."""
    return _change_features("upgrade", levels, at)


def downgrade_features(levels: Mapping[str, int], at: Connection) -> str:
    """Return the command that lowers the features to these levels.

    The command never has ``--unsafe``, which would discard metadata.
    """
    return _change_features("downgrade", levels, at)


def _change_features(direction: str, levels: Mapping[str, int], at: Connection) -> str:
    command = ["kafka-features", *at.options, direction]
    for name, level in levels.items():
        command += ["--feature", f"{name}={level}"]
    return shlex.join(command)


def upgrade_release(version: str, at: Connection) -> str:
    """Return the command that raises all features to the levels of a release."""
    return shlex.join(["kafka-features", *at.options, "upgrade", "--release-version", version])


def as_dry_run(features_command: str) -> str:
    """Return the variant of a ``kafka-features`` command that only validates."""
    return f"{features_command} --dry-run"


def remove_voter(quorum: QuorumState, voter_id: int | None, at: Connection = _NO_OPTIONS) -> str:
    """Return the command that removes the voter with this id from a dynamic quorum."""
    voter = next(voter for voter in quorum.recorded_voters if voter.voter_id == voter_id)
    return remove_controller(voter, at)


def remove_controller(voter: Voter, at: Connection) -> str:
    """Return the command that removes this voter from a dynamic quorum."""
    directory = format_option("--controller-directory-id", uuid_to_text(voter.directory_id))
    target = ["--controller-id", str(voter.voter_id), *directory]
    return shlex.join(["kafka-metadata-quorum", *at.options, "remove-controller", *target])


def add_controller(at: Connection) -> str:
    """Return the command that adds a voter to a dynamic quorum.

    The command must run on the new voter's machine, because it reads the id, directory and listeners from the node's
    server.properties.
    """
    options = list(at.options)
    if "--command-config" in options:
        # The node's file takes the place of the client's file, so drop that option and its value.
        position = options.index("--command-config")
        del options[position : position + 2]
    return shlex.join(["kafka-metadata-quorum", *options, "--command-config", "server.properties", "add-controller"])


def fits_command_line(changes: Mapping[str, str | None]) -> bool:
    """Return whether a printed ``kafka-configs`` command can make exactly these changes.

    For any other changes, `alter_configs` and `alter_topics` raise ``ValueError``.
    """
    has_valid_names = all(CONFIG_NAME.fullmatch(name) for name in changes)
    values = [value for value in changes.values() if value is not None]
    # A report escapes unprintable characters, and the shell would pass on the escape sequence instead.
    if not has_valid_names or not all(can_carry_value(value) and value.isprintable() for value in values):
        return False
    # The changes cannot be split, since Kafka validates a resource's configs together.
    return len(shlex.join([*changes, *values]).encode()) <= _MAX_CHANGES_BYTES


def alter_configs(resource: Resource, changes: Mapping[str, str | None], at: Connection = _NO_OPTIONS) -> str:
    """Return the command that sets these configs of a topic or broker. A value of ``None`` deletes the config."""
    entity_type = "topics" if resource.type == ConfigResourceType.TOPIC else "brokers"
    entity_options = format_option("--entity-name", resource.name) if resource.name else ("--entity-default",)
    return _format_alter_command(entity_type, entity_options, changes, at)


def set_log_level(broker_id: str, logger: str, level: str, at: Connection) -> str:
    """Return the command that sets the level of a broker's logger until its next restart."""
    at_broker = at._replace(options=at.broker_options)
    return _format_alter_command("broker-loggers", ["--entity-name", broker_id], {logger: level}, at_broker)


def set_scram_credential(user: str | None, mechanism: str, at: Connection) -> str:
    """Return the command that creates or replaces a SCRAM credential, for an unknown user if that is ``None``.

    It fails until the operator sets its shell variables, since a pasted placeholder would become a node's password.
    """
    command = shlex.join(["kafka-configs", *at.broker_options, "--alter", "--entity-type", "users"])
    entity = '--entity-name "${NODE_USER:?}"' if user is None else shlex.join(format_option("--entity-name", user))
    return f'{command} {entity} --add-config "{mechanism}=[password=${{NODE_PASSWORD:?}}]"'


def split_topics(topics: Sequence[str]) -> list[list[str]]:
    """Split the topics into groups that each fit one command of `alter_topics`."""
    groups: list[list[str]] = []
    free_bytes = 0
    for topic in topics:
        size = len(f"{shlex.quote(topic)} ".encode())
        if size > free_bytes:
            groups.append([])
            free_bytes = _MAX_TOPIC_LIST_BYTES
        groups[-1].append(topic)
        free_bytes -= size
    return groups


def alter_topics(topics: Sequence[str], changes: Mapping[str, str | None], at: Connection) -> str:
    """Return one command line that makes the same changes to many topics, and fails if it fails for any topic."""
    # xargs replaces its placeholder in every argument, so no value or option may contain it.
    other_arguments = _format_alter_command("topics", [], changes, at)
    placeholder = "{}"
    while placeholder in other_arguments:
        placeholder = "{" + placeholder + "}"
    command_template = _format_alter_command("topics", [f"--entity-name={placeholder}"], changes, at)
    return f"printf '%s\\n' {shlex.join(topics)} | xargs -I{placeholder} {command_template}"


def _format_alter_command(
    entity_type: str, entity_options: Sequence[str], changes: Mapping[str, str | None], at: Connection
) -> str:
    if not fits_command_line(changes):
        raise ValueError(f"a kafka-configs command line cannot carry the changes to {list(changes)}")

    assignments = [format_assignment(name, value) for name, value in changes.items() if value is not None]
    deleted_names = [name for name, value in changes.items() if value is None]

    command = ["kafka-configs", *at.options, "--alter", "--entity-type", entity_type, *entity_options]
    if assignments:
        command += format_option("--add-config", ",".join(assignments))
    if deleted_names:
        command += format_option("--delete-config", ",".join(deleted_names))
    return shlex.join(command)

"""Reads the ``[ID=]FILE`` arguments of ``--server-properties``. What is not understood becomes an ``Unknown``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType

from kafkaproto.config import ServerProperties
from kafkaproto.config.joined_lines import holds_another_setting
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError, ConfigType, whole_number
from kafkaproto.constants import STATIC_VOTERS
from kafkaproto.properties import Entry, entries
from kafkaproto.protocol.addresses import parse_voter_list
from kafkaproto.text_files import read_text_file
from kafkaproto.tools.runner import ToolError
from mockcontroller.planner.node_files import containers
from mockcontroller.planner.node_files.environment import Environment, parse_environment
from mockcontroller.planner.node_files.properties import (
    find_skipped_lines,
    identify_other_content,
    identify_other_format,
    is_config_name,
    is_meta_properties,
)
from mockcontroller.planner.node_files.values import PLACEHOLDER, find_definition, interpret_value
from mockcontroller.upgrade.unknown import Unknown

_KAFKA_ENCODING = "ISO-8859-1"


@dataclass(frozen=True, slots=True)
class NodeFile:
    """A node's properties file, environment file or ``meta.properties``.

    * ``node_id`` is the given id, or else the file's. ``declared_node_id`` is the literal one in the file.
    * ``properties`` is unknown as a whole if the file is not a node's configuration.
    * ``not_understood`` has the parts that were skipped although they may set a config.
    """

    path: Path
    node_id: int
    properties: Mapping[str, str | Unknown] | Unknown = field(repr=False)  # may hold secrets
    declared_node_id: int | None = None
    cluster_id: str | None = None
    is_meta_properties: bool = False
    not_understood: tuple[Unknown, ...] = ()


def read_node_files(arguments: Iterable[str]) -> list[NodeFile]:
    """Read each ``[ID=]FILE``. A node may have one configuration and one ``meta.properties``. Raises ``ToolError``."""
    files: dict[tuple[int, bool], NodeFile] = {}
    for argument in arguments:
        given_id, path = _split_argument(argument)
        try:
            file = _read_file(Path(path), given_id)
        except (OSError, ValueError) as error:
            raise ToolError(f"--server-properties {path}: {getattr(error, 'strerror', None) or error}") from None
        key = file.node_id, file.is_meta_properties
        if key in files:
            raise ToolError(f"--server-properties {path}: node {file.node_id} is given twice")
        files[key] = file
    return list(files.values())


def _split_argument(argument: str) -> tuple[int | None, str]:
    prefix, _, path = argument.partition("=")
    if path and prefix.isdecimal():
        return whole_number(prefix, 64), path
    return None, argument


def _read_file(path: Path, given_id: int | None) -> NodeFile:
    """Raises ``OSError`` or ``ValueError``."""
    text = read_text_file(path, _KAFKA_ENCODING)
    other_format = identify_other_format(path, text)
    if other_format is None:
        environment = parse_environment(path, text)
        if _configures_container(environment):
            return _read_environment(path, given_id, environment)
    return _read_properties(path, given_id, list(entries(text)), other_format)


def _configures_container(environment: Environment) -> bool:
    """A stray variable does not turn a properties file into an environment file."""
    names = environment.variables
    return sum(map(containers.is_kafka_variable, names)) > len(list(filter(find_definition, names)))


def _read_properties(path: Path, given_id: int | None, lines: Sequence[Entry], other_format: str | None) -> NodeFile:
    values = {line.key: line.value for line in lines}
    declared_id = _find_node_id(values)
    # With a placeholder in node.id, the file's providers may still lead to the id on this machine.
    node_id = given_id if given_id is not None else _find_node_id(ResolvedProperties(values))
    finding = other_format or identify_other_content(values)
    if finding is not None:
        is_meta = other_format is None and is_meta_properties(values)
        cluster_id = values.get("cluster.id") if is_meta else None
        rejected = _reject_file(path, finding)
        # A meta.properties is welcome, so its kind does not explain a missing id.
        node_id = _require_id(node_id, {} if is_meta else rejected)
        return NodeFile(path, node_id, rejected, declared_id, cluster_id, is_meta)
    configs = {name: interpret_value(path, name, text) for name, text in values.items() if is_config_name(name)}
    node_id = _require_id(node_id, configs)
    _check_voters(values)
    skipped = tuple(find_skipped_lines(path, lines))
    return NodeFile(path, node_id, MappingProxyType(configs), declared_id, not_understood=skipped)


def _read_environment(path: Path, given_id: int | None, environment: Environment) -> NodeFile:
    variables = environment.variables
    configs = containers.derive_configs(path, variables)
    for name, value in configs.items():
        if isinstance(value, str):
            configs[name] = interpret_value(path, name, value)
    # An unknown node.id must not be mistaken for a missing one, which broker.id would replace.
    texts = {name: value if isinstance(value, str) else PLACEHOLDER for name, value in configs.items()}
    declared_id = _find_node_id(texts)
    node_id = _require_id(declared_id if given_id is None else given_id, configs)
    _check_voters(texts)

    skipped = [*environment.not_understood, *containers.find_skipped_variables(path, variables)]
    cluster_ids = containers.find_cluster_ids(variables)
    if len(cluster_ids) > 1:
        skipped.append(Unknown(f"{path} has variables with different cluster ids"))
    cluster_id = cluster_ids.pop() if len(cluster_ids) == 1 else None

    properties: Mapping[str, str | Unknown] | Unknown = MappingProxyType(configs)
    if not any(map(find_definition, configs)):
        properties = _reject_file(path, "sets no config of a Kafka node")
    return NodeFile(path, node_id, properties, declared_id, cluster_id, not_understood=tuple(skipped))


def _reject_file(path: Path, finding: str) -> Unknown:
    return Unknown(f"{path} {finding}; pass the node's server.properties or environment file")


def _find_node_id(values: Mapping[str, str]) -> int | None:
    try:
        return ServerProperties(values).node_id
    except ConfigError:
        return None


def _require_id(node_id: int | None, configs: Mapping[str, str | Unknown] | Unknown) -> int:
    if node_id is not None:
        return node_id
    cause = configs if isinstance(configs, Unknown) else configs.get("node.id", configs.get("broker.id"))
    note = f" ({cause.reason})" if isinstance(cause, Unknown) else ""
    raise ValueError(f"no valid node.id; give the id as ID=FILE{note}")


def _check_voters(values: Mapping[str, str]) -> None:
    voters = values.get(STATIC_VOTERS, "")
    if PLACEHOLDER in voters or holds_another_setting(voters, ConfigType.LIST):
        return
    try:
        parse_voter_list(voters)
    except ValueError as error:
        raise ValueError(f"{STATIC_VOTERS}: {error}") from None

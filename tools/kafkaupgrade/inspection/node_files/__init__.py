"""Reads the ``[ID=]FILE`` arguments of ``--server-properties``.

A value or line that cannot be interpreted becomes an ``Unknown`` instead of an error.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.properties import Entry, entries
from kafkaproto.common.text_files import read_text_file
from kafkaproto.config import ServerProperties
from kafkaproto.config.joined_lines import holds_another_setting
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError, ConfigType, whole_number
from kafkaproto.protocol.addresses import parse_voter_list
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files import containers
from kafkaupgrade.inspection.node_files.environment import Environment, parse_environment
from kafkaupgrade.inspection.node_files.properties import (
    find_skipped_lines,
    identify_other_content,
    identify_other_format,
    is_config_name,
    is_meta_properties,
)
from kafkaupgrade.inspection.node_files.values import PLACEHOLDER, find_definition, interpret_value

_KAFKA_ENCODING = "ISO-8859-1"
"""The encoding in which Kafka reads properties files."""
_FILE_ADVICE = (
    "pass the node's server.properties or environment file, such as the output of `docker exec NAME env`, "
    "or the file that a pod starts with (Strimzi: /tmp/strimzi.properties)"
)


@dataclass(frozen=True, slots=True)
class NodeFile:
    """A node's properties file, environment file or ``meta.properties``."""

    path: Path
    node_id: int
    """The id from the argument, or else from the file."""
    properties: Mapping[str, str | Unknown] | Unknown = field(repr=False)
    """The configs, or an ``Unknown`` if the file does not configure a node. They may include secrets."""
    declared_node_id: int | None = None
    """The id that is written literally in the file."""
    cluster_id: str | None = None
    is_meta_properties: bool = False
    not_understood: tuple[Unknown, ...] = ()
    """The parts of the file that were skipped although they may set a config."""
    variable_prefix: str = ""
    """The prefix of the variables that set configs, if it is an environment file."""


def read_node_files(arguments: Iterable[str]) -> list[NodeFile]:
    """Read each ``[ID=]FILE``. A node may have one configuration and one ``meta.properties``.

    Raises ``ToolError`` if a file is unreadable or invalid, or repeats a node.
    """
    files: dict[tuple[int, bool], NodeFile] = {}
    for argument in arguments:
        explicit_id, path = _split_argument(argument)
        try:
            file = _read_file(Path(path), explicit_id)
        except (OSError, ValueError) as error:
            # Unlike the full text of an OSError, its strerror does not repeat the path.
            reason = getattr(error, "strerror", None) or error
            raise ToolError(f"--server-properties {path}: {reason}") from None

        key = (file.node_id, file.is_meta_properties)
        if key in files:
            raise ToolError(f"--server-properties {path}: node {file.node_id} is given twice")
        files[key] = file
    return list(files.values())


def _split_argument(argument: str) -> tuple[int | None, str]:
    """Split ``[ID=]FILE`` into the id, or ``None``, and the path."""
    prefix, _, path = argument.partition("=")
    if path and prefix.isdecimal():
        return whole_number(prefix, bits=64), path
    return None, argument


def _read_file(path: Path, explicit_id: int | None) -> NodeFile:
    """Read a file in whichever format it has. Raises ``OSError`` if it is unreadable, and ``ValueError`` if invalid."""
    text = read_text_file(path, _KAFKA_ENCODING)
    other_format = identify_other_format(path, text)
    if other_format is None:
        environment = parse_environment(path, text)
        if _is_container_environment(environment):
            return _read_environment(path, explicit_id, environment)
    return _read_properties(path, explicit_id, list(entries(text)), other_format)


def _is_container_environment(environment: Environment) -> bool:
    """Return whether the file sets more container variables than Kafka configs.

    Counting both keeps a stray variable from turning a properties file into an environment file.
    """
    variables = [name for name in environment.variables if containers.is_kafka_variable(name)]
    configs = [name for name in environment.variables if find_definition(name) is not None]
    return len(variables) > len(configs)


def _read_properties(path: Path, explicit_id: int | None, lines: Sequence[Entry], other_format: str | None) -> NodeFile:
    """Interpret the lines of a properties file. ``other_format`` is the result of `identify_other_format`."""
    values = {line.key: line.value for line in lines}
    declared_id = _find_node_id(values)
    node_id = explicit_id
    if node_id is None:
        # With a placeholder in node.id, the file's config providers may still resolve the id on this machine.
        node_id = _find_node_id(ResolvedProperties(values))

    problem = other_format or identify_other_content(values)
    if problem is not None:
        no_configs = _explain_unusable_file(path, problem)
        if other_format is None and is_meta_properties(values):
            # A meta.properties is a valid input, so its kind does not explain a missing id.
            node_id = _require_id(node_id, configs={})
            cluster_id = values.get("cluster.id")
            return NodeFile(
                path,
                node_id,
                properties=no_configs,
                declared_node_id=declared_id,
                cluster_id=cluster_id,
                is_meta_properties=True,
            )
        if node_id is None:
            # An id would not make the file usable, so the error does not ask for one.
            raise ValueError(f"{problem}; {_FILE_ADVICE}")
        return NodeFile(path, node_id, properties=no_configs, declared_node_id=declared_id)

    configs = {name: interpret_value(path, name, text) for name, text in values.items() if is_config_name(name)}
    node_id = _require_id(node_id, configs)
    _check_voters(values)
    skipped = tuple(find_skipped_lines(path, lines))
    return NodeFile(path, node_id, MappingProxyType(configs), declared_node_id=declared_id, not_understood=skipped)


def _read_environment(path: Path, explicit_id: int | None, environment: Environment) -> NodeFile:
    """Derive the node's configs and ids from the variables of a container."""
    variables = environment.variables
    configs, variable_prefix = containers.derive_configs(path, variables)
    for name, value in configs.items():
        if isinstance(value, str):
            configs[name] = interpret_value(path, name, value)

    # An unknown node.id must not be mistaken for a missing one, which broker.id would replace.
    texts = _mask_unknowns(configs)
    declared_id = _find_node_id(texts)
    node_id = declared_id if explicit_id is None else explicit_id
    node_id = _require_id(node_id, configs)
    _check_voters(texts)

    skipped = [*environment.not_understood, *containers.find_skipped_variables(path, variables)]
    cluster_ids = containers.find_cluster_ids(variables)
    cluster_id = None
    if len(cluster_ids) == 1:
        cluster_id = cluster_ids.pop()
    elif cluster_ids:
        skipped.append(Unknown(f"{path} has variables with different cluster ids"))

    properties: Mapping[str, str | Unknown] | Unknown = MappingProxyType(configs)
    if all(find_definition(name) is None for name in configs):
        properties = _explain_unusable_file(path, "sets no config of a Kafka node")
    return NodeFile(
        path,
        node_id,
        properties,
        declared_node_id=declared_id,
        cluster_id=cluster_id,
        not_understood=tuple(skipped),
        variable_prefix=variable_prefix,
    )


def _mask_unknowns(configs: Mapping[str, str | Unknown]) -> dict[str, str]:
    """Return the configs with a placeholder for each unknown value."""
    texts = {}
    for name, value in configs.items():
        texts[name] = value if isinstance(value, str) else PLACEHOLDER
    return texts


def _explain_unusable_file(path: Path, problem: str) -> Unknown:
    return Unknown(f"{path} {problem}; {_FILE_ADVICE}")


def _find_node_id(values: Mapping[str, str]) -> int | None:
    """Return the node id in the properties, or ``None`` if it is missing or invalid."""
    try:
        return ServerProperties(values).node_id
    except ConfigError:
        return None


def _require_id(node_id: int | None, configs: Mapping[str, str | Unknown]) -> int:
    """Return the id, or raise ``ValueError``. If ``configs`` show why the id is unknown, the error says so."""
    if node_id is not None:
        return node_id

    cause = configs.get("node.id", configs.get("broker.id"))
    message = "no valid node.id; give the id as ID=FILE"
    if isinstance(cause, Unknown):
        message += f" ({cause.reason})"
    raise ValueError(message)


def _check_voters(values: Mapping[str, str]) -> None:
    """Raise ``ValueError`` if ``controller.quorum.voters`` is invalid."""
    voters = values.get(STATIC_VOTERS, "")
    # `interpret_value` reports these two cases as unknown values.
    if PLACEHOLDER in voters or holds_another_setting(voters, ConfigType.LIST):
        return
    try:
        parse_voter_list(voters)
    except ValueError as error:
        raise ValueError(f"{STATIC_VOTERS}: {error}") from None

"""Derives a node's configs from environment variables, as the start scripts of container images do.

The images of Apache Kafka and Confluent read ``KAFKA_*``, and Bitnami's reads ``KAFKA_CFG_*``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, split_list
from kafkaupgrade.facts.config_files import BITNAMI_PREFIX, VARIABLE_PREFIX, VARIABLE_SEPARATORS
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files.values import find_definition

Values = Mapping[str, str | Unknown]
"""The values of variables or configs, by name."""

_CLUSTER_ID_VARIABLES = ("CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID")
_SCRIPT_VARIABLE = re.compile(
    r"KAFKA_(?:(?:\w+_)?OPTS|(?:TOOLS_)?LOG4J_\w+|JMX_\w+|HOME|VERSION|(?:KRAFT_)?CLUSTER_ID)"
)
"""Matches the variables that configure the start scripts or the JVM, and are not Kafka configs."""
_BITNAMI_LOG_DIRECTORY = "KAFKA_LOG_DIR"
"""In Bitnami's image, this variable names the directory of the server's own logs, and does not set ``log.dir``."""
_STORE_SETTING = r"ssl\.(?:key\.password|(?:key|trust)store\.(?:location|password))"
_SET_BY_SCRIPT = {
    VARIABLE_PREFIX: re.compile(_STORE_SETTING),
    BITNAMI_PREFIX: re.compile(
        rf"{_STORE_SETTING}|ssl\.(?:key|trust)store\.(?:type|key|certificates|certificate\.chain)"
        r"|(?:listener\.name\..+\.)?(?:ssl\.client\.auth|sasl\.jaas\.config|sasl\.enabled\.mechanisms)"
        r"|sasl\.mechanism\.(?:inter\.broker|controller)\.protocol"
    ),
}
"""By variable prefix, the configs that an image's start script derives from variables with other names."""
_LOG_DIRECTORIES = "log.dirs"
_DEFAULT_DIRECTORIES = {VARIABLE_PREFIX: "/var/lib/kafka/data", BITNAMI_PREFIX: "/bitnami/kafka/data"}
"""By variable prefix, the only log directory that a start script chooses by itself."""


def is_kafka_variable(name: str) -> bool:
    """Return whether a Kafka container image may read this variable."""
    return name.startswith(VARIABLE_PREFIX) or name in _CLUSTER_ID_VARIABLES


def derive_configs(path: Path, variables: Values) -> tuple[dict[str, str | Unknown], str]:
    """Return the configs that the variables set, by config name, and the prefix of those variables.

    The file does not name its image, so the naming convention that sets more defined configs is used.
    """
    standard: dict[str, str | Unknown] = {}
    bitnami: dict[str, str | Unknown] = {}
    for variable, value in variables.items():
        if variable.startswith(BITNAMI_PREFIX):
            bitnami[_convert_bitnami_name(variable)] = value
        elif variable.startswith(VARIABLE_PREFIX) and not _SCRIPT_VARIABLE.fullmatch(variable):
            standard[_convert_standard_name(variable)] = value

    if bitnami and len(_select_defined(bitnami)) >= len(_select_defined(standard)):
        standard.pop(_convert_standard_name(_BITNAMI_LOG_DIRECTORY), None)
        prefix = BITNAMI_PREFIX
        configs = bitnami
        other_convention = standard
    else:
        prefix = VARIABLE_PREFIX
        configs = standard
        other_convention = bitnami

    # Depending on its version, Bitnami's image accepts some KAFKA_* variables as aliases. So a config that the other
    # convention sets differently may or may not take effect.
    for name, value in _select_defined(other_convention).items():
        if configs.get(name) != value:
            reason = f"{name} in {path} depends on the image, since the file mixes KAFKA_* and KAFKA_CFG_*"
            configs[name] = Unknown(reason)
    return configs, prefix


def select_set_by_script(variable_prefix: str, from_variables: Values, running: Values) -> Values:
    """Return the running configs that the variables omit, and that the image's start script will set again.

    A container's environment does not show what its script has added.
    """
    names = {name for name in running if _SET_BY_SCRIPT[variable_prefix].fullmatch(name)}
    if running.get(_LOG_DIRECTORIES) == _DEFAULT_DIRECTORIES[variable_prefix]:
        names.add(_LOG_DIRECTORIES)
    if variable_prefix == VARIABLE_PREFIX and _keeps_advertised_listeners(from_variables, running):
        # The images of Apache Kafka and Confluent derive the listeners from the advertised ones.
        names.add(LISTENERS)
    return {name: value for name, value in running.items() if name in names and from_variables.get(name, "") == ""}


def _keeps_advertised_listeners(from_variables: Values, running: Values) -> bool:
    written_value = from_variables.get(ADVERTISED)
    running_value = running.get(ADVERTISED)
    if not isinstance(written_value, str) or not isinstance(running_value, str):
        return False
    return split_list(written_value) == split_list(running_value)


def find_cluster_ids(variables: Values) -> set[str]:
    """Return the distinct cluster ids that the variables state literally. An empty variable counts as unset."""
    cluster_ids = set()
    for name in _CLUSTER_ID_VARIABLES:
        value = variables.get(name)
        if isinstance(value, str) and value.strip():
            cluster_ids.add(value.strip())
    return cluster_ids


def find_skipped_variables(path: Path, variables: Values) -> Iterator[Unknown]:
    """Yield a reason for each variable that seems to set a config, but follows no image's convention."""
    for name, value in variables.items():
        if find_definition(name) is not None:
            yield Unknown(f"{name} in {path} is not a KAFKA_* variable, so a container does not read it")
        elif isinstance(value, str) and "--override" in value:
            yield Unknown(f"{name} in {path} has --override options, which are not read")


def _convert_standard_name(variable: str) -> str:
    """Convert a ``KAFKA_*`` variable to a config name."""
    name = variable.removeprefix(VARIABLE_PREFIX).lower()
    return re.sub(r"_{1,3}", lambda match: VARIABLE_SEPARATORS[match.group()], name)


def _convert_bitnami_name(variable: str) -> str:
    """Convert a ``KAFKA_CFG_*`` variable to a config name.

    Bitnami has no escape for an underscore, but restores it in the listener names SASL_SSL and SASL_PLAINTEXT.
    """
    name = variable.removeprefix(BITNAMI_PREFIX).lower().replace("_", ".")
    return re.sub(r"sasl\.(ssl|plaintext)", r"sasl_\1", name)


def _select_defined(configs: Values) -> Values:
    """Return the configs that some Kafka release defines."""
    return {name: value for name, value in configs.items() if find_definition(name) is not None}

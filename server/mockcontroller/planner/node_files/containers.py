"""Derives a node's configs from environment variables, as the start scripts of container images do.

The images of Apache Kafka and Confluent read ``KAFKA_*``, and Bitnami's reads ``KAFKA_CFG_*``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from mockcontroller.planner.node_files.values import find_definition
from mockcontroller.upgrade.unknown import Unknown

Values = Mapping[str, str | Unknown]

_PREFIX = "KAFKA_"
_BITNAMI_PREFIX = "KAFKA_CFG_"
_CLUSTER_ID_VARIABLES = ("CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID")
_SCRIPT_VARIABLE = re.compile(
    r"KAFKA_(?:(?:\w+_)?OPTS|(?:TOOLS_)?LOG4J_\w+|JMX_\w+|HOME|VERSION|(?:KRAFT_)?CLUSTER_ID)"
)
_SEPARATORS = {"_": ".", "__": "_", "___": "-"}
_BITNAMI_LOG_DIRECTORY = "KAFKA_LOG_DIR"
"""It has the server's own logs there, and is not ``log.dir``."""


def is_kafka_variable(name: str) -> bool:
    return name.startswith(_PREFIX) or name in _CLUSTER_ID_VARIABLES


def derive_configs(path: Path, variables: Values) -> dict[str, str | Unknown]:
    """The configs by name. The file does not name its image, so the convention that sets more configs counts."""
    standard: dict[str, str | Unknown] = {}
    bitnami: dict[str, str | Unknown] = {}
    for variable, value in variables.items():
        if variable.startswith(_BITNAMI_PREFIX):
            bitnami[_convert_bitnami_name(variable)] = value
        elif variable.startswith(_PREFIX) and not _SCRIPT_VARIABLE.fullmatch(variable):
            standard[_convert_name(variable)] = value
    if bitnami and len(_select_defined(bitnami)) >= len(_select_defined(standard)):
        standard.pop(_convert_name(_BITNAMI_LOG_DIRECTORY), None)
        configs, other_configs = bitnami, standard
    else:
        configs, other_configs = standard, bitnami
    # Bitnami's image accepts some KAFKA_* variables as aliases, depending on its version. The rest are its own.
    for name, value in _select_defined(other_configs).items():
        if configs.get(name) != value:
            configs[name] = Unknown(
                f"{name} in {path} depends on the image, since the file mixes KAFKA_* and KAFKA_CFG_*"
            )
    return configs


def find_cluster_ids(variables: Values) -> set[str]:
    """The distinct literal ids. An empty variable counts as unset."""
    values = (variables.get(name, "") for name in _CLUSTER_ID_VARIABLES)
    return {value.strip() for value in values if isinstance(value, str)} - {""}


def find_skipped_variables(path: Path, variables: Values) -> Iterator[Unknown]:
    """The variables that are about configs, but follow no image's convention."""
    for name, value in variables.items():
        if find_definition(name) is not None:
            yield Unknown(f"{name} in {path} is not a KAFKA_* variable, so a container does not read it")
        elif isinstance(value, str) and "--override" in value:
            yield Unknown(f"{name} in {path} has --override options, which are not read")


def _convert_name(variable: str) -> str:
    name = variable.removeprefix(_PREFIX).lower()
    return re.sub(r"_{1,3}", lambda underscores: _SEPARATORS[underscores[0]], name)


def _convert_bitnami_name(variable: str) -> str:
    """Bitnami has no escape for an underscore, but restores it in two listener names."""
    name = variable.removeprefix(_BITNAMI_PREFIX).lower().replace("_", ".")
    return re.sub(r"sasl\.(ssl|plaintext)", r"sasl_\1", name)


def _select_defined(configs: Values) -> Values:
    return {name: value for name, value in configs.items() if find_definition(name) is not None}

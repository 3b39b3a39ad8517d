"""Reads a node's ``server.properties``, and recognizes other files that were given in its place.

Almost any text is a valid properties file, so parsing alone would take each of them for a node with default configs.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path

from kafkaproto.properties import Entry
from mockcontroller.planner.node_files.values import PLACEHOLDER, TEMPLATE, find_definition
from mockcontroller.upgrade.unknown import Unknown

_ID_KEYS = frozenset({"node.id", "broker.id"})
_META_KEYS = frozenset({"version", "cluster.id", "directory.id"})
_NODE_KEYS = _ID_KEYS | {"process.roles", "listeners", "log.dirs", "controller.quorum.voters"}
_CLIENT_KEYS = frozenset(
    {"bootstrap.servers", "bootstrap.controllers", "security.protocol", "sasl.mechanism", "client.id", "group.id"}
)
"""Clients share many configs with nodes, such as those of TLS, but not these."""

_JSON = re.compile(r"""\s*+(?:\{\s*+["}]|\[\s*+(?:\{\s*+"|["\]]))""")
_DESCRIBED_CONFIG = re.compile(r" sensitive=(?:true|false) synonyms=\{")
_YAML_BLOCK = re.compile(r"^( *+)[\w.-]++:[ |>+-]*+\n(?:[ ]*+(?:#.*+)?\n)*+\1(?: ++\S|- )", re.MULTILINE)
_YAML_QUOTED_VALUE = re.compile(r"""^ *+[\w.-]++: ++["']""", re.MULTILINE)
_ASSIGNMENT = re.compile(r"^[ \t]*+[\w.-]++[ \t]*+=", re.MULTILINE)
_CONFIG_NAME = re.compile(r"[\w-]++(?:\.[\w-]++)++", re.ASCII)
_WORD = re.compile(r"[\w.-]+", re.ASCII)


def is_meta_properties(names: Collection[str]) -> bool:
    other_names = set(names) - _ID_KEYS
    return bool(other_names) and other_names <= _META_KEYS


def identify_other_format(path: Path, text: str) -> str | None:
    """What the file is, if its syntax shows that it is neither a properties file nor an environment file."""
    if _JSON.match(text):
        return "is JSON"
    if _DESCRIBED_CONFIG.search(text):
        return "is output of kafka-configs"
    # Kafka also accepts `name: value`, so only nesting and quotes show YAML.
    has_yaml_values = _YAML_QUOTED_VALUE.search(text) and not _ASSIGNMENT.search(text)
    if path.suffix.lower() in (".yaml", ".yml") or _YAML_BLOCK.search(text) or has_yaml_values:
        return "is YAML"
    return None


def identify_other_content(values: Mapping[str, str]) -> str | None:
    """What a properties file is, if it does not configure a node."""
    if not values:
        return "is empty"
    if is_meta_properties(values):
        return "is a meta.properties"
    if _NODE_KEYS.isdisjoint(values) and not _CLIENT_KEYS.isdisjoint(values):
        return "configures a client"
    if not any(map(find_definition, values)):
        return "sets no config of a Kafka node"
    return None


def is_config_name(name: str) -> bool:
    """Whether it names a config of Kafka, or could name one of a plugin."""
    return _CONFIG_NAME.fullmatch(name) is not None or find_definition(name) is not None


def find_skipped_lines(path: Path, entries: Iterable[Entry]) -> Iterator[Unknown]:
    """The lines that set no config as they stand, but may once a template engine or a script has processed them."""
    for entry in entries:
        if is_config_name(entry.key):
            continue
        line = f"{entry.key} {entry.value}"
        if TEMPLATE.search(line) or PLACEHOLDER in entry.key:
            yield Unknown(f"line {entry.line} of {path} is a template; pass the rendered file")
        elif entry.key == "include" or any(map(_names_config, _WORD.findall(line))):
            yield Unknown(f"line {entry.line} of {path} may set a config, but is not of the form name=value")


def _names_config(word: str) -> bool:
    return word.startswith("KAFKA_") or find_definition(word.lstrip("-")) is not None

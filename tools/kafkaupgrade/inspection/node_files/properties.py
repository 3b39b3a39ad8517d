"""Reads a node's ``server.properties``, and recognizes other files that were given in its place.

Almost any text is a valid properties file, so parsing alone would take each of them for a node with default configs.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path

from kafkaproto.common.properties import Entry
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.node_files.values import PLACEHOLDER, TEMPLATE, find_definition

_ID_KEYS = frozenset({"node.id", "broker.id"})
_META_KEYS = frozenset({"version", "cluster.id", "directory.id"})
_NODE_KEYS = _ID_KEYS | {"process.roles", "listeners", "log.dirs", "controller.quorum.voters"}
_CLIENT_KEYS = frozenset(
    {"bootstrap.servers", "bootstrap.controllers", "security.protocol", "sasl.mechanism", "client.id", "group.id"}
)
"""Configs that only clients have. Many others, such as those of TLS, are shared with nodes."""

_JSON = re.compile(r"""\s*+(?:\{\s*+["}]|\[\s*+(?:\{\s*+"|["\]]))""")
"""Matches the start of a JSON object, or of a JSON array that is empty or holds objects or strings."""
_DESCRIBED_CONFIG = re.compile(r" sensitive=(?:true|false) synonyms=\{")
"""Matches a part of each config line that ``kafka-configs --describe`` prints."""
_YAML_BLOCK = re.compile(
    r"^( *+)[\w.-]++:[ |>+-]*+\n"  # a key without a value, with its indentation as group 1
    r"(?>[ ]*+(?:#.*+)?\n)*+"  # any blank or comment lines
    r"\1(?: ++\S|- )",  # a line that is indented further, or a list item
    re.MULTILINE,
)
_YAML_QUOTED_VALUE = re.compile(r"""^ *+[\w.-]++: ++["']""", re.MULTILINE)
"""Matches the start of a line such as ``name: "value"``."""
_ASSIGNMENT = re.compile(r"^[ \t]*+[\w.-]++[ \t]*+=", re.MULTILINE)
"""Matches the start of a line such as ``name = value``."""
_DOTTED_NAME = re.compile(r"[\w-]++(?>\.[\w-]++)++", re.ASCII)
_TOKEN = re.compile(r"[\w.-]+", re.ASCII)


def is_meta_properties(names: Collection[str]) -> bool:
    """Return whether these property names are those of a ``meta.properties``."""
    other_names = set(names) - _ID_KEYS
    return bool(other_names) and other_names <= _META_KEYS


def identify_other_format(path: Path, text: str) -> str | None:
    """Return a phrase such as ``is JSON`` if the file is neither a properties file nor an environment file."""
    if _JSON.match(text):
        return "is JSON"
    if _DESCRIBED_CONFIG.search(text):
        return "is output of kafka-configs"
    # Kafka also accepts `name: value`, so only nesting and quotes show YAML.
    has_yaml_values = _YAML_QUOTED_VALUE.search(text) and not _ASSIGNMENT.search(text)
    has_yaml_suffix = path.suffix.lower() in (".yaml", ".yml")
    if has_yaml_suffix or _YAML_BLOCK.search(text) or has_yaml_values:
        return "is YAML"
    return None


def identify_other_content(values: Mapping[str, str]) -> str | None:
    """Return a phrase such as ``configures a client`` if the properties do not configure a node."""
    if not values:
        return "is empty"
    if is_meta_properties(values):
        return "is a meta.properties"
    if _NODE_KEYS.isdisjoint(values) and not _CLIENT_KEYS.isdisjoint(values):
        return "configures a client"
    if all(find_definition(name) is None for name in values):
        return "sets no config of a Kafka node"
    return None


def is_config_name(name: str) -> bool:
    """Return whether the name is that of a Kafka config, or has the dotted form that a plugin's config may have."""
    return _DOTTED_NAME.fullmatch(name) is not None or find_definition(name) is not None


def find_skipped_lines(path: Path, entries: Iterable[Entry]) -> Iterator[Unknown]:
    """Yield a reason for each line that sets no config, but may do so once a template engine or script has run."""
    for entry in entries:
        if is_config_name(entry.key):
            continue
        line = f"{entry.key} {entry.value}"
        if TEMPLATE.search(line) or PLACEHOLDER in entry.key:
            yield Unknown(f"line {entry.line} of {path} is a template; pass the rendered file")
        elif entry.key == "include" or _mentions_config(line):
            yield Unknown(f"line {entry.line} of {path} may set a config, but is not of the form name=value")


def _mentions_config(line: str) -> bool:
    """Return whether the line contains a ``KAFKA_*`` variable, or a config name with or without leading dashes."""
    tokens = _TOKEN.findall(line)
    return any(token.startswith("KAFKA_") or find_definition(token.lstrip("-")) is not None for token in tokens)

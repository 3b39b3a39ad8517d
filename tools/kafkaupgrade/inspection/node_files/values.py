"""Decides whether the text of a config in a node's file is the value that the node will use.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

import re
from pathlib import Path

from kafkaproto.common.constants import LISTENER_PREFIX
from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import ConfigKey
from kafkaproto.config.joined_lines import holds_another_setting
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import RELEASES
from kafkaupgrade.facts.unknown import Unknown

PLACEHOLDER = "${"
"""The start of a config provider's placeholder (KIP-421), or of a shell's variable."""

TEMPLATE = re.compile(r"\{\{|\{%|<%|%\{")
"""The start of an expression of Jinja, Helm, ERB or Terraform."""

_VARIABLE = re.compile(r"\$\(|\$[A-Z_]{2}")
"""Matches a substitution without braces, such as ``$(hostname)`` or ``$HOST``."""
_COMMENT = re.compile(r"(?:^|\s)#")
_QUOTES = tuple("\"'`\u2018\u2019\u201c\u201d")
"""The ASCII quotes, and the typographic single and double quotes."""


def find_definition(name: str) -> ConfigKey | None:
    """Return the definition of a node config from the newest release that has it, or ``None``."""
    for release in reversed(RELEASES):
        key = definitions("broker", release).key_of(name)
        if key is not None:
            return key
    return None


def _find_overridden_definition(name: str) -> ConfigKey | None:
    """Return the definition of the config that a name with a listener prefix overrides, or ``None``.

    A listener's name may contain dots, so the longest suffix that has a definition counts.
    """
    if not name.startswith(LISTENER_PREFIX):
        return None
    parts = name.split(".")
    for start in range(len(parts)):
        key = find_definition(".".join(parts[start:]))
        if key is not None:
            return key
    return None


def interpret_value(path: Path, name: str, text: str) -> str | Unknown:
    """Return the stripped text of a config, or an ``Unknown`` if the node may see another value.

    The value is not validated here. That is left to the planner's rules, which know the release.
    """
    text = text.strip()
    if PLACEHOLDER in text:
        return Unknown(f"{name} in {path} has a placeholder, which only the node can resolve", inherent=True)
    if TEMPLATE.search(text):
        return Unknown(f"{name} in {path} is a template; pass the rendered file")

    key = find_definition(name) or _find_overridden_definition(name)
    # A password or a plugin's config may contain any character.
    if key is None or key.is_sensitive:
        return text
    problem = _find_foreign_syntax(text, key.type)
    if problem is not None:
        return Unknown(f"{name} in {path} {problem}")
    return text


def _find_foreign_syntax(text: str, config_type: ConfigType) -> str | None:
    """Describe any syntax of another file format in the value, or return ``None``.

    Either a tool removes such syntax before Kafka reads the file, or it is a mistake.
    """
    entries = text.split(",") if config_type is ConfigType.LIST else [text]
    if any(entry.strip().startswith(_QUOTES) for entry in entries):
        return "has quotes, which Kafka reads as part of the value"
    if _COMMENT.search(text):
        return "has a comment on its line, which Kafka reads as part of the value"
    if config_type is ConfigType.LIST and text.startswith("[") and text.endswith("]"):
        return "has brackets, which Kafka reads as part of the value"
    if holds_another_setting(text, config_type):
        return "has another setting on its line, which Kafka reads as part of the value"
    if "\n" in text:
        return "has a line break"
    # The name of a nested Java class contains a dollar sign.
    if config_type is not ConfigType.CLASS and _VARIABLE.search(text):
        return "has a variable that Kafka does not substitute; pass the rendered file"
    return None

"""Decides whether the text of a config in a node's file is the value that the node will use."""

from __future__ import annotations

import re
from pathlib import Path

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import ConfigKey
from kafkaproto.config.joined_lines import holds_another_setting
from kafkaproto.config.values import ConfigType
from kafkaproto.constants import LISTENER_PREFIX
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.upgrade.unknown import Unknown

PLACEHOLDER = "${"
"""The start of a config provider's placeholder (KIP-421), or of a shell's variable."""

TEMPLATE = re.compile(r"\{\{|\{%|<%|%\{")
"""The start of an expression of Jinja, Helm, ERB or Terraform."""

_VARIABLE = re.compile(r"\$\(|\$[A-Z_]{2}")
_COMMENT = re.compile(r"(?:^|\s)#")
_QUOTES = tuple("\"'`\u2018\u2019\u201c\u201d")


def find_definition(name: str) -> ConfigKey | None:
    """The definition of a node's config in the newest release that has it."""
    for release in reversed(RELEASES):
        key = definitions("broker", release).key_of(name)
        if key is not None:
            return key
    return None


def _find_overridden_definition(name: str) -> ConfigKey | None:
    """A listener's name may have dots, so the longest defined end of an override's name counts."""
    if not name.startswith(LISTENER_PREFIX):
        return None
    words = name.split(".")
    suffixes = (".".join(words[start:]) for start in range(len(words)))
    return next(filter(None, map(find_definition, suffixes)), None)


def interpret_value(path: Path, name: str, text: str) -> str | Unknown:
    """The stripped text, or why it is unknown. Its validity is left to the rules, which know the release."""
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


def _find_foreign_syntax(text: str, kind: ConfigType) -> str | None:
    """Syntax of other formats. Either a tool removes it before Kafka reads the file, or it is a mistake."""
    entries = text.split(",") if kind is ConfigType.LIST else [text]
    if any(entry.strip().startswith(_QUOTES) for entry in entries):
        return "has quotes, which Kafka reads as part of the value"
    if _COMMENT.search(text):
        return "has a comment on its line, which Kafka reads as part of the value"
    if kind is ConfigType.LIST and text.startswith("[") and text.endswith("]"):
        return "has brackets, which Kafka reads as part of the value"
    if holds_another_setting(text, kind):
        return "has another setting on its line, which Kafka reads as part of the value"
    if "\n" in text:
        return "has a line break"
    if kind is not ConfigType.CLASS and _VARIABLE.search(text):
        return "has a variable that Kafka does not substitute; pass the rendered file"
    return None

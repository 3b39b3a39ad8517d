"""Kafka's config providers (KIP-421): ``${env:NAME}``, ``${file:PATH:KEY}`` and ``${dir:PATH:FILE}``, under any alias.

Use this only for the user's own properties. Resolving a value from a cluster's metadata would let that cluster read
local files and environment variables.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from kafkaproto.common.properties import entries
from kafkaproto.common.text_files import read_text_file
from kafkaproto.config.values import TRIMMED, ConfigError

PROVIDERS = "config.providers"

_PLACEHOLDER = re.compile(r"\$\{(?P<body>[^}]*+)(?P<closing_brace>\})?")
"""A placeholder. An unclosed placeholder also matches, which keeps the search linear."""


def remove_placeholders(text: str) -> str:
    """Return the text without its ``${...}`` placeholders. An unclosed placeholder is kept."""

    def remove_if_closed(match: re.Match[str]) -> str:
        return "" if match["closing_brace"] else match.group()

    return _PLACEHOLDER.sub(remove_if_closed, text)


class ResolvedProperties(Mapping[str, str]):
    """Properties whose placeholders are resolved on lookup, so that unused values need not be resolvable.

    A lookup raises ``ConfigError``, naming the property and the placeholder. As in Kafka, a placeholder stays literal
    text if ``config.providers`` does not list its alias, and a result is not resolved again.
    """

    def __init__(self, properties: Mapping[str, str]) -> None:
        if isinstance(properties, ResolvedProperties):
            properties = properties.raw
        self.raw: Mapping[str, str] = properties
        """The properties with their placeholders unresolved."""
        self._aliases = {alias.strip() for alias in self.raw.get(PROVIDERS, "").split(",")} - {""}
        self._resolved: dict[tuple[str, str], str] = {}
        """The values that have been resolved, by property name and placeholder."""

    def __getitem__(self, name: str) -> str:
        value = self.raw[name]
        if not self._aliases:
            return value
        return _PLACEHOLDER.sub(lambda match: self._resolve(name, match), value)

    def __contains__(self, name: object) -> bool:
        # The inherited method would resolve the value, which may read a file or raise ConfigError.
        return name in self.raw

    def __iter__(self) -> Iterator[str]:
        return iter(self.raw)

    def __len__(self) -> int:
        return len(self.raw)

    def __repr__(self) -> str:
        return f"ResolvedProperties({', '.join(self)})"

    def redact(self, message: str, about: str = "") -> str:
        """Replace resolved values in an error message with their placeholders, because the values may be secret.

        This covers the property ``about`` and every property that the message names.
        """
        for (name, placeholder), value in self._resolved.items():
            if name == about or name in message:
                message = _replace_value(message, value, placeholder)
        return message

    def _resolve(self, name: str, match: re.Match[str]) -> str:
        """Return the replacement for one placeholder, ``${ALIAS:KEY}`` or ``${ALIAS:PATH:KEY}``, in a property."""
        placeholder = match.group()
        alias, *arguments = match["body"].split(":", maxsplit=2)
        if not match["closing_brace"] or not arguments or alias not in self._aliases:
            return placeholder

        if (name, placeholder) not in self._resolved:
            path = arguments[0] if len(arguments) == 2 else ""
            key = arguments[-1]
            try:
                self._resolved[name, placeholder] = self._look_up(alias, path, key)
            except (OSError, ValueError) as error:
                reason = error.strerror if isinstance(error, OSError) else error
                raise ConfigError(name, f"cannot resolve {placeholder}: {reason}") from None
        return self._resolved[name, placeholder]

    def _look_up(self, alias: str, path: str, key: str) -> str:
        if alias not in self.raw[PROVIDERS].split(","):
            raise ValueError(f"Kafka ignores an alias with spaces around it; remove them from {PROVIDERS}")

        prefix = f"{PROVIDERS}.{alias}"
        java_class = self.raw.get(f"{prefix}.class", "").strip()
        if not java_class:
            raise ValueError(f"{prefix}.class is missing")
        if java_class not in _PROVIDERS_BY_CLASS:
            raise ValueError(f"{java_class} needs Java; Kafka's EnvVar, File and Directory providers are supported")

        provider = _PROVIDERS_BY_CLASS[java_class]
        restriction = self.raw.get(f"{prefix}.param.{provider.restriction_parameter}")
        return provider.read(path, key, restriction)


def _read_from_environment(path: str, key: str, allowlist: str | None) -> str:
    if path:
        raise ValueError("the environment provider takes no path")
    try:
        if allowlist is not None and not re.fullmatch(allowlist, key):
            raise ValueError(f"{key} does not match the provider's allowlist.pattern")
    except re.error as error:
        raise ValueError(f"invalid allowlist.pattern: {error}") from None
    if key not in os.environ:
        raise ValueError(f"the environment variable {key} is not set")
    return os.environ[key]


def _read_from_file(path: str, key: str, allowed_paths: str | None) -> str:
    # Kafka reads this file as UTF-8, unlike server.properties.
    text = read_text_file(_validate_path(path, allowed_paths))
    values = {entry.key: entry.value for entry in entries(text)}
    if key not in values:
        raise ValueError(f"the file has no property {key}")
    return values[key]


def _read_from_directory(path: str, key: str, allowed_paths: str | None) -> str:
    if Path(key).name != key:
        raise ValueError("expected the name of a file directly in the directory")
    directory = _validate_path(path, allowed_paths)
    return read_text_file(directory / key)


def _validate_path(path: str, allowed_paths: str | None) -> Path:
    """Return the path if it is within one of the comma-separated ``allowed_paths``, or if there are none."""
    if not path:
        raise ValueError("expected ${ALIAS:PATH:KEY}")

    roots = [root.strip() for root in (allowed_paths or "").split(",")]
    # Compare real paths, since ".." or a symbolic link in the path could lead outside a root.
    real_roots = [os.path.realpath(root) for root in roots if root]
    if real_roots:
        real_path = Path(os.path.realpath(path))
        if not any(real_path.is_relative_to(root) for root in real_roots):
            raise ValueError("the path is outside the provider's allowed.paths")
    return Path(path)


class _Provider(NamedTuple):
    """The implementation of one of Kafka's config providers."""

    read: Callable[[str, str, str | None], str]
    """Returns the value for a path and a key. The third argument is the value of the restriction parameter."""
    restriction_parameter: str
    """The name of the parameter that restricts what the provider may read."""


_PACKAGE = "org.apache.kafka.common.config.provider"
_PROVIDERS_BY_CLASS = {
    f"{_PACKAGE}.EnvVarConfigProvider": _Provider(_read_from_environment, "allowlist.pattern"),
    f"{_PACKAGE}.FileConfigProvider": _Provider(_read_from_file, "allowed.paths"),
    f"{_PACKAGE}.DirectoryConfigProvider": _Provider(_read_from_directory, "allowed.paths"),
}


def _replace_value(message: str, value: str, placeholder: str) -> str:
    """Replace a value in a message. The parser of a list may quote a single entry, so each entry is replaced too."""
    parts = [part.strip(TRIMMED) for part in (value, *value.split(","))]
    spellings = []
    for part in sorted(filter(None, parts), key=len, reverse=True):
        # The message may quote the text with repr(), which escapes some characters.
        spellings += [part, repr(part)[1:-1]]
    if not spellings:
        return message

    alternatives = "|".join(map(re.escape, spellings))
    as_whole_word = rf"(?<![\w.])(?:{alternatives})(?!\w)"
    surrounding_texts = re.split(as_whole_word, message, flags=re.IGNORECASE)
    return placeholder.join(surrounding_texts)

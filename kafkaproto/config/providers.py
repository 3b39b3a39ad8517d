"""Kafka's config providers (KIP-421): ``${env:NAME}``, ``${file:PATH:KEY}`` and ``${dir:PATH:FILE}``, under any alias.

Use this only for the user's own properties. Resolving a value from a cluster's metadata would let that cluster read
local files and environment variables.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from kafkaproto.config.values import TRIMMED, ConfigError
from kafkaproto.properties import entries
from kafkaproto.text_files import read_text_file

PROVIDERS = "config.providers"

_PLACEHOLDER = re.compile(r"\$\{([^}]*+)(\})?")
"""An unclosed one matches too, which keeps the search linear."""


def remove_placeholders(text: str) -> str:
    return _PLACEHOLDER.sub(lambda match: "" if match[2] else match[0], text)


class ResolvedProperties(Mapping[str, str]):
    """Properties whose placeholders are resolved on lookup, so that unused values need not be resolvable.

    A lookup raises ``ConfigError``, naming the property and the placeholder. As in Kafka, a placeholder stays literal
    text if ``config.providers`` does not list its alias, and a result is not resolved again.
    """

    def __init__(self, properties: Mapping[str, str]) -> None:
        self.raw: Mapping[str, str] = properties.raw if isinstance(properties, ResolvedProperties) else properties
        self._aliases = {alias.strip() for alias in self.raw.get(PROVIDERS, "").split(",")} - {""}
        self._resolved: dict[tuple[str, str], str] = {}

    def __getitem__(self, name: str) -> str:
        value = self.raw[name]
        return _PLACEHOLDER.sub(lambda match: self._resolve(name, match), value) if self._aliases else value

    def __contains__(self, name: object) -> bool:
        return name in self.raw

    def __iter__(self) -> Iterator[str]:
        return iter(self.raw)

    def __len__(self) -> int:
        return len(self.raw)

    def __repr__(self) -> str:
        return f"ResolvedProperties({', '.join(self)})"

    def redact(self, message: str, about: str = "") -> str:
        """Put the placeholders back into an error message that names a property, or is ``about`` one."""
        for (name, placeholder), value in self._resolved.items():
            value = value.strip(TRIMMED)
            if value and (name == about or name in message):
                forms = "|".join(map(re.escape, (value, repr(value)[1:-1])))
                message = placeholder.join(re.split(rf"(?<![\w.])(?:{forms})(?!\w)", message, flags=re.IGNORECASE))
        return message

    def _resolve(self, name: str, match: re.Match[str]) -> str:
        placeholder, (alias, *parts) = match[0], match[1].split(":", 2)
        if not match[2] or not parts or alias not in self._aliases:
            return placeholder
        if (name, placeholder) not in self._resolved:
            try:
                self._resolved[name, placeholder] = self._look_up(alias, "".join(parts[:-1]), parts[-1])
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
        if java_class not in _PROVIDERS:
            raise ValueError(f"{java_class} needs Java; Kafka's EnvVar, File and Directory providers are supported")
        provide, restriction = _PROVIDERS[java_class]
        return provide(path, key, self.raw.get(f"{prefix}.param.{restriction}"))


def _from_environment(path: str, key: str, allowlist: str | None) -> str:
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


def _from_file(path: str, key: str, allowed: str | None) -> str:
    # Unlike server.properties, Kafka reads this file as UTF-8.
    values = {entry.key: entry.value for entry in entries(read_text_file(_check_path(path, allowed)))}
    if key not in values:
        raise ValueError(f"the file has no property {key}")
    return values[key]


def _from_directory(path: str, key: str, allowed: str | None) -> str:
    if Path(key).name != key:
        raise ValueError("expected the name of a file directly in the directory")
    return read_text_file(_check_path(path, allowed) / key)


def _check_path(path: str, allowed: str | None) -> Path:
    if not path:
        raise ValueError("expected ${ALIAS:PATH:KEY}")
    roots = [os.path.realpath(root.strip()) for root in (allowed or "").split(",") if root.strip()]
    if roots and not any(map(Path(os.path.realpath(path)).is_relative_to, roots)):
        raise ValueError("the path is outside the provider's allowed.paths")
    return Path(path)


_PROVIDERS: Mapping[str, tuple[Callable[[str, str, str | None], str], str]] = {
    "org.apache.kafka.common.config.provider.EnvVarConfigProvider": (_from_environment, "allowlist.pattern"),
    "org.apache.kafka.common.config.provider.FileConfigProvider": (_from_file, "allowed.paths"),
    "org.apache.kafka.common.config.provider.DirectoryConfigProvider": (_from_directory, "allowed.paths"),
}
"""By Java class: the lookup function, and the parameter that restricts it."""

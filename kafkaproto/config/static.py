"""The static configs that a broker reports when it registers (C7)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from os import PathLike
from pathlib import Path

from kafkaproto import properties
from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.values import ConfigError, text_of


def read_properties(source: str | PathLike[str]) -> dict[str, str]:
    """The entries of a ``.properties`` file, or of its text. If a name is there more than once, the last one counts.

    A ``str`` is taken as a path if it is the path of a file, or a single word. Otherwise it is the text. Values are
    returned as they are written: references such as ``${...}`` to ``config.providers`` are not replaced. Raises
    ``OSError``, or ``ConfigError`` for a ``\\u`` without four hexadecimal digits.
    """
    is_text = isinstance(source, str) and _is_text(source)
    text = str(source) if is_text else Path(source).read_text("iso-8859-1")
    try:
        return {entry.key: entry.value for entry in properties.entries(text)}
    except properties.EscapeError as error:
        rule = str(error)
    # Raised outside of the handler. Otherwise the error would have the text as its context (C8).
    raise ConfigError("the text" if is_text else Path(source).name, rule)


_SEPARATOR = re.compile(r"[\s=:]")


def _is_text(source: str) -> bool:
    # A text is never tried as the name of a file, since an error would repeat that name (C8).
    return not source or (_SEPARATOR.search(source) is not None and not _is_file(source))


def _is_file(source: str) -> bool:
    try:
        return "\n" not in source and Path(source).is_file()
    except (OSError, ValueError):
        return False


def collect_static_configs(
    source: str | PathLike[str] | Mapping[str, str], definitions: ConfigDef | None = None
) -> list[tuple[str, str | None]]:
    """The name and value of each broker config to report, ordered by name.

    ``source`` has the entries of a ``server.properties``, or is its path or text, as for `read_properties`. Each value
    is the one given there, or else the default, in Kafka's text form. The value of a sensitive config is ``None``.

    Internal configs are left out, and so are names that no definition has, and configs without a value. Raises
    ``ConfigError`` for a value that is not of its config's type, with which no broker starts. Constraints are not
    checked.
    """
    given = source if isinstance(source, Mapping) else read_properties(source)
    definitions = definitions or broker_configs()
    found: dict[str, str | None] = {}
    for name in (*definitions.keys, *(name for name in given if name not in definitions.keys)):
        key = definitions.key_of(name)
        if key is None or key.internal_config:
            continue
        text = text_of(definitions.parse(name, given[name])) if name in given else key.default_text
        if text is not None:
            found[name] = None if key.is_sensitive else text
    return sorted(found.items())

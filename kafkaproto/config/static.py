"""Reads properties files, and collects the static configs that a broker reports when it registers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from os import PathLike
from pathlib import Path

from kafkaproto import properties
from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError, text_of
from kafkaproto.text_files import TextFileError, detect_encoding, read_small_file, read_text_file


def read_properties(source: str | PathLike[str]) -> dict[str, str]:
    """The entries of a ``.properties`` file, or of its text. The last of duplicate names wins.

    A ``str`` is a path if it names a file or is a single word. A file is ISO-8859-1, as in Kafka, unless it has a BOM
    or is UTF-16. Placeholders are left to ``ResolvedProperties``. Raises ``OSError`` or ``ConfigError``.
    """
    is_text = isinstance(source, str) and _is_text(source)
    try:
        return _parse(str(source).lstrip("\ufeff") if is_text else read_text_file(source, _KAFKA_ENCODING))
    except (properties.EscapeError, TextFileError) as error:
        rule = str(error)
    # Raised outside the handler, because the context would hold the text.
    raise ConfigError("the text" if is_text else Path(source).name, rule)


def check_kafka_encoding(path: str | PathLike[str]) -> None:
    """Raise ``ConfigError`` if Kafka would read a property of this file differently than `read_properties`."""
    intended, data = read_properties(Path(path)), read_small_file(path)
    encoding = detect_encoding(data)
    if encoding is None:
        return
    try:
        actual = _parse(data.decode(_KAFKA_ENCODING))
    except properties.EscapeError:
        actual = {}
    for name, value in intended.items():
        if actual.get(name) != value:
            cause = "starts with a UTF-8 byte order mark (BOM)" if encoding == "UTF-8" else f"is encoded in {encoding}"
            advice = f"save it as {_KAFKA_ENCODING} or ASCII, without a BOM"
            raise ConfigError(str(path), f"{cause}, so Kafka would misread {name}; {advice}")


def _parse(text: str) -> dict[str, str]:
    return {entry.key: entry.value for entry in properties.entries(text)}


_KAFKA_ENCODING = "ISO-8859-1"
_SEPARATOR = re.compile(r"[\s=:]")


def _is_text(source: str) -> bool:
    # File content is never tried as a path, because the error would print it.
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
    given = source if isinstance(source, Mapping) else ResolvedProperties(read_properties(source))
    definitions = definitions or broker_configs()
    found: dict[str, str | None] = {}
    for name in (*definitions.keys, *(name for name in given if name not in definitions.keys)):
        key = definitions.key_of(name)
        if key is None or key.internal_config:
            continue
        if key.is_sensitive and name in given:
            found[name] = None  # without a lookup, which would resolve its placeholders
            continue
        text = text_of(definitions.parse(name, given[name])) if name in given else key.default_text
        if text is not None:
            found[name] = None if key.is_sensitive else text
    return sorted(found.items())

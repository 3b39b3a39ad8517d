"""Reads properties files, and collects the static configs that a broker reports when it registers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from os import PathLike
from pathlib import Path

from kafkaproto.common import properties
from kafkaproto.common.text_files import TextFileError, decode_bytes, read_small_file, read_text_file
from kafkaproto.config.builtin import broker_configs
from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError, text_of

_KAFKA_ENCODING = "ISO-8859-1"
_SEPARATOR = re.compile(r"[\s=:]")


def read_properties(source: str | PathLike[str]) -> dict[str, str]:
    """Read the entries of a ``.properties`` file, given its path or its text. The last of duplicate names wins.

    A ``str`` is a path if it names a file or is a single word. A file is ISO-8859-1, as in Kafka, unless it has a
    BOM. Placeholders are left to ``ResolvedProperties``. Raises ``OSError`` or ``ConfigError``.
    """
    is_text = isinstance(source, str) and _is_text(source)
    try:
        if is_text:
            return _parse(str(source).removeprefix("\ufeff"))
        return _parse(read_text_file(source, _KAFKA_ENCODING))
    except (properties.EscapeError, TextFileError) as error:
        reason = str(error)

    # This is raised outside the handler, because the exception context would hold the text, which may be secret.
    source_name = "the text" if is_text else Path(source).name
    raise ConfigError(source_name, reason)


def check_kafka_encoding(path: str | PathLike[str]) -> None:
    """Raise ``ConfigError`` if Kafka would read a property of this file differently than `read_properties`."""
    intended = read_properties(Path(path))
    data = read_small_file(path)
    _, encoding = decode_bytes(data, _KAFKA_ENCODING)
    if encoding == _KAFKA_ENCODING:
        return

    try:
        read_by_kafka = _parse(data.decode(_KAFKA_ENCODING))
    except properties.EscapeError:
        # Kafka could not read any property of this file.
        read_by_kafka = {}

    for name, value in intended.items():
        if read_by_kafka.get(name) != value:
            cause = "starts with a UTF-8 byte order mark (BOM)" if encoding == "UTF-8" else f"is encoded in {encoding}"
            advice = f"save it as {_KAFKA_ENCODING} or ASCII, without a BOM"
            raise ConfigError(str(path), f"{cause}, so Kafka would misread {name}; {advice}")


def _parse(text: str) -> dict[str, str]:
    return {entry.key: entry.value for entry in properties.entries(text)}


def _is_text(source: str) -> bool:
    """Return whether a string is the content of a properties file rather than its path."""
    if not source:
        return True
    # Content must never be opened as a path, because the resulting error would print it.
    has_separator = _SEPARATOR.search(source) is not None
    return has_separator and not _is_file(source)


def _is_file(source: str) -> bool:
    try:
        return "\n" not in source and Path(source).is_file()
    except (OSError, ValueError):
        # The text is not a usable path, for example because it is too long.
        return False


def collect_static_configs(
    source: str | PathLike[str] | Mapping[str, str], definitions: ConfigDef | None = None
) -> list[tuple[str, str | None]]:
    """Return the name and value of each config that a broker reports at registration, ordered by name.

    ``source`` is the entries of a ``server.properties``, or its path or text as for `read_properties`. Each value is
    the configured value or else the default, in Kafka's text form. The value of a sensitive config is ``None``.

    Internal configs, undefined configs and configs without a value are omitted. Raises ``ConfigError`` for a value
    that is not of its config's type, because no broker would start with it. Constraints are not checked.
    """
    configured = source if isinstance(source, Mapping) else ResolvedProperties(read_properties(source))
    definitions = definitions or broker_configs()
    # These may be listener overrides, which have no definition under their full name.
    other_names = [name for name in configured if name not in definitions.keys]

    reported: dict[str, str | None] = {}
    for name in (*definitions.keys, *other_names):
        key = definitions.key_of(name)
        if key is None or key.internal_config:
            continue

        if key.is_sensitive:
            # The value is not looked up, because that would resolve its placeholders.
            if name in configured or key.default_text is not None:
                reported[name] = None
            continue

        text = key.default_text
        if name in configured:
            text = text_of(definitions.parse(name, configured[name]))
        if text is not None:
            reported[name] = text
    return sorted(reported.items())

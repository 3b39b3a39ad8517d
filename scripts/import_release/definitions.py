"""Message definitions as this project stores them: Kafka's facts in one format, with the project's own texts.

A definition is a JSON object, whose prose is in its ``about`` keys. Keys keep their order, and values their JSON type,
so importing a release twice gives equal files.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from kafkaproto.schema.text import load_object
from scripts.import_release.errors import ImportReleaseError

Definition = dict[str, object]
Abouts = dict[str, str]
"""Texts by dotted path: ``""`` is the message, ``Topics.Name`` a field, ``State.Id`` one of a common struct."""

_LIST_KEYS = ("fields", "commonStructs")
"""The keys whose values are lists of nested definitions."""


def read_directory(directory: Path) -> dict[str, Definition]:
    """Return the definitions in a ``kafka-x.y.z`` directory by ``module/file name``, or none if it does not exist."""
    return {
        path.relative_to(directory).as_posix(): load_object(path.read_text(encoding="utf-8"), path.name)
        for path in sorted(directory.glob("*/*.json"))
    }


def parse_texts(texts: Iterable[tuple[str, str, str]]) -> dict[str, Definition]:
    """Parse definitions given as ``(module, file name, text)``, and return their facts by ``module/file name``.

    The key has the file's name because that need not be its message's. Raises ``ImportReleaseError`` without any.
    """
    definitions = {f"{module}/{file}": strip_abouts(load_object(text, file)) for module, file, text in texts}
    if not definitions:
        raise ImportReleaseError("the jars hold no message definitions")
    return definitions


def strip_abouts(definition: Definition) -> Definition:
    """Return a copy of the definition without its ``about`` texts, at every depth."""
    return replace_abouts(definition, texts={})


def get_nested(definition: Mapping[str, object], key: str) -> list[Definition]:
    """Return the objects listed under ``fields`` or ``commonStructs``, or none if the key is absent."""
    nested = definition.get(key, [])
    if not isinstance(nested, list) or not all(isinstance(part, dict) for part in nested):
        raise ImportReleaseError(f"{definition.get('name')}: {key} is not a list of objects")
    return nested


def walk(definition: Definition, path: str = "") -> Iterator[tuple[str, Definition]]:
    """Yield the definition and every nested one, each with its dotted path, outermost first."""
    yield path, definition
    for key in _LIST_KEYS:
        for part in get_nested(definition, key):
            yield from walk(part, _extend_path(path, part))


def collect_abouts(definition: Definition) -> Abouts:
    """Return the ``about`` texts of a definition by dotted path."""
    texts = {}
    for path, part in walk(definition):
        about = part.get("about")
        if isinstance(about, str):
            texts[path] = about
    return texts


def replace_abouts(definition: Definition, texts: Mapping[str, str], path: str = "") -> Definition:
    """Return a copy whose ``about`` texts are replaced by these.

    ``about`` is placed last, or before the first list, which is rendered on lines of its own.
    """
    result: Definition = {}
    about = {"about": texts[path]} if path in texts else {}
    for key, value in definition.items():
        if key in _LIST_KEYS:
            # A dict keeps the position of a key's first insertion, so the later merges do not move ``about``.
            result |= about
            result[key] = [
                replace_abouts(part, texts, _extend_path(path, part)) for part in get_nested(definition, key)
            ]
        elif key != "about":
            result[key] = value
    return result | about


def _extend_path(path: str, part: Definition) -> str:
    name = str(part.get("name"))
    return f"{path}.{name}" if path else name


def render(definition: Definition) -> str:
    """Render a definition with one line per key and field, or on one line if it has no fields."""
    if not any(key in definition for key in _LIST_KEYS):
        return _render_object(definition, indent=0) + "\n"
    lines = [f"  {_render_member(definition, key, indent=2)}" for key in definition]
    return "{\n" + ",\n".join(lines) + "\n}\n"


def _render_member(definition: Definition, key: str, *, indent: int) -> str:
    if key in _LIST_KEYS:
        value = _render_list(get_nested(definition, key), indent=indent)
    else:
        value = json.dumps(definition[key], ensure_ascii=False)
    return f"{json.dumps(key, ensure_ascii=False)}: {value}"


def _render_list(fields: list[Definition], *, indent: int) -> str:
    if not fields:
        return "[]"
    margin = " " * indent
    lines = [f"{margin}  {_render_object(field, indent=indent + 4)}" for field in fields]
    return "[\n" + ",\n".join(lines) + f"\n{margin}]"


def _render_object(definition: Definition, *, indent: int) -> str:
    """Render an object on one line, followed by its lists, which have this indentation."""
    plain_keys = [key for key in definition if key not in _LIST_KEYS]
    list_keys = [key for key in _LIST_KEYS if key in definition]
    members = [_render_member(definition, key, indent=indent) for key in plain_keys + list_keys]
    return "{" + ", ".join(members) + "}"

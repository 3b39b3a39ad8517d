"""Renders the text of every generated file from the definitions."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.messages.source import module_source
from kafkaproto.protocol.releases import ReleaseFacts, load_facts
from kafkaproto.schema.directories import BUNDLED_RELEASE, bundled_directory, data_directory
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.names import snake_case
from kafkaproto.schema.parse import parse_message

_NOTE = "made by `make generate` from the definitions; do not edit."
_KAFKA = ""
"""The overlay name under which Kafka's own definitions are listed."""

_Definitions = dict[str, MessageSchema]
"""The definitions of one set, by their files' paths within its directory."""

_INDEX_TEMPLATE = '''\
"""Names, kinds, API keys and files of the bundled definitions, {note}

A set can be searched without parsing any definition, since parsing all of them costs tens of milliseconds.
"""

from __future__ import annotations

from typing import NamedTuple


class Row(NamedTuple):
    """A definition's file within its set, its kind and API key, the message that it replaces, and its module."""

    file: str
    kind: str
    api_key: int | None
    replaces: str
    module: str


MESSAGES: dict[str, Row] = {{
{messages}
}}

OVERLAYS: dict[str, dict[str, Row]] = {{
{overlays}
}}
'''

_PACKAGE_TEMPLATE = '''\
"""The classes of {subject}, {note}

Each is imported on first use; type checkers see them all.
"""

from __future__ import annotations

import importlib as _importlib
import typing as _typing

if _typing.TYPE_CHECKING:
{imports}

_MODULES = {{
{modules}
}}

# Hidden from type checkers, which accept any name from a module with __getattr__, and can't compute __all__.
if not _typing.TYPE_CHECKING:
    __all__ = list(_MODULES)

    def __getattr__(name: str) -> object:
        module = _MODULES.get(name)
        if module is None:
            raise AttributeError(f"module {{__name__!r}} has no attribute {{name!r}}")
        message_class = getattr(_importlib.import_module(f"{{__name__}}.{{module}}"), name)
        globals()[name] = message_class
        return message_class

    def __dir__() -> list[str]:
        return sorted({{*globals(), *_MODULES}})
'''

_API_KEYS_TEMPLATE = '''\
"""API keys of Kafka {release}, {note}"""

from __future__ import annotations

from enum import IntEnum


class ApiKey(IntEnum):
    """The number of each API on the wire, including the APIs that Kafka has removed."""

{members}
'''

_ERROR_CODES_TEMPLATE = '''\
"""Error codes of Kafka {release}, {note}"""

from __future__ import annotations

from enum import IntEnum


class ErrorCode(IntEnum):
    """The number of each error on the wire."""

{members}

    @property
    def retriable(self) -> bool:
        """Whether the same request may succeed when sent again."""
        return self.value in _RETRIABLE


_RETRIABLE = frozenset(({retriable_codes}))
'''


def rendered_files() -> dict[str, str]:
    """Return the unformatted text of each generated file, by its path in the package ``kafkaproto``."""
    definition_sets = {_KAFKA: _read_definitions(bundled_directory())}
    for directory in sorted((data_directory() / "overlays").iterdir()):
        definition_sets[directory.name] = _read_definitions(directory)
    facts = load_facts(data_directory() / "releases" / f"kafka-{BUNDLED_RELEASE}.json")

    files = {
        "schema/bundled_index.py": _render_index(definition_sets),
        "protocol/api_keys.py": _render_api_keys(facts),
        "protocol/error_codes.py": _render_error_codes(facts),
    }
    for overlay, definitions in definition_sets.items():
        package_path = _build_module_path(overlay, "__init__")
        files[f"messages/{package_path}.py"] = _render_package(definitions, overlay)
        for schema in definitions.values():
            module_path = _build_module_path(overlay, snake_case(schema.name))
            files[f"messages/{module_path}.py"] = module_source(schema, overlay)
    return files


def _build_module_path(overlay: str, module: str) -> str:
    """Return the path of a module below ``messages``, without its suffix. Each overlay has a subpackage."""
    if overlay == _KAFKA:
        return module
    return f"{overlay.replace('-', '_')}/{module}"


def _build_module_name(overlay: str, schema: MessageSchema) -> str:
    """Return the name of a message's module below ``kafkaproto.messages``."""
    return _build_module_path(overlay, snake_case(schema.name)).replace("/", ".")


def _read_definitions(directory: Path) -> _Definitions:
    definitions = {}
    for path in sorted(directory.rglob("*.json"), key=lambda path: path.stem):
        file = path.relative_to(directory).as_posix()
        definitions[file] = parse_message(path.read_text(encoding="utf-8"), f"{directory.name}/{file}")
    return definitions


def _render_index(definition_sets: dict[str, _Definitions]) -> str:
    rows = {overlay: _render_rows(definitions, overlay) for overlay, definitions in definition_sets.items()}
    message_rows = rows.pop(_KAFKA)
    overlay_entries = [f'"{overlay}": {{\n{overlay_rows}\n}},' for overlay, overlay_rows in rows.items()]
    return _INDEX_TEMPLATE.format(note=_NOTE, messages=message_rows, overlays="\n".join(overlay_entries))


def _render_rows(definitions: _Definitions, overlay: str) -> str:
    rows = []
    for file, schema in definitions.items():
        module = _build_module_name(overlay, schema)
        arguments = f'"{file}", "{schema.kind.value}", {schema.api_key}, "{schema.replaces}", "{module}"'
        rows.append(f'"{schema.name}": Row({arguments}),')
    return "\n".join(rows)


def _render_package(definitions: _Definitions, overlay: str) -> str:
    """Render the ``__init__`` module that exports the classes of one set."""
    imports = []
    modules = []
    for schema in definitions.values():
        module = _build_module_name(overlay, schema)
        imports.append(f"    from kafkaproto.messages.{module} import {schema.name} as {schema.name}")
        modules.append(f'    "{schema.name}": "{snake_case(schema.name)}",')
    subject = "Kafka's own messages" if overlay == _KAFKA else f"the overlay {overlay}"
    return _PACKAGE_TEMPLATE.format(subject=subject, note=_NOTE, imports="\n".join(imports), modules="\n".join(modules))


def _render_api_keys(facts: ReleaseFacts) -> str:
    members = [f"    {snake_case(api.name).upper()} = {api.key}" for api in facts.apis.values()]
    return _API_KEYS_TEMPLATE.format(release=facts.full, note=_NOTE, members="\n".join(members))


def _render_error_codes(facts: ReleaseFacts) -> str:
    members = [f"    {error.name} = {error.code}" for error in facts.errors.values()]
    retriable_codes = [str(error.code) for error in facts.errors.values() if error.retriable]
    return _ERROR_CODES_TEMPLATE.format(
        release=facts.full, note=_NOTE, members="\n".join(members), retriable_codes=", ".join(retriable_codes)
    )

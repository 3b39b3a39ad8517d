"""Loads ``--overlay``: a directory or jar with definitions of messages that Kafka does not have yet."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from kafkaproto.errors import SchemaError
from kafkaproto.schema.model import ArrayType, FieldType, MessageKind, MessageSchema, Primitive, StructSpec, StructType
from mockcontroller.options.listener_config import LISTENER_KINDS

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet


def check_overlay(overlay: str | Path, others: Iterable[str]) -> None:
    """Raise `OptionError` if the definitions are invalid, or the mock cannot serve them.

    ``others`` names the bundled overlays that the node needs.
    """
    from kafkaproto.schema.definitions import bundled_definitions, overlay_entries

    try:
        entries = list(overlay_entries(Path(overlay)))
        files_by_message = {entry.name: entry.file for entry in entries}
        for bundled_overlay in others:
            for entry in overlay_entries(bundled_overlay):
                if entry.name in files_by_message:
                    raise OptionError(
                        f"--overlay {overlay}: {entry.name} is defined in {files_by_message[entry.name]} and in "
                        f"{entry.file}, which this node needs too"
                    )
        load_overlay(Path(overlay), *others)

        for entry in entries:
            _check_servable(entry.load(), replaced=bundled_definitions(*others).get(entry.replaces))
    except (SchemaError, OSError) as error:
        raise OptionError(f"--overlay {overlay}: {error}") from None


def _check_servable(schema: MessageSchema, replaced: MessageSchema | None) -> None:
    """Raise ``SchemaError`` for a request that no listener would serve, or a message that its handler cannot use."""
    has_listener = any(kind in schema.listeners for kind in LISTENER_KINDS)
    if schema.kind is MessageKind.REQUEST and schema.valid_versions and not has_listener:
        rule = f"listeners must have {' or '.join(LISTENER_KINDS)}, or else the mock cannot serve it"
        raise SchemaError(rule, file=schema.file, field=schema.name)
    if replaced is None or schema.kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
        return

    def check_struct(struct: StructSpec, original: StructSpec, path: str) -> None:
        original_fields = {spec.attribute: spec for spec in original.fields}
        for spec in struct.fields:
            original_spec = original_fields.get(spec.attribute)
            if original_spec is None:
                continue
            actual, expected = _describe_values(spec.type), _describe_values(original_spec.type)
            if actual != expected:
                rule = f"has type {actual}, but the mock's handler needs {expected}; give the field another name"
                raise SchemaError(rule, file=schema.file, field=f"{path}.{spec.name}")
            nested, original_nested = schema.struct_of(spec), replaced.struct_of(original_spec)
            if nested is not None and original_nested is not None:
                check_struct(nested, original_nested, f"{path}.{spec.name}")

    check_struct(schema.root, replaced.root, schema.name)


def _describe_values(field_type: FieldType) -> str:
    """Name the values that a handler sees in a field. The width of an integer and the name of a struct do not count."""
    if isinstance(field_type, ArrayType):
        return f"array of {_describe_values(field_type.element)}"
    if isinstance(field_type, StructType):
        return "struct"
    if field_type is Primitive.RECORDS:
        return Primitive.BYTES.value
    return "integer" if "int" in field_type.value else field_type.value


def load_overlay(overlay: Path, *bundled_overlays: str) -> SchemaSet:
    """Return Kafka's messages with the bundled overlays and ``overlay`` applied.

    All nodes of a process share them, for as long as the files stay the same.
    """
    from kafkaproto.schema.definitions import overlay_entries

    return _load_texts(overlay, bundled_overlays, tuple(entry.load().text for entry in overlay_entries(overlay)))


# The size is limited, since each test of a suite may have an overlay of its own.
@lru_cache(maxsize=16)
def _load_texts(overlay: Path, bundled_overlays: tuple[str, ...], texts: tuple[str, ...]) -> SchemaSet:
    """Load an overlay. ``texts`` has the content of its files, and only serves as a key of the cache."""
    from kafkaproto.sets import SchemaSet

    return SchemaSet.bundled(*bundled_overlays).overlaid(overlay)

"""Generates the Python source of a message's classes.

``make generate`` writes it into modules. For a definition that is known only at run time, it is executed at once.
"""

from __future__ import annotations

import textwrap
import uuid
from collections.abc import Iterator

from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.schema.model import (
    ArrayType,
    DefaultForm,
    FieldSpec,
    MessageSchema,
    Primitive,
    StructSpec,
    StructType,
)

_PYTHON_TYPES = {
    Primitive.BOOL: "bool",
    Primitive.FLOAT64: "float",
    Primitive.UUID: "_uuid.UUID",
    Primitive.STRING: "str",
    Primitive.BYTES: "bytes",
    Primitive.RECORDS: "bytes",
}
"""The annotation for each primitive type that is not an integer."""

_DOCSTRING_WIDTH = 110


def module_source(schema: MessageSchema, overlay: str = "") -> str:
    """Return the source of a message's module: its struct classes in the order of declaration, then its own class."""
    structs = list(schema.structs.values())
    sections = [_render_module_header(schema)]
    for struct in structs:
        summary = f"A struct of {schema.name}, versions {struct.versions}."
        sections.append(_render_class(struct, base="_base.Struct", summary=summary))

    constants = {"NAME": schema.name}
    if overlay:
        constants["OVERLAY"] = overlay
    sections.append(
        _render_class(schema.root, base="_base.Message", summary=_summarize_message(schema), constants=constants)
    )

    class_names = [schema.name] + [struct.name for struct in structs]
    sections.append(f"_base.link({', '.join(class_names)})\n")
    return "\n\n".join(sections)


def _render_module_header(schema: MessageSchema) -> str:
    """Render the docstring and the imports, whose underscores keep them apart from the names of structs."""
    lines = [
        f'"""{schema.name}, made by `make generate` from its definition; do not edit."""',
        "",
        "from __future__ import annotations",
        "",
    ]
    if any(map(_has_uuid_field, [*schema.structs.values(), schema.root])):
        lines.append("import uuid as _uuid")
    lines += [
        "from collections.abc import Sequence as _Sequence",
        "",
        "from kafkaproto.messages import base as _base",
        "",
    ]
    return "\n".join(lines)


def _has_uuid_field(struct: StructSpec) -> bool:
    return any(_get_element_type(field) is Primitive.UUID for field in struct.fields)


def _get_element_type(spec: FieldSpec) -> Primitive | StructType:
    """Return the type of an array's elements, or the type of any other field."""
    return spec.type.element if isinstance(spec.type, ArrayType) else spec.type


def _summarize_message(schema: MessageSchema) -> str:
    kind = schema.kind.value
    if schema.api_key is not None:
        kind += f", api key {schema.api_key}"
    return f"{schema.name}: {kind}, versions {schema.valid_versions}, flexible {schema.flexible_versions}."


def _render_class(struct: StructSpec, *, base: str, summary: str, constants: dict[str, str] | None = None) -> str:
    fields = struct.fields
    lines = [f"class {struct.name}({base}):", *_render_docstring(struct, summary), ""]
    lines.append(f"    __slots__ = {_render_slots(struct)}")
    if constants:
        lines += [f'    {name} = "{value}"' for name, value in constants.items()]
    if fields:
        lines += ["    FIELDS = __slots__", ""]
        lines += [f"    {field.attribute}: {python_type(field)}" for field in fields]

    lines += ["", "    def __init__(", "        self,", "        *,"]
    lines += [f"        {field.attribute}: {python_type(field)} = {_render_default(field)}," for field in fields]
    lines += ["        unknown_tagged_fields: _Sequence[_base.UnknownTag] = (),", "    ) -> None:"]
    lines += [f"        self.{field.attribute} = {_render_initial_value(field)}" for field in fields]
    lines += ["        self.unknown_tagged_fields = unknown_tagged_fields", ""]
    return "\n".join(lines)


def _render_slots(struct: StructSpec) -> str:
    names = [f'"{field.attribute}"' for field in struct.fields]
    if len(names) == 1:
        return f"({names[0]},)"
    return f"({', '.join(names)})"


def _render_docstring(struct: StructSpec, summary: str) -> Iterator[str]:
    yield f'    """{summary}'
    if struct.about:
        yield ""
        yield from textwrap.wrap(
            _escape(struct.about), _DOCSTRING_WIDTH, initial_indent="    ", subsequent_indent="    "
        )
    if struct.fields:
        yield ""
    for field in struct.fields:
        line = f"    * ``{field.attribute}`` – {_summarize_field(field)}"
        if field.about:
            line += f": {_escape(field.about)}"
        yield line
    yield '    """'


def _escape(about: str) -> str:
    """Escape the text for a docstring. Definitions come from anywhere, and this source is executed."""
    printable = "".join(char if char.isprintable() else " " for char in about)
    return printable.replace("\\", "\\\\").replace('"', '\\"')


def _summarize_field(spec: FieldSpec) -> str:
    notes = [type_spelling(spec), f"versions {spec.versions}"]
    if spec.nullable:
        notes.append(f"nullable {spec.nullable}")
    if spec.tag is not None:
        notes.append(f"tag {spec.tag} from {spec.tagged.lowest}")
    if spec.ignorable:
        notes.append("ignorable")
    return ", ".join(notes)


def type_spelling(spec: FieldSpec) -> str:
    """Return the field's type as definitions spell it."""
    element = _get_element_type(spec)
    name = element.name if isinstance(element, StructType) else element.value
    return f"[]{name}" if isinstance(spec.type, ArrayType) else name


def python_type(spec: FieldSpec) -> str:
    """Return the field's annotation, with ``| None`` if the field is nullable in some version."""
    element = _get_element_type(spec)
    if isinstance(element, StructType):
        annotation = element.name
    else:
        annotation = _PYTHON_TYPES.get(element, "int")
    if isinstance(spec.type, ArrayType):
        annotation = f"list[{annotation}]"
    if spec.nullable or spec.default is None:
        annotation += " | None"
    return annotation


def _render_default(spec: FieldSpec) -> str:
    """Render the default of the field's parameter."""
    if isinstance(spec.default, DefaultForm):
        return "_base.UNSET"
    if spec.default == ZERO_UUID:
        return "_base.ZERO_UUID"
    if isinstance(spec.default, uuid.UUID):
        return f"_uuid.UUID(int={spec.default.int})"
    if isinstance(spec.default, float):
        # Infinity and NaN have no literal.
        return f'float("{spec.default}")'
    return repr(spec.default)


def _render_initial_value(spec: FieldSpec) -> str:
    """Render the value that the constructor assigns. A mutable default is created for each object."""
    name = spec.attribute
    if spec.default is DefaultForm.EMPTY_ARRAY:
        return f"[] if {name} is _base.UNSET else {name}"
    if spec.default is DefaultForm.NEW_STRUCT:
        assert isinstance(spec.type, StructType)
        return f"{spec.type.name}() if {name} is _base.UNSET else {name}"
    return name

"""Derives the layout of one version from a message's schema.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

from kafkaproto.errors import UnsupportedVersionError
from kafkaproto.layout.nodes import (
    Absent,
    Array,
    Blank,
    Blob,
    Default,
    Field,
    Fixed,
    Layout,
    Node,
    NullableStruct,
    Scalar,
    Struct,
    TaggedField,
    TagSection,
    Text,
)
from kafkaproto.schema.model import ArrayType, DefaultForm, FieldSpec, MessageSchema, Primitive, StructSpec, StructType

_BLANKS = {DefaultForm.EMPTY_ARRAY: Blank.EMPTY_ARRAY, DefaultForm.NEW_STRUCT: Blank.NEW_STRUCT}
_SCALAR_NAMES = {scalar.value for scalar in Scalar}
_SCALARS = {primitive: Scalar(primitive.value) for primitive in Primitive if primitive.value in _SCALAR_NAMES}


def resolve(schema: MessageSchema, version: int) -> Layout:
    """Return the layout of this version. Raises ``UnsupportedVersionError`` if the message does not have it."""
    if version not in schema.valid_versions:
        raise UnsupportedVersionError(schema.name, version, valid=str(schema.valid_versions))
    flexible = version in schema.flexible_versions
    root = _Resolver(schema, version, flexible=flexible).resolve_struct(schema.root)
    return Layout(schema.name, version, flexible, root)


class _Resolver:
    """Turns the structs and fields of one schema into the nodes of one version."""

    def __init__(self, schema: MessageSchema, version: int, *, flexible: bool) -> None:
        self.schema = schema
        self.version = version
        self.flexible = flexible

    def resolve_struct(self, spec: StructSpec) -> Struct:
        if self.version not in spec.versions:
            # The field exists in this version, but its type is a common struct that came later. So it can't be written.
            raise UnsupportedVersionError(f"{self.schema.name}.{spec.name}", self.version, valid=str(spec.versions))
        plain_specs: list[FieldSpec] = []
        tagged_specs: list[FieldSpec] = []
        absent_specs: list[FieldSpec] = []
        for field in spec.fields:
            if self.version in field.tagged:
                tagged_specs.append(field)
            elif self.version in field.versions:
                plain_specs.append(field)
            else:
                absent_specs.append(field)

        fields = tuple(map(self._resolve_field, plain_specs))
        absent = tuple(map(_resolve_absent_field, absent_specs))
        tags = self._resolve_tag_section(spec, tagged_specs) if self.flexible else None
        return Struct(spec.name, fields, absent, tags)

    def _resolve_tag_section(self, spec: StructSpec, tagged_specs: list[FieldSpec]) -> TagSection:
        specs_by_tag = {field.tag: field for field in tagged_specs if field.tag is not None}
        fields = [TaggedField(tag, self._resolve_field(specs_by_tag[tag], tagged=True)) for tag in sorted(specs_by_tag)]
        all_tags = frozenset(field.tag for field in spec.fields if field.tag is not None)
        return TagSection(tuple(fields), elsewhere=all_tags.difference(specs_by_tag))

    def _resolve_field(self, spec: FieldSpec, *, tagged: bool = False) -> Field:
        node = self._resolve_node(spec, tagged=tagged)
        return Field(spec.name, spec.attribute, spec.json_name, node=node, default=_resolve_default(spec))

    def _resolve_node(self, spec: FieldSpec, *, tagged: bool) -> Node:
        # A field may override the message's flexible versions, as the client id of a request header does.
        compact = self.flexible if spec.flexible is None else self.version in spec.flexible
        nullable = self.version in spec.nullable
        if isinstance(spec.type, ArrayType):
            return self._resolve_array(spec.type, compact=compact, nullable=nullable)
        node = self._resolve_type(spec.type, compact=compact, nullable=nullable)
        if isinstance(node, Struct) and nullable:
            return NullableStruct(node, tagged)
        return node

    def _resolve_array(self, array_type: ArrayType, *, compact: bool, nullable: bool) -> Array:
        element = self._resolve_type(array_type.element, compact=compact, nullable=False)
        # Without this check, the four bytes of a count would be enough to create a million objects.
        if isinstance(element, Struct) and not _has_bytes(element):
            name = f"{self.schema.name}.{element.name}"
            raise UnsupportedVersionError(name, self.version, valid="those in which an element has bytes")
        return Array(compact, nullable, element)

    def _resolve_type(
        self, field_type: Primitive | StructType, *, compact: bool, nullable: bool
    ) -> Fixed | Text | Blob | Struct:
        if isinstance(field_type, StructType):
            return self.resolve_struct(self.schema.struct(field_type.name))
        if field_type in _SCALARS:
            return Fixed(_SCALARS[field_type])
        if field_type is Primitive.STRING:
            return Text(compact, nullable)
        return Blob(compact, nullable, records=field_type is Primitive.RECORDS)


def _resolve_absent_field(spec: FieldSpec) -> Absent:
    struct_name = spec.type.name if isinstance(spec.type, StructType) else ""
    return Absent(spec.name, spec.attribute, _resolve_default(spec), ignorable=spec.ignorable, struct=struct_name)


def _resolve_default(spec: FieldSpec) -> Default:
    return _BLANKS[spec.default] if isinstance(spec.default, DefaultForm) else spec.default


def _has_bytes(struct: Struct) -> bool:
    """Whether the struct takes at least one byte on the wire."""
    if struct.tags is not None:
        return True
    return any(not isinstance(field.node, Struct) or _has_bytes(field.node) for field in struct.fields)

"""Builds an error response for any API, and summarizes the errors of a response.

Both are done by the schemas, so that a new API needs nothing here.
"""

from __future__ import annotations

from collections.abc import Hashable

from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import (
    ERROR_CODE,
    PARTITION_ERROR_CODE,
    errors_of,
    fields_with_errors,
    leads_to_error,
)
from kafkaproto.protocol.frames import Request
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema, Primitive, StructSpec
from kafkaproto.sets import SchemaSet

_ERROR_MESSAGE = "ErrorMessage"


def error_response(
    schema_set: SchemaSet, request: Request, code: ErrorCode, message: str | None = None, *, per_item: bool = False
) -> Message:
    """The response that rejects ``request`` with ``code``.

    If the response has a top-level error code in that version, the code goes there. Otherwise there is one result for
    each item that the request names, with the fields copied that request and response have in common. A request that
    names nothing gets no results. ``message`` is added if there is a field for it. ``per_item`` ignores the top-level
    error code.
    """
    return ErrorResponseBuilder(schema_set, request, code, message).build(per_item=per_item)


def build_timeout_response(schema_set: SchemaSet, request: Request) -> Message:
    """The response to a write whose timeout is not positive: REQUEST_TIMED_OUT (7) at the top and for each item."""
    builder = ErrorResponseBuilder(schema_set, request, ErrorCode.REQUEST_TIMED_OUT, None)
    response = builder.build()
    builder.fill_items(response, response.NAME, request.body, request.body.NAME)
    return response


def summarize_errors(response: Message) -> str:
    """``NONE``, or the names of the errors, for a log line."""
    kind = type(response)
    simple = _SIMPLE.get(kind)
    if simple is None:
        simple = _SIMPLE[kind] = _has_one_code(kind)
    if simple:
        return _name(response.error_code)  # type: ignore[attr-defined]
    return ",".join(_name(code) for code in errors_of(response)) or ErrorCode.NONE.name


def _name(code: int) -> str:
    return _NAMES.get(code) or str(code)


_NAMES = {code.value: code.name for code in ErrorCode}


_SIMPLE: dict[type[Message], bool] = {}


def _has_one_code(response: type[Message]) -> bool:
    """Whether the only error code is at the top. That is so for most responses, and they need no search."""
    schema = response.schema()
    return [field.name for field in fields_with_errors(schema, response.NAME)] == [ERROR_CODE]


def _content(value: object) -> Hashable:
    """Equal for equal values that were made here, and found in a dict at once."""
    if isinstance(value, Struct):
        return tuple(_content(getattr(value, name)) for name in value.FIELDS)
    return tuple(map(_content, value)) if isinstance(value, list) else value


class ErrorResponseBuilder:
    """Builds the response of `error_response`. Faults extend it."""

    def __init__(self, schema_set: SchemaSet, request: Request, code: ErrorCode, message: str | None) -> None:
        self.request = request
        self.response_type = schema_set.response(request.api_key)
        self.schema = self.response_type.schema()
        self.request_schema = request.body.schema()
        self.version = request.api_version
        self.code = code
        self.message = message

    def build(self, *, per_item: bool = False) -> Message:
        """See `error_response`."""
        response = self.response_type()
        fill = self.fill_items if per_item else self.fill
        fill(response, response.NAME, self.request.body, self.request.body.NAME)
        return response

    def fill(self, made: Struct, struct: str, asked: Struct, asked_struct: str) -> None:
        """Put the code into ``made``, or into its items, one for each item of ``asked``."""
        fields = self._fields(self.schema, struct)
        by_name = {field.name: field for field in fields}
        for field in fields:
            if field.type is Primitive.RECORDS and self.version not in field.nullable:
                setattr(made, field.attribute, b"")
        if ERROR_CODE in by_name:
            made.error_code = int(self.code)  # type: ignore[attr-defined]
            if _ERROR_MESSAGE in by_name:
                nullable = self.version in by_name[_ERROR_MESSAGE].nullable
                made.error_message = self.message if nullable else self.message or ""  # type: ignore[attr-defined]
        elif PARTITION_ERROR_CODE in by_name:
            made.partition_error_code = int(self.code)  # type: ignore[attr-defined]
        else:
            self.fill_items(made, struct, asked, asked_struct)

    def fill_items(self, made: Struct, struct: str, asked: Struct, asked_struct: str) -> None:
        """Give ``made`` a result with the code for each item of ``asked``."""
        for field in self._fields(self.schema, struct):
            child = self.schema.struct_of(field)
            if child is not None and isinstance(field.type, ArrayType) and leads_to_error(field, self.schema):
                setattr(made, field.attribute, self._items(child, asked, asked_struct))

    def _is_copied(self, field: FieldSpec) -> bool:
        """Whether a result takes this field from the request's field of the same name."""
        return not leads_to_error(field, self.schema)

    def _items(self, child: StructSpec, requested: Struct, requested_struct: str) -> list[Struct]:
        items: dict[Hashable, Struct] = {}
        nameless = self._nameless(child)
        for field in self._sources(child, requested_struct):
            for element in getattr(requested, field.attribute) or ():
                item = self._item(child, field, element)
                # A result that names nothing belongs to its request by its place alone.
                items.setdefault(len(items) if item == nameless else _content(item), item)
        return list(items.values())

    def _nameless(self, child: StructSpec) -> Struct | None:
        """A result with nothing but the error."""
        if all(field.name != ERROR_CODE for field in self._fields(self.schema, child.name)):
            return None
        item = self.response_type.STRUCTS[child.name]()
        self.fill(item, child.name, item, child.name)
        return item

    def _sources(self, child: StructSpec, requested_struct: str) -> list[FieldSpec]:
        """The arrays of the request that have most fields in common with the results."""
        names = {field.name for field in self._fields(self.schema, child.name)}
        arrays = [
            candidate
            for candidate in self._fields(self.request_schema, requested_struct)
            if isinstance(candidate.type, ArrayType)
        ]
        common = {}
        for array in arrays:
            element = self.request_schema.struct_of(array)
            own = self._fields(self.request_schema, element.name) if element is not None else ()
            common[array.name] = len(names & {field.name for field in own})
        return [array for array in arrays if common[array.name] == max(common.values())]

    def _item(self, child: StructSpec, source: FieldSpec, one: object) -> Struct:
        item = self.response_type.STRUCTS[child.name]()
        if isinstance(one, Struct):
            element = self.request_schema.struct_of(source)
            assert element is not None
            self._copy(item, child.name, one, element.name)
            self.fill(item, child.name, one, element.name)
        else:
            self._name(item, child, source, one)
            self.fill(item, child.name, item, child.name)
        return item

    def _copy(self, made: Struct, struct: str, requested: Struct, requested_struct: str) -> None:
        """Copy the fields that have the same name and kind in both.

        If there are none, the first field of the request names the item.
        """
        theirs = {field.name: field for field in self._fields(self.request_schema, requested_struct)}
        copied = False
        for field in self._fields(self.schema, struct):
            other = theirs.get(field.name)
            if other is None or not self._is_copied(field):
                continue
            child, other_child = self.schema.struct_of(field), self.request_schema.struct_of(other)
            value = getattr(requested, other.attribute)
            if child is None and field.type == other.type:
                setattr(made, field.attribute, value)
                copied = True
            elif child is not None and other_child is not None and isinstance(value, list):
                setattr(made, field.attribute, [self._twin(child, element, other_child) for element in value])
                copied = True
        if not copied and theirs:
            first = next(iter(theirs.values()))
            self._name(made, self.schema.struct(struct), first, getattr(requested, first.attribute))

    def _twin(self, child: StructSpec, element: Struct, other_child: StructSpec) -> Struct:
        twin = self.response_type.STRUCTS[child.name]()
        self._copy(twin, child.name, element, other_child.name)
        return twin

    def _name(self, made: Struct, spec: StructSpec, source: FieldSpec, value: object) -> None:
        kind = source.type.element if isinstance(source.type, ArrayType) else source.type
        for field in self._fields(self.schema, spec.name):
            if field.type == kind and isinstance(kind, Primitive) and field.name not in (ERROR_CODE, _ERROR_MESSAGE):
                setattr(made, field.attribute, value)
                return

    def _fields(self, schema: MessageSchema, struct: str) -> list[FieldSpec]:
        return [field for field in schema.struct(struct).fields if self.version in field.versions]

"""Builds an error response for any API.

The response is derived from the message schemas, so a new API needs no code here.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from copy import copy
from typing import NamedTuple

from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import (
    ERROR_CODE,
    PARTITION_ERROR_CODE,
    leads_to_error,
)
from kafkaproto.protocol.frames import Request
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema, Primitive, StructSpec
from kafkaproto.sets import SchemaSet

_ERROR_MESSAGE = "ErrorMessage"

_FORGOTTEN_TOPICS = "ForgottenTopicsData"
"""These partitions leave a session, and get no result."""

VALUES_BESIDE_ERROR: Mapping[int, Mapping[str, object]] = {
    ApiKey.CREATE_DELEGATION_TOKEN: {"IssueTimestampMs": -1, "ExpiryTimestampMs": -1, "MaxTimestampMs": -1},
    ApiKey.CREATE_TOPICS: {"NumPartitions": -1, "ReplicationFactor": -1, "Configs": []},
    ApiKey.DELETE_RECORDS: {"LowWatermark": -1},
    ApiKey.DESCRIBE_CLIENT_QUOTAS: {"Entries": None},
    ApiKey.FETCH: {"HighWatermark": -1, "LogStartOffset": -1, "Records": b""},
    ApiKey.FIND_COORDINATOR: {"NodeId": -1, "Port": -1},
    ApiKey.INIT_PRODUCER_ID: {"ProducerEpoch": -1},
    ApiKey.JOIN_GROUP: {"ProtocolName": None},
    ApiKey.LIST_OFFSETS: {"Timestamp": -1},
    ApiKey.OFFSET_FETCH: {"CommittedOffset": -1},
    ApiKey.OFFSET_FOR_LEADER_EPOCH: {"LeaderEpoch": -1},
    ApiKey.PRODUCE: {"BaseOffset": -1},
    ApiKey.READ_SHARE_GROUP_STATE_SUMMARY: {"LeaderEpoch": 0},
}
"""By API and field, what Kafka sends beside an error in place of the default or the request's value."""

APIS_THAT_REPEAT_ERRORS = frozenset(
    {
        ApiKey.ALTER_PARTITION_REASSIGNMENTS,
        ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
        ApiKey.ELECT_LEADERS,
        ApiKey.FETCH,
        ApiKey.METADATA,
    }
)
"""Kafka repeats the top-level error of these APIs in each item, for clients that read only the items."""

_LAST_FETCH_VERSION_THAT_REPEATS = 12


class NamedStruct(NamedTuple):
    """A message or a struct inside it, with its name in the schema."""

    struct: Struct
    name: str

    @classmethod
    def from_message(cls, message: Message) -> NamedStruct:
        """Return the root struct of a message."""
        return cls(message, message.NAME)


def error_response(schema_set: SchemaSet, request: Request, code: ErrorCode, message: str | None = None) -> Message:
    """Build the response that rejects ``request`` with ``code``.

    If the response has a top-level error code in that version, the code goes there. Otherwise there is one result for
    each item that the request names, with the fields copied that request and response have in common. A request that
    names nothing gets no results. ``message`` is added if there is a field for it. The `APIS_THAT_REPEAT_ERRORS` get
    the code in both places.
    """
    return _RejectionBuilder(schema_set, request, code, message).build()


def build_timeout_response(schema_set: SchemaSet, request: Request) -> Message:
    """Build the response to a write whose timeout is not positive.

    It has REQUEST_TIMED_OUT (7) both at the top level and in the result of each item.
    """
    builder = ErrorResponseBuilder(schema_set, request, ErrorCode.REQUEST_TIMED_OUT, message=None)
    response = builder.build()
    builder.fill_items(NamedStruct.from_message(response), requested=NamedStruct.from_message(request.body))
    return response


def _to_hashable(value: object) -> Hashable:
    """Convert structs and lists to tuples recursively, so that equal results have the same dict key."""
    if isinstance(value, Struct):
        return tuple(_to_hashable(getattr(value, name)) for name in value.FIELDS)
    if isinstance(value, list):
        return tuple(map(_to_hashable, value))
    return value


class ErrorResponseBuilder:
    """Builds the response that `error_response` describes. Fault injection subclasses it.

    The methods walk the response and the request side by side. ``result`` is the response or a struct inside it, and
    ``requested`` is the corresponding part of the request. It is ``None`` if the request has no struct for the result,
    as when it names an item by a plain value such as a group id.
    """

    def __init__(self, schema_set: SchemaSet, request: Request, code: ErrorCode, message: str | None) -> None:
        self.request = request
        self.response_type = schema_set.response(request.api_key)
        self.schema = self.response_type.schema()
        self.request_schema = request.body.schema()
        self.version = request.api_version
        self.code = code
        self.message = message

    def build(self, *, per_item: bool = False) -> Message:
        """Build the response. With ``per_item``, the top-level error code is left unset."""
        response = self.response_type()
        fill = self.fill_items if per_item else self.fill
        fill(NamedStruct.from_message(response), requested=NamedStruct.from_message(self.request.body))
        return response

    def fill(self, result: NamedStruct, *, requested: NamedStruct | None) -> None:
        """Set the error in ``result`` if it has an error code field, and otherwise in a result for each item."""
        fields = self._list_fields(self.schema, result.name)
        # A records field that is not nullable in this version must be empty to be encoded.
        for field in fields:
            if field.type is Primitive.RECORDS and self.version not in field.nullable:
                setattr(result.struct, field.attribute, b"")

        fields_by_name = {field.name: field for field in fields}
        if ERROR_CODE in fields_by_name:
            result.struct.error_code = int(self.code)  # type: ignore[attr-defined]
            if _ERROR_MESSAGE in fields_by_name:
                message = self.message
                if message is None and self.version not in fields_by_name[_ERROR_MESSAGE].nullable:
                    message = ""
                result.struct.error_message = message  # type: ignore[attr-defined]
        elif PARTITION_ERROR_CODE in fields_by_name:
            result.struct.partition_error_code = int(self.code)  # type: ignore[attr-defined]
        else:
            self.fill_items(result, requested=requested)

    def fill_items(self, result: NamedStruct, *, requested: NamedStruct | None) -> None:
        """Fill the arrays of ``result`` that can hold errors, with one failed result for each item of ``requested``."""
        for field in self._list_fields(self.schema, result.name):
            item_spec = self.schema.struct_of(field)
            if item_spec is not None and isinstance(field.type, ArrayType) and leads_to_error(field, self.schema):
                items = [] if requested is None else self._build_items(item_spec, requested)
                setattr(result.struct, field.attribute, items)

    def _is_copied(self, field: FieldSpec) -> bool:
        """Return whether a result takes this field from the request's field of the same name."""
        return not leads_to_error(field, self.schema)

    def _build_items(self, item_spec: StructSpec, requested: NamedStruct) -> list[Struct]:
        """Build a failed result for each distinct item of ``requested``."""
        # A level that only the request has, like AlterReplicaLogDirs's directories, is skipped.
        for source in self._find_source_arrays(item_spec, requested):
            level = self.request_schema.struct_of(source)
            if level is not None and self._is_extra_level(level, result_spec=item_spec):
                elements = getattr(requested.struct, source.attribute) or ()
                return [
                    item
                    for element in elements
                    for item in self._build_items(item_spec, NamedStruct(element, level.name))
                ]

        items: dict[Hashable, Struct] = {}
        anonymous_item = self._build_anonymous_item(item_spec)
        for source in self._find_source_arrays(item_spec, requested):
            for element in getattr(requested.struct, source.attribute) or ():
                item = self._build_item(item_spec, source, element)
                # A result that names nothing is matched to the request by its position, so it is never a duplicate.
                key = len(items) if item == anonymous_item else _to_hashable(item)
                items.setdefault(key, item)
        return list(items.values())

    def _is_extra_level(self, level: StructSpec, result_spec: StructSpec) -> bool:
        """Whether the result shares no field with this level of the request, but shares one with the next level."""
        result_names = {field.name for field in result_spec.fields}

        def resembles_result(spec: StructSpec | None) -> bool:
            return spec is not None and any(field.name in result_names for field in spec.fields)

        inner_specs = map(self.request_schema.struct_of, level.fields)
        return not resembles_result(level) and any(map(resembles_result, inner_specs))

    def _build_anonymous_item(self, item_spec: StructSpec) -> Struct | None:
        """Build a result with nothing but the error, or return ``None`` if the struct has no error code field."""
        if all(field.name != ERROR_CODE for field in self._list_fields(self.schema, item_spec.name)):
            return None
        item = self._create_result(item_spec)
        self.fill(item, requested=None)
        return item.struct

    def _create_result(self, spec: StructSpec) -> NamedStruct:
        return NamedStruct(self.response_type.STRUCTS[spec.name](), spec.name)

    def _find_source_arrays(self, item_spec: StructSpec, requested: NamedStruct) -> list[FieldSpec]:
        """Return the request's arrays whose elements have the most field names in common with the result struct."""
        result_names = {field.name for field in self._list_fields(self.schema, item_spec.name)}
        arrays = [
            field
            for field in self._list_fields(self.request_schema, requested.name)
            if isinstance(field.type, ArrayType) and field.name != _FORGOTTEN_TOPICS
        ]

        shared_counts = {}
        for array in arrays:
            element_spec = self.request_schema.struct_of(array)
            element_names = set()
            if element_spec is not None:
                element_names = {field.name for field in self._list_fields(self.request_schema, element_spec.name)}
            shared_counts[array.name] = len(result_names & element_names)
        return [array for array in arrays if shared_counts[array.name] == max(shared_counts.values())]

    def _build_item(self, item_spec: StructSpec, source: FieldSpec, element: object) -> Struct:
        """Build the failed result for one element of the request's array ``source``."""
        item = self._create_result(item_spec)
        if isinstance(element, Struct):
            element_spec = self.request_schema.struct_of(source)
            assert element_spec is not None
            requested = NamedStruct(element, element_spec.name)
            self._copy_fields(item, requested=requested)
            self.fill(item, requested=requested)
        else:
            self._set_identifier(item, source, element)
            self.fill(item, requested=None)
        return item.struct

    def _copy_fields(self, result: NamedStruct, *, requested: NamedStruct) -> None:
        """Copy the fields that have the same name and type in the request and the result.

        If there are no such fields, the first field of the request identifies the item.
        """
        request_fields = {field.name: field for field in self._list_fields(self.request_schema, requested.name)}
        has_copied = False
        for field in self._list_fields(self.schema, result.name):
            request_field = request_fields.get(field.name)
            if request_field is None or not self._is_copied(field):
                continue

            result_spec = self.schema.struct_of(field)
            request_spec = self.request_schema.struct_of(request_field)
            value = getattr(requested.struct, request_field.attribute)
            if result_spec is None and field.type == request_field.type:
                setattr(result.struct, field.attribute, value)
                has_copied = True
            elif result_spec is not None and request_spec is not None and isinstance(value, list):
                elements = [
                    self._convert_element(NamedStruct(element, request_spec.name), result_spec) for element in value
                ]
                setattr(result.struct, field.attribute, elements)
                has_copied = True

        if not has_copied and request_fields:
            first_field = next(iter(request_fields.values()))
            identifier = getattr(requested.struct, first_field.attribute)
            self._set_identifier(result, first_field, identifier)

    def _convert_element(self, element: NamedStruct, result_spec: StructSpec) -> Struct:
        """Convert an element of a request array to the corresponding struct of the response."""
        converted = self._create_result(result_spec)
        self._copy_fields(converted, requested=element)
        return converted.struct

    def _set_identifier(self, result: NamedStruct, source: FieldSpec, identifier: object) -> None:
        """Store a primitive from the request's field ``source`` in the result's first non-error field of that type."""
        value_type = source.type.element if isinstance(source.type, ArrayType) else source.type
        if not isinstance(value_type, Primitive):
            return
        for field in self._list_fields(self.schema, result.name):
            if field.type == value_type and field.name not in (ERROR_CODE, _ERROR_MESSAGE):
                setattr(result.struct, field.attribute, identifier)
                return

    def _list_fields(self, schema: MessageSchema, struct_name: str) -> list[FieldSpec]:
        """Return the fields that a struct has in the version of the request."""
        return [field for field in schema.struct(struct_name).fields if self.version in field.versions]


class _RejectionBuilder(ErrorResponseBuilder):
    """Adds the parts of Kafka's own error responses that the schemas do not tell."""

    def fill(self, result: NamedStruct, *, requested: NamedStruct | None) -> None:
        super().fill(result, requested=requested)
        for field in self._list_fields(self.schema, result.name):
            if field.name not in self._values:
                continue
            value = self._values[field.name]
            if value is not None or self.version in field.nullable:
                setattr(result.struct, field.attribute, copy(value))

        if isinstance(result.struct, Message) and self._repeats_error:
            self.fill_items(result, requested=requested)

    def build(self, *, per_item: bool = False) -> Message:
        response = super().build(per_item=per_item)
        if self.request.api_key == ApiKey.FETCH:
            response.session_id = self.request.body.session_id  # type: ignore[attr-defined]
        return response

    @property
    def _values(self) -> Mapping[str, object]:
        return VALUES_BESIDE_ERROR.get(self.request.api_key, {})

    @property
    def _repeats_error(self) -> bool:
        if self.request.api_key == ApiKey.FETCH:
            return self.version <= _LAST_FETCH_VERSION_THAT_REPEATS
        return self.request.api_key in APIS_THAT_REPEAT_ERRORS

    def _is_copied(self, field: FieldSpec) -> bool:
        return field.name not in self._values and super()._is_copied(field)

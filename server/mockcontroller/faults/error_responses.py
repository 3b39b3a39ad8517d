"""Builds the response for an injected error, in the form that a client gets from a real broker."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.messages import AlterPartitionReassignmentsResponse
from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import ACKNOWLEDGE_ERROR_CODE, ERROR_CODE, leads_to_error
from kafkaproto.schema.model import FieldSpec, Primitive
from mockcontroller.exchange.errors import VALUES_BESIDE_ERROR, ErrorResponseBuilder, NamedStruct
from mockcontroller.faults.error_placement import is_item_error, is_repeated_per_item

if TYPE_CHECKING:
    from kafkaproto.protocol.frames import Request
    from kafkaproto.sets import SchemaSet

_UNKNOWN_NUMBERS = frozenset({"LeaderId", "StartOffset"}).union(
    name for values in VALUES_BESIDE_ERROR.values() for name, value in values.items() if value == -1
)
"""The fields that are -1 beside an error, since a client would take 0 or the request's value for a valid one."""

_UNCOPIED_FIELDS = _UNKNOWN_NUMBERS | {"Configs"}
"""The fields that a result does not copy from the request, because in a result they describe the broker's state."""


class InjectedErrorBuilder(ErrorResponseBuilder):
    """Builds a response that has an injected error. As in Kafka, a topic's or partition's is only in its result."""

    def __init__(self, schema_set: SchemaSet, request: Request, code: ErrorCode, message: str) -> None:
        super().__init__(schema_set, request, code, message)
        values = VALUES_BESIDE_ERROR.get(request.api_key, {})
        self._null_fields = {name for name, value in values.items() if value is None}
        self._is_item_error = is_item_error(request.api_key, code)

    def fill(self, result: NamedStruct, *, requested: NamedStruct | None) -> None:
        """Put the code at the level where the client acts on it."""
        self._mark_unknown_values(result.struct, result.name)

        # An item's error belongs in the innermost results. If there are none, it goes on this level.
        if self._is_item_error:
            self.fill_items(result, requested=requested)
            if isinstance(result.struct, AlterPartitionReassignmentsResponse):
                # Kafka replaces the default of this API's message, which is empty.
                result.struct.error_message = None
            if carries_error(result.struct, self.code):
                return
        super().fill(result, requested=requested)

        field_names = {field.name for field in self._list_fields(self.schema, result.name)}
        if ACKNOWLEDGE_ERROR_CODE in field_names:
            self._fail_acknowledgements(result.struct, partition=requested)

        # Kafka repeats some errors of the whole request in each item.
        is_top_level_code = isinstance(result.struct, Message) and ERROR_CODE in field_names
        if is_top_level_code and is_repeated_per_item(self.request.api_key, self.code):
            self.fill_items(result, requested=requested)

    def is_delivered(self, result: Struct, struct_name: str) -> bool:
        """Whether a response or result that was built here has the error at a level where a client acts on it."""
        # A topic's own error code covers its partitions, unlike that of a group or a whole response.
        # The schemas identify a topic's result only by the name of its struct.
        is_topic_with_error = struct_name.endswith("Topic") and getattr(result, "error_code", 0) == self.code
        nested_results = self._list_nested_results(result, struct_name)
        belongs_in_items = self._is_item_error and bool(nested_results)
        if is_topic_with_error or not belongs_in_items:
            return carries_error(result, self.code)
        for item_struct, items in nested_results:
            if any(self.is_delivered(item, item_struct) for item in items):
                return True
        return False

    def _list_nested_results(self, result: Struct, struct_name: str) -> list[tuple[str, list[Struct]]]:
        """Return the struct name and the items of each array in ``result`` that can carry an error."""
        arrays = []
        for field in self._list_fields(self.schema, struct_name):
            child = self.schema.struct_of(field)
            if child is not None and leads_to_error(field, self.schema):
                items = getattr(result, field.attribute) or []
                arrays.append((child.name, items))
        return arrays

    def _mark_unknown_values(self, result: Struct, struct_name: str) -> None:
        for field in self._list_fields(self.schema, struct_name):
            value = getattr(result, field.attribute)
            if field.name in _UNKNOWN_NUMBERS:
                setattr(result, field.attribute, -1)
            elif field.type is Primitive.RECORDS:
                setattr(result, field.attribute, b"")
            elif field.name in self._null_fields and self.version in field.nullable:
                setattr(result, field.attribute, None)
            elif isinstance(value, Struct) and (child := self.schema.struct_of(field)) is not None:
                self._mark_unknown_values(value, child.name)

    def _fail_acknowledgements(self, result: Struct, *, partition: NamedStruct | None) -> None:
        """Fail the acknowledgements of a ShareFetch, which the client otherwise takes as applied."""
        if partition is not None and getattr(partition.struct, "acknowledgement_batches", None):
            result.acknowledge_error_code = int(self.code)  # type: ignore[attr-defined]
            result.acknowledge_error_message = self.message  # type: ignore[attr-defined]
        if self._is_item_error and self.code is ErrorCode.INVALID_RECORD_STATE:
            # Only an acknowledgement can have this error.
            result.error_code = 0  # type: ignore[attr-defined]
            result.error_message = None  # type: ignore[attr-defined]

    def _is_copied(self, field: FieldSpec) -> bool:
        return field.name not in _UNCOPIED_FIELDS and super()._is_copied(field)


def can_deliver_error(schema_set: SchemaSet, request: Request, code: ErrorCode) -> bool:
    """Whether a request names anything that can have this error. A request for all topics names no topic."""
    builder = InjectedErrorBuilder(schema_set, request, code, "")
    response = builder.build()
    return builder.is_delivered(response, response.NAME)


def carries_error(value: object, code: ErrorCode) -> bool:
    """Whether a response, or a part of it, has the code in an error field of any name and at any depth."""
    if isinstance(value, list):
        return any(carries_error(element, code) for element in value)
    if not isinstance(value, Struct):
        return False
    for name in value.FIELDS:
        field_value = getattr(value, name)
        if name.endswith("error_code") and field_value == code:
            return True
        if carries_error(field_value, code):
            return True
    return False

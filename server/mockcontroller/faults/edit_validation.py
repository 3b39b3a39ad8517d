"""Checks an edit when it is injected, by trying each of its values on a sample response."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.model import ArrayType, FieldSpec
from mockcontroller.faults.response_edits import WHERE, edit_response, is_error_field
from mockcontroller.options.table import suggest_name

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.sets import SchemaSet


class EditValidator:
    """Validates the edits of one response type.

    It accepts a value that any version of the response can carry, since the client's version is not known yet.
    """

    def __init__(self, codec: SchemaSet, response_type: type[Message]) -> None:
        self._codec = codec
        self._response_type = response_type
        self._schema = response_type.schema()

    def check(self, edit: Mapping[str, Any]) -> None:
        """Raise `OptionError` for an unknown field or an invalid value."""
        self._check_struct(self._response_type.NAME, edit, parents=(), is_pattern=False)

    def _check_struct(
        self, struct_name: str, edits: Mapping[str, Any], parents: Sequence[FieldSpec], *, is_pattern: bool
    ) -> None:
        fields = {field.json_name: field for field in self._schema.struct(struct_name).fields}
        for name, value in edits.items():
            if name == WHERE and isinstance(value, Mapping):
                self._check_struct(struct_name, value, parents, is_pattern=True)
            elif name not in fields:
                raise OptionError(f"fault: edit: {struct_name} has no field {name!r}{suggest_name(name, fields)}")
            else:
                self._check_field((*parents, fields[name]), value, is_pattern=is_pattern)

    def _check_field(self, path: Sequence[FieldSpec], value: Any, *, is_pattern: bool) -> None:
        """Check the value of the last field in ``path``. ``is_pattern`` is set inside a ``where`` pattern."""
        child = self._schema.struct_of(path[-1])
        elements = value if isinstance(value, list) else [value]
        objects = [element for element in elements if isinstance(element, Mapping)]
        if child is not None and objects:
            for fields in objects:
                self._check_struct(child.name, fields, path, is_pattern=is_pattern)
            # An array in an edit replaces the old one, so its elements must be complete.
            may_omit_fields = is_pattern or isinstance(value, Mapping)
            if may_omit_fields:
                return
        self._check_error_name(path, value)
        self._check_encodable(path, value)

    def _check_error_name(self, path: Sequence[FieldSpec], value: object) -> None:
        """Raise `OptionError` if an error code field is given a string that names no Kafka error."""
        if is_error_field(path[-1].json_name) and isinstance(value, str) and value not in ErrorCode.__members__:
            location = ".".join(field.json_name for field in path)
            raise OptionError(f"fault: edit: {location}: unknown error{suggest_name(value, ErrorCode.__members__)}")

    def _check_encodable(self, path: Sequence[FieldSpec], value: Any) -> None:
        """Raise `OptionError` if every version that has the field fails to encode the value."""
        edit = value
        for field in reversed(path):
            edit = {field.json_name: edit}
        valid_versions = self._schema.valid_versions
        failure = None
        for version in range(valid_versions.lowest, valid_versions.highest + 1):
            if not all(version in field.versions for field in path):
                continue
            try:
                edit_response(self._codec, self._build_sample(path[:-1]), version, edit)
            except KafkaProtoError as error:
                failure = error
            else:
                return
        if failure is not None:
            raise OptionError(f"fault: edit: {failure}")

    def _build_sample(self, parents: Sequence[FieldSpec]) -> Message:
        """Return a default response with one struct at each level of the path."""
        sample = self._response_type()
        owner: Any = sample
        for field in parents:
            spec = self._schema.struct_of(field)
            assert spec is not None
            child = self._response_type.STRUCTS[spec.name]()
            setattr(owner, field.attribute, [child] if isinstance(field.type, ArrayType) else child)
            owner = child
        return sample

"""Says in a line what a request asks for, and what came of it.

No message has a rule of its own. A message is told by its fields that don't have their defaults, and an element of an
array by the field that names it. An answer with errors is told by these. Records are counted, and those of the metadata
log are named. No line has a secret (C8).
"""

from __future__ import annotations

import re
import uuid
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import islice
from typing import NamedTuple

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.errors import DecodeError
from kafkaproto.messages import TopicRecord
from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.batch import COMPRESSION_MASK, RecordBatch, iter_batches
from kafkaproto.records.entries import read_entries
from kafkaproto.records.errors import BatchError
from kafkaproto.schema.model import ArrayType, FieldSpec, MessageSchema, Primitive, StructType
from kafkaproto.secrets import HIDDEN, hides_alone
from kafkaproto.sets import SchemaSet
from kafkaproto.uuids import uuid_to_text

_ELEMENTS = 3
"""So many elements of an array, and so many errors, are named."""

_LENGTH = 64
"""So many characters of a text are told."""

_NOTHING: tuple[object, ...] = ("", None, uuid.UUID(int=0), [])
_NAMING = re.compile(r"(^|_)(name|id|index|key|topic|partition)$")
_UNIMPORTANT = re.compile(r"_(ms|bytes|version)$|^(cluster_id|endpoint_type)$")


class Summarizer:
    """Tells messages, and learns from them the names of the topics that others only have the ids of."""

    def __init__(self, schemas: SchemaSet) -> None:
        self._schemas = schemas
        self.topics = {METADATA_TOPIC_ID: METADATA_TOPIC}

    def digest(self, message: Message) -> str:
        """The fields of the message that say something, the more important ones first."""
        usual = type(message)()
        fields = _fields(message.schema(), message.NAME)
        for names in (fields.important, fields.others):
            shown = [
                name
                for name in names
                if (value := getattr(message, name)) != getattr(usual, name) and value not in _NOTHING
            ]
            if shown:
                return ", ".join(f"{name} {self._value(message.schema(), message, name)}" for name in shown)
        return ""

    def outcome(self, answer: Message) -> str:
        """The errors in an answer, each with what it is about. If there are none, the digest of the answer."""
        errors = list(islice(self._errors(answer.schema(), answer, ()), _ELEMENTS + 1))
        more = ", …" if len(errors) > _ELEMENTS else ""
        return ", ".join(errors[:_ELEMENTS]) + more if errors else self.digest(answer) or "done"

    def _value(self, schema: MessageSchema, struct: Struct, name: str) -> str:
        value = getattr(struct, name)
        if name in _fields(schema, type(struct).__name__).records:
            return self._records(value)
        if value is not None and hides_alone(type(struct).__name__, name, lambda other: getattr(struct, other, None)):
            return HIDDEN
        if not isinstance(value, list | tuple):
            return self._text(schema, value)
        named = ", ".join(self._text(schema, element) for element in value[:_ELEMENTS])
        return f"{named} and {len(value) - _ELEMENTS} more" if len(value) > _ELEMENTS else named or "none"

    def _text(self, schema: MessageSchema, value: object) -> str:
        match value:
            case Struct():
                fields = _fields(schema, type(value).__name__)
                offsets = (f"{name} {offset}" for name in fields.offsets if (offset := getattr(value, name)) > 0)
                within = (self._value(schema, value, name) for name in fields.within)
                shown = ", ".join([*islice(offsets, 1), *(text for text in within if text != "none")])
                return f"{self._name(schema, value)} ({shown})" if shown else self._name(schema, value)
            case uuid.UUID():
                return self.topics.get(value) or uuid_to_text(value)
            case bytes():
                return f"{len(value)} bytes"
            case bool():
                return str(value).lower()
            case None:
                return "null"
            case _:
                text = str(value)
                return text if len(text) <= _LENGTH else f"{text[:_LENGTH]}…"

    def _records(self, data: bytes | None) -> str:
        found: Counter[str] = Counter()
        try:
            for batch in iter_batches(data or b"", verify=False):
                found.update(self._names(batch))
        except BatchError:
            found["broken batch"] += 1
        return ", ".join(f"{number} {name}" for name, number in found.items()) or "none"

    def _names(self, batch: RecordBatch) -> Mapping[str, int]:
        """How many records of which kind are in a batch. Those of the metadata log are never compressed."""
        if not batch.attributes & COMPRESSION_MASK:
            try:
                messages = [entry.message for entry in read_entries(batch, self._schemas)]
            except DecodeError:
                pass
            else:
                self.topics.update(
                    {message.topic_id: message.name for message in messages if isinstance(message, TopicRecord)}
                )
                return Counter("control record" if message is None else message.NAME for message in messages)
        return {"record" if batch.count == 1 else "records": batch.count}

    def _name(self, schema: MessageSchema, struct: Struct) -> str:
        """What names an element among others: a text, an id or a number."""
        names = _fields(schema, type(struct).__name__).naming
        found = next((name for name in names if getattr(struct, name) not in _NOTHING), None)
        return "" if found is None else self._value(schema, struct, found)

    def _errors(self, schema: MessageSchema, struct: Struct, around: Sequence[Struct]) -> Iterator[str]:
        topic_id, name = getattr(struct, "topic_id", None), getattr(struct, "name", None)
        if topic_id and name:
            self.topics[topic_id] = name
        code = getattr(struct, "error_code", 0)
        if code:
            known = code in ErrorCode.__members__.values()
            names = [self._name(schema, parent) for parent in around]
            yield " ".join((*names, ErrorCode(code).name if known else f"error {code}"))
        for field in struct.FIELDS:
            value = getattr(struct, field)
            for element in value if isinstance(value, list | tuple) else (value,):
                if isinstance(element, Struct):
                    yield from self._errors(schema, element, (*around, element))


class _Fields(NamedTuple):
    """The fields of a struct by what they are good for.

    * ``important`` ones are told of a message, and the ``others`` only if none of these is there.
    * ``naming`` ones can name an element of an array, the first ones best. Behind the name come the first of the
      ``offsets`` that is above 0, and those ``within``, which are arrays and ``records``.
    """

    important: tuple[str, ...]
    others: tuple[str, ...]
    naming: tuple[str, ...]
    within: tuple[str, ...]
    records: tuple[str, ...]
    offsets: tuple[str, ...]


@cache
def _fields(schema: MessageSchema, struct: str) -> _Fields:
    def importance(field: FieldSpec) -> int:
        return 0 if field.attribute in arrays or _NAMING.search(field.attribute) else 1

    def naming(field: FieldSpec) -> int:
        return 0 if field.map_key else 1 if _NAMING.search(field.attribute) else 2

    fields = schema.struct(struct).fields
    arrays = {
        field.attribute
        for field in fields
        if isinstance(field.type, ArrayType) and isinstance(field.type.element, StructType)
    }
    records = [field.attribute for field in fields if field.type is Primitive.RECORDS]
    single = [
        field
        for field in fields
        if not isinstance(field.type, ArrayType | StructType) and "error" not in field.attribute
    ]
    important = [field for field in fields if not _UNIMPORTANT.search(field.attribute)]
    return _Fields(
        tuple(spec.attribute for spec in sorted(important, key=importance)),
        tuple(field.attribute for field in fields if field not in important),
        tuple(spec.attribute for spec in sorted(single, key=naming)),
        tuple(field.attribute for field in fields if field.attribute in {*arrays, *records}),
        tuple(records),
        tuple(field.attribute for field in fields if field.attribute.endswith("offset")),
    )

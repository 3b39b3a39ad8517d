"""``MessageCodec``: finds messages in a set of definitions, and converts them to and from bytes and JSON.

The argument ``which`` of many methods is a message's class or its name.

An error's traceback keeps the variables of each function, and a ``memoryview`` among them would prevent the caller from
resizing or closing its buffer. So a method drops ``data`` before it raises a ``DecodeError``. It also raises the error
outside the ``except`` block, since the reader's own exception would otherwise remain as the context.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, TypeVar, overload

from kafkaproto.codec import REFUSALS, Codec, Read, Write
from kafkaproto.errors import DecodeError, UnknownMessageError
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.schema.definitions import Definitions
from kafkaproto.schema.model import MessageKind, MessageSchema

if TYPE_CHECKING:
    from typing_extensions import Buffer

    from kafkaproto.backends.native import _native
    from kafkaproto.explanation.rows import Explanation
    from kafkaproto.jsonform import JsonForm, JsonValue

M = TypeVar("M", bound=Message)


# The schema is enough as the key, since each schema has one class.
@cache
def codec_of(schema: MessageSchema, version: int) -> Codec:
    """Return the cached codec for this version of the message."""
    return Codec(resolve(schema, version), class_of(schema))


@cache
def _load_json_form(schema: MessageSchema, version: int) -> JsonForm:
    from kafkaproto.jsonform import JsonForm

    return JsonForm(resolve(schema, version), class_of(schema))


class MessageCodec:
    """Finds messages by name or API key, and encodes and decodes them. ``SchemaSet`` adds whole frames."""

    def __init__(self, definitions: Definitions) -> None:
        self.definitions = definitions
        # These caches are keyed by the caller's own arguments, so that a repeated call needs only one lookup.
        self._readers: dict[tuple[type[Message] | str, int], Read] = {}
        self._writers: dict[tuple[type[Message], int], Write] = {}
        self._response_classes: dict[int, type[Message]] = {}

    @property
    def names(self) -> list[str]:
        """The names of all messages, in alphabetical order."""
        return sorted(self.definitions)

    def schema(self, name: str) -> MessageSchema:
        """Return the definition of the message with this name. Raises ``UnknownMessageError``."""
        try:
            return self.definitions[name]
        except KeyError:
            raise UnknownMessageError(f"message {name}", self._build_hint(name)) from None

    def message(self, name: str) -> type[Message]:
        """Return the class of the message with this name. Raises ``UnknownMessageError``."""
        return class_of(self.schema(name))

    def request(self, api_key: int) -> type[Message]:
        """Return the class of the request with this API key. Raises ``UnknownMessageError``."""
        return class_of(self.definitions.by_key(MessageKind.REQUEST, api_key))

    def response(self, api_key: int) -> type[Message]:
        """Return the class of the response with this API key. Raises ``UnknownMessageError``."""
        response_class = self._response_classes.get(api_key)
        if response_class is None:
            response_class = class_of(self.definitions.by_key(MessageKind.RESPONSE, api_key))
            self._response_classes[api_key] = response_class
        return response_class

    def record(self, api_key: int) -> type[Message]:
        """Return the class of the cluster metadata record with this key. Raises ``UnknownMessageError``."""
        return class_of(self.definitions.by_key(MessageKind.METADATA, api_key))

    def _build_hint(self, name: str) -> str:
        """Return advice for an unknown name: the overlay that has it, an API's messages, a similar name, or nothing."""
        import difflib

        from kafkaproto.schema.bundled_index import MESSAGES, OVERLAYS

        # A similar name belongs to another message, so an exact match in an overlay is the better hint.
        for full_name in (name, f"{name}Request", f"{name}Record"):
            if full_name in MESSAGES or full_name in self.definitions:
                break
            for overlay, messages in OVERLAYS.items():
                if full_name in messages:
                    subject = "it" if full_name == name else full_name
                    return f"{subject} is in an overlay: use --overlay {overlay}, or SchemaSet.bundled({overlay!r})"

        api_messages = [f"{name}Request", f"{name}Response"]
        if all(message in self.definitions for message in api_messages):
            return f"{' or '.join(api_messages)} is meant?"

        similar_names = difflib.get_close_matches(name, self.definitions, n=1)
        if not similar_names:
            return ""
        return f"{similar_names[0]} is meant?"

    def _resolve_schema(self, class_or_name: type[Message] | str) -> MessageSchema:
        if isinstance(class_or_name, str):
            return self.schema(class_or_name)
        return class_or_name.schema()

    @overload
    def decode(self, which: type[M], version: int, data: Buffer) -> M: ...
    @overload
    def decode(self, which: str, version: int, data: Buffer) -> Message: ...
    def decode(self, which: type[Message] | str, version: int, data: Buffer) -> Message:
        """Decode a message from all of ``data``, which may be any buffer.

        Raises ``DecodeError`` if the bytes are not this message, or if some are left over. Raises
        ``UnsupportedVersionError`` if the message doesn't have this version, and ``UnknownMessageError`` if the set has
        no message with this name.
        """
        read = self._readers.get((which, version)) or self._cache_reader(which, version)
        # ``len`` counts items, which may be wider than a byte. A new view would add a third to a small message's time.
        if type(data) is bytes or type(data) is bytearray:
            size = len(data)
        else:
            size = (data if type(data) is memoryview else memoryview(data)).nbytes
        try:
            message, end = read(data, 0)
        except REFUSALS:
            data = bytes(data)
        else:
            if end == size:
                return message
            del data
            raise DecodeError(f"{size - end} bytes left over", ("", end), message=type(message).__name__)
        raise codec_of(self._resolve_schema(which), version).refusal(data, offset=0)

    @overload
    def decode_prefix(self, which: type[M], version: int, data: Buffer, offset: int = 0) -> tuple[M, int]: ...
    @overload
    def decode_prefix(self, which: str, version: int, data: Buffer, offset: int = 0) -> tuple[Message, int]: ...
    def decode_prefix(
        self, which: type[Message] | str, version: int, data: Buffer, offset: int = 0
    ) -> tuple[Message, int]:
        """Decode the message that begins at ``offset``, and return it and its size in bytes.

        More bytes may follow the message, and cost no time. Otherwise this raises the same errors as ``decode``.
        """
        read = self._readers.get((which, version)) or self._cache_reader(which, version)
        if offset < 0:
            raise ValueError(f"an offset of {offset}")
        try:
            message, end = read(data, offset)
        except REFUSALS:
            pass
        else:
            return message, end - offset
        try:
            raise codec_of(self._resolve_schema(which), version).refusal(data, offset)
        finally:
            del data

    def _cache_reader(self, class_or_name: type[Message] | str, version: int) -> Read:
        read = codec_of(self._resolve_schema(class_or_name), version).read
        self._readers[class_or_name, version] = read
        return read

    def program(self, which: type[Message], version: int) -> _native.Program | None:
        """Return the C codec for this version of the message, if available, for decoding whole batches."""
        return codec_of(which.schema(), version).native

    def encode(self, message: Message, version: int) -> bytes:
        """Encode the message.

        Raises ``EncodeError`` if a value can't be written: it is null where null isn't allowed, out of range or too
        long, or unknown tags are not ascending. Raises ``UnsupportedVersionError`` if the message doesn't have this
        version, or if a field is set that the version lacks.
        """
        write = self._writers.get((type(message), version)) or self._cache_writer(message, version)
        try:
            return write(message)
        except Exception:  # an unusual value may cause any error
            return codec_of(message.schema(), version).encode_unusual(message)

    def _cache_writer(self, message: Message, version: int) -> Write:
        write = codec_of(message.schema(), version).write
        self._writers[type(message), version] = write
        return write

    def to_json(self, message: Message, version: int) -> dict[str, JsonValue]:
        """Return the message in Kafka's JSON form, for ``json.dumps``. Raises the same errors as ``encode``."""
        try:
            return codec_of(message.schema(), version).to_json(message)
        except Exception:  # an unusual value may cause any error; JsonForm converts it, or raises a descriptive error
            pass
        return _load_json_form(message.schema(), version).to_json(message)

    @overload
    def from_json(self, which: type[M], version: int, value: object) -> M: ...
    @overload
    def from_json(self, which: str, version: int, value: object) -> Message: ...
    def from_json(self, which: type[Message] | str, version: int, value: object) -> Message:
        """Read a message from Kafka's JSON form, as ``json.loads`` returns it. Raises ``JsonFormError``."""
        try:
            return codec_of(self._resolve_schema(which), version).from_json(value)
        except Exception:  # an unusual value may cause any error; JsonForm converts it, or raises a descriptive error
            pass
        return _load_json_form(self._resolve_schema(which), version).from_json(value)

    def explain(self, which: type[Message] | str, version: int, data: Buffer) -> Explanation:
        """Explain each byte of ``data``, and the location and cause of any error.

        ``str()`` of the result is the annotated view. Invalid bytes raise no error. ``UnsupportedVersionError`` and
        ``UnknownMessageError`` are raised as by ``decode``.
        """
        from kafkaproto.explanation.frames import explain_message

        return explain_message(self._resolve_schema(which), version, bytes(data))

"""``MessageCodec``: finds messages in a set of definitions, and turns them into bytes, into JSON and back.

The argument ``which`` of many methods is a message's class or its name.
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
    from kafkaproto.explanation.rows import Explanation
    from kafkaproto.jsonform import JsonForm, JsonValue
    from kafkaproto.native import _native

M = TypeVar("M", bound=Message)


# The schema is enough as the key, since each schema has one class.
@cache
def codec_of(schema: MessageSchema, version: int) -> Codec:
    return Codec(resolve(schema, version), class_of(schema))


@cache
def _json_form(schema: MessageSchema, version: int) -> JsonForm:
    from kafkaproto.jsonform import JsonForm

    return JsonForm(resolve(schema, version), class_of(schema))


class MessageCodec:
    """The messages of some definitions, by their names and API keys. ``SchemaSet`` adds whole frames."""

    def __init__(self, definitions: Definitions) -> None:
        self.definitions = definitions
        # The functions that read and write, by the arguments that each call has, so that they are found quickly.
        self._readers: dict[tuple[type[Message] | str, int], Read] = {}
        self._writers: dict[tuple[type[Message], int], Write] = {}
        self._responses: dict[int, type[Message]] = {}

    # -- Finding messages

    @property
    def names(self) -> list[str]:
        """The names of all messages, in alphabetical order."""
        return sorted(self.definitions)

    def schema(self, name: str) -> MessageSchema:
        """The definition of the message with this name. Raises ``UnknownMessageError``."""
        try:
            return self.definitions[name]
        except KeyError:
            raise UnknownMessageError(f"message {name}", self._hint(name)) from None

    def message(self, name: str) -> type[Message]:
        """The class of the message with this name. Raises ``UnknownMessageError``."""
        return class_of(self.schema(name))

    def request(self, api_key: int) -> type[Message]:
        """The class of the request with this API key. Raises ``UnknownMessageError``."""
        return class_of(self.definitions.by_key(MessageKind.REQUEST, api_key))

    def response(self, api_key: int) -> type[Message]:
        """The class of the response with this API key. Raises ``UnknownMessageError``."""
        found = self._responses.get(api_key)
        if found is None:
            found = self._responses[api_key] = class_of(self.definitions.by_key(MessageKind.RESPONSE, api_key))
        return found

    def record(self, api_key: int) -> type[Message]:
        """The class of the cluster metadata record with this key. Raises ``UnknownMessageError``."""
        return class_of(self.definitions.by_key(MessageKind.METADATA, api_key))

    def _hint(self, name: str) -> str:
        import difflib

        from kafkaproto.schema.bundled_index import MESSAGES, OVERLAYS

        # A similar name is another message, so the exact one in an overlay comes first.
        for full_name in (name, f"{name}Request", f"{name}Record"):
            if full_name in MESSAGES or full_name in self.definitions:
                break
            for overlay, messages in OVERLAYS.items():
                if full_name in messages:
                    subject = "it" if full_name == name else full_name
                    return f"{subject} is in an overlay: use --overlay {overlay}, or SchemaSet.bundled({overlay!r})"
        close = difflib.get_close_matches(name, self.definitions, 1)
        return f"{close[0]} is meant?" if close else ""

    def _schema_of(self, which: type[Message] | str) -> MessageSchema:
        return self.schema(which) if isinstance(which, str) else which.schema()

    # -- Bytes

    @overload
    def decode(self, which: type[M], version: int, data: bytes) -> M: ...
    @overload
    def decode(self, which: str, version: int, data: bytes) -> Message: ...
    def decode(self, which: type[Message] | str, version: int, data: bytes) -> Message:
        """Decode a message from all of ``data``.

        Raises ``DecodeError`` if the bytes are not this message, or if some are left over. Raises
        ``UnsupportedVersionError`` if the message doesn't have this version, and ``UnknownMessageError`` if the set has
        no message with this name.
        """
        read = self._readers.get((which, version)) or self._reader(which, version)
        if type(data) is not bytes:
            data = bytes(data)
        try:
            message, end = read(data, 0)
        except REFUSALS:
            raise codec_of(self._schema_of(which), version).refusal(data, 0) from None
        if end != len(data):
            raise DecodeError(f"{len(data) - end} bytes left over", ("", end), message=type(message).__name__)
        return message

    @overload
    def decode_prefix(self, which: type[M], version: int, data: bytes, offset: int = 0) -> tuple[M, int]: ...
    @overload
    def decode_prefix(self, which: str, version: int, data: bytes, offset: int = 0) -> tuple[Message, int]: ...
    def decode_prefix(
        self, which: type[Message] | str, version: int, data: bytes, offset: int = 0
    ) -> tuple[Message, int]:
        """Decode the message that begins at ``offset``. Returns it, and how many bytes it has.

        More bytes may follow it. Otherwise this raises the same errors as ``decode``.
        """
        read = self._readers.get((which, version)) or self._reader(which, version)
        if offset < 0:
            raise ValueError(f"an offset of {offset}")
        if type(data) is not bytes:
            data = bytes(data)
        try:
            message, end = read(data, offset)
        except REFUSALS:
            raise codec_of(self._schema_of(which), version).refusal(data, offset) from None
        return message, end - offset

    def _reader(self, which: type[Message] | str, version: int) -> Read:
        read = self._readers[which, version] = codec_of(self._schema_of(which), version).read
        return read

    def program(self, which: type[Message], version: int) -> _native.Program | None:
        """The C codec for this version of the message, if available, for decoding whole batches."""
        return codec_of(which.schema(), version).native

    def encode(self, message: Message, version: int) -> bytes:
        """Encode the message.

        Raises ``EncodeError`` if a value can't be written: it is null where null isn't allowed, out of range or too
        long, or unknown tags are not ascending. Raises ``UnsupportedVersionError`` if the message doesn't have this
        version, or if a field is set that the version lacks.
        """
        write = self._writers.get((type(message), version)) or self._writer(message, version)
        try:
            return write(message)
        except Exception:
            return codec_of(message.schema(), version).encode_unusual(message)

    def _writer(self, message: Message, version: int) -> Write:
        write = self._writers[type(message), version] = codec_of(message.schema(), version).write
        return write

    # -- JSON

    def to_json(self, message: Message, version: int) -> dict[str, JsonValue]:
        """The message in Kafka's JSON form, for ``json.dumps``. Raises the same errors as ``encode``."""
        try:
            return codec_of(message.schema(), version).to_json(message)
        except Exception:  # an unusual value may cause any error
            pass
        return _json_form(message.schema(), version).to_json(message)

    @overload
    def from_json(self, which: type[M], version: int, value: object) -> M: ...
    @overload
    def from_json(self, which: str, version: int, value: object) -> Message: ...
    def from_json(self, which: type[Message] | str, version: int, value: object) -> Message:
        """Read a message from Kafka's JSON form, as ``json.loads`` returns it. Raises ``JsonFormError``."""
        try:
            return codec_of(self._schema_of(which), version).from_json(value)
        except Exception:  # as in to_json
            pass
        return _json_form(self._schema_of(which), version).from_json(value)

    # -- The annotated view

    def explain(self, which: type[Message] | str, version: int, data: bytes) -> Explanation:
        """Explain each byte of ``data``, and the location and cause of any error.

        ``str()`` of the result is the annotated view. Invalid bytes raise no error. ``UnsupportedVersionError`` and
        ``UnknownMessageError`` are raised as by ``decode``.
        """
        from kafkaproto.explanation.frames import explain_message

        return explain_message(self._schema_of(which), version, bytes(data))

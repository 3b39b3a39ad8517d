"""The codec for one version of a message. It reads and writes in the fastest way there is.

There are three ways, each of them made from the layout of the version:

* The C codec, if available. It rejects unusual values and invalid bytes.
* Compiled Python. It does the same, but takes several times as long, and also accepts some unusual values.
* The reference codec, which is slow, but locates and describes errors.

What one rejects goes to the next. Invalid bytes raise ``DecodeError`` at once, and the reference codec finds the reason
on demand. Each implementation is imported and built at its first use.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from kafkaproto.errors import DecodeError, Location, Refused
from kafkaproto.layout.nodes import Layout
from kafkaproto.messages.base import Message, Struct
from kafkaproto.native import backend

if TYPE_CHECKING:
    from kafkaproto.native import _native
    from kafkaproto.reference.codec import ReferenceCodec

H = TypeVar("H")

Read = Callable[[bytes, int], tuple[Message, int]]
"""Gets bytes and an offset. Returns the message there and the offset after it, or raises one of ``REFUSALS``."""

Write = Callable[[Message], bytes]

REFUSALS = (Refused, struct.error, IndexError)
"""The errors of fast readers for bytes that they reject."""


class Codec:
    """Decodes and encodes one version of one message."""

    def __init__(self, layout: Layout, message: type[Message]) -> None:
        self.layout, self.message = layout, message

    @property
    def classes(self) -> Mapping[str, type[Struct]]:
        """The class of each struct."""
        return {**self.message.STRUCTS, self.layout.root.name: self.message}

    # -- The three ways

    @cached_property
    def native(self) -> _native.Program | None:
        """The C codec, if available."""
        if backend == "pure":
            return None
        from kafkaproto.native.program import program

        return program(self.layout, self.classes)

    @cached_property
    def compiled_read(self) -> Read:
        """The reader in compiled Python."""
        from kafkaproto.compiler.functions import reader

        return reader(self.layout, self.classes) or self.reference.decode

    @cached_property
    def compiled_write(self) -> Write:
        """The writer in compiled Python. It may raise any error for unknown tags, and for unexpected types."""
        from kafkaproto.compiler.functions import writer

        return writer(self.layout, self.classes) or self.reference.encode

    @cached_property
    def reference(self) -> ReferenceCodec:
        """The reference codec. It needs the library construct."""
        from kafkaproto.reference.codec import ReferenceCodec

        return ReferenceCodec(self.layout, self.message)

    # -- The fastest of them

    @cached_property
    def read(self) -> Read:
        """Reads a message. It takes only ``bytes``, and not for instance a ``bytearray``."""
        return self.native.decode if self.native else self.compiled_read

    @cached_property
    def write(self) -> Write:
        """Writes a message. It may raise any error for unusual values, which ``encode_unusual`` then writes."""
        return self.native.encode if self.native else self.compiled_write

    @cached_property
    def to_json(self) -> Callable[[Message], dict[str, Any]]:
        """Converts a message to its JSON form. May raise any error for unusual values, which ``JsonForm`` handles."""
        return self.native.to_json if self.native else self._compile_json(to_json=True)

    @cached_property
    def from_json(self) -> Callable[[object], Message]:
        """The reverse of ``to_json``."""
        return self.native.from_json if self.native else self._compile_json(to_json=False)

    def _compile_json(self, *, to_json: bool) -> Callable[[Any], Any]:
        from kafkaproto.compiler.json_functions import json_converter

        return json_converter(self.layout, self.classes, to_json=to_json)

    def decode(self, data: bytes, offset: int = 0) -> tuple[Message, int]:
        """The message that begins at ``offset``, and the offset after it. Raises ``DecodeError``."""
        try:
            return self.read(data, offset)
        except REFUSALS:
            raise self.refusal(data, offset) from None

    def refusal(self, data: bytes, offset: int) -> DecodeError:
        """The error for bytes that ``read`` rejected."""
        return DecodeError(partial(self._explain, data, offset), message=self.layout.message)

    def _explain(self, data: bytes, offset: int) -> tuple[str, Location]:
        try:
            self.reference.decode(data, offset)
        except DecodeError as error:
            return error.reason, (error.path, error.offset)
        return "rejected only by the fast decoder, which is a bug in kafkaproto", ("", offset)

    def encode(self, message: Message) -> bytes:
        """The message's bytes. Raises ``EncodeError`` or ``UnsupportedVersionError`` if this version can't have it."""
        try:
            return self.write(message)
        except Exception:
            return self.encode_unusual(message)

    def encode_unusual(self, message: Message) -> bytes:
        """Encode a message that ``write`` rejected, or raise a descriptive error."""
        if self.native:
            try:
                return self.compiled_write(message)
            except Exception:  # compiled Python may raise any error
                pass
        return self.reference.encode(message)


def frame_reader(header: Codec, body: Codec, holder: type[H]) -> Callable[[bytes], H]:
    """A function that reads frames with this header and body into a ``holder``. It may raise one of ``REFUSALS``."""
    layouts = header.layout, body.layout, (header.classes, body.classes)
    if backend == "native":
        from kafkaproto.native import program

        return program.frame_reader(*layouts, holder).decode_frame
    from kafkaproto.compiler import functions

    return functions.frame_reader(*layouts, holder) or _refuse


def any_request_reader(
    readers: dict[bytes, Callable[[bytes], H]], otherwise: Callable[[bytes], H]
) -> Callable[[bytes], H]:
    """A function that reads the frame of any request.

    ``readers`` has what ``frame_reader`` returned, by the API key and version as they are in a frame. More may come
    later. A frame that none of them takes goes to ``otherwise``.
    """
    if backend == "native":
        from kafkaproto.native import _native

        return _native.Requests(readers, otherwise).decode

    def decode(frame: bytes) -> H:
        if type(frame) is bytes:
            try:
                return readers[frame[4:8]](frame)
            except (KeyError, *REFUSALS):
                pass
        return otherwise(frame)

    return decode


def frame_writer(header: Codec, body: Codec, values: Mapping[str, str]) -> Callable[..., bytes]:
    """A function that writes whole frames. If it can't write one, it may raise any error.

    ``values`` has an expression for each attribute of the header. If the expression is a name, this is one more
    argument of the function, after the message.
    """
    root = header.layout.root
    if [field.attribute for field in root.fields] != list(values) or (root.tags and root.tags.fields):
        return _refuse  # a header with other fields, which the caller encodes separately
    layouts = header.layout, body.layout, (header.classes, body.classes)
    if backend == "native":
        from kafkaproto.native import program

        return program.frame_writer(*layouts, values).encode_frame
    from kafkaproto.compiler import functions

    return functions.frame_writer(*layouts, values) or _refuse


def _refuse(*_: object) -> NoReturn:
    raise Refused

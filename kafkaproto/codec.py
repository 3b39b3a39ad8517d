"""The codec for one version of a message, which uses the fastest implementation that accepts the input.

There are three implementations, each built from the *layout* of the version, which describes its bytes:

* The C codec, if available. It rejects unusual values and invalid bytes.
* Compiled Python. It takes several times as long, and also accepts some unusual values.
* The reference codec, which is slow, but locates and describes errors.

A value is *unusual* if an implementation has no fast path for it, as compiled Python has none for unknown tags.
Such a value may still be valid.

A value that one implementation rejects is passed to the next. Invalid bytes raise ``DecodeError`` at once, and the
reference codec finds the reason on demand. Each implementation is imported and built at its first use.

The readers take any buffer and read it in place. Each decoded value is a copy, so the caller may reuse the buffer.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from kafkaproto.backends.native import backend
from kafkaproto.common.buffers import view_bytes
from kafkaproto.errors import DecodeError, Location, Refused
from kafkaproto.layout.nodes import HeaderValues, Layout
from kafkaproto.messages.base import Message, Struct

if TYPE_CHECKING:
    from typing_extensions import Buffer

    from kafkaproto.backends.native import _native
    from kafkaproto.backends.reference.codec import ReferenceCodec

H = TypeVar("H")

Read = Callable[["Buffer", int], tuple[Message, int]]
"""Takes a buffer and an offset. Returns the message there and the offset after it, or raises one of ``REFUSALS``."""

Write = Callable[[Message], bytes]

REFUSALS = (Refused, struct.error, IndexError)
"""The errors that the fast readers raise for bytes that they reject."""

API_KEY_AND_VERSION = slice(4, 8)
"""The position of the API key and version in a request frame."""

_unpack_api_key_and_version = struct.Struct("4x4s").unpack_from

_MAX_KEPT_BYTES = 2**20
"""The most bytes that an error copies from a buffer. That copy takes about as long as a small message's diagnosis."""


class Codec:
    """Decodes and encodes one version of one message.

    ``layout`` describes the wire format of that version, and ``message`` is the class of the decoded messages.
    """

    def __init__(self, layout: Layout, message: type[Message]) -> None:
        self.layout = layout
        self.message = message

    @property
    def classes(self) -> Mapping[str, type[Struct]]:
        """The class of each struct, by name."""
        return {**self.message.STRUCTS, self.layout.root.name: self.message}

    @cached_property
    def native(self) -> _native.Program | None:
        """The C codec, if available."""
        if backend == "pure":
            return None
        from kafkaproto.backends.native.program import program

        return program(self.layout, self.classes)

    @cached_property
    def compiled_read(self) -> Read:
        """The reader in compiled Python, or the reference reader if the layout can't be compiled."""
        from kafkaproto.backends.compiler.functions import reader

        return reader(self.layout, self.classes) or self.reference.decode

    @cached_property
    def compiled_write(self) -> Write:
        """The writer in compiled Python, or the reference writer if the layout can't be compiled.

        It may raise any error for unknown tags, and for unexpected types.
        """
        from kafkaproto.backends.compiler.functions import writer

        return writer(self.layout, self.classes) or self.reference.encode

    @cached_property
    def reference(self) -> ReferenceCodec:
        """The reference codec, which imports the construct library."""
        from kafkaproto.backends.reference.codec import ReferenceCodec

        return ReferenceCodec(self.layout, self.message)

    @cached_property
    def read(self) -> Read:
        """The fastest reader."""
        return self.native.decode if self.native else self.compiled_read

    @cached_property
    def write(self) -> Write:
        """The fastest writer. It may raise any error for unusual values, which ``encode_unusual`` then writes."""
        return self.native.encode if self.native else self.compiled_write

    @cached_property
    def to_json(self) -> Callable[[Message], dict[str, Any]]:
        """The fastest converter to JSON form. It may raise any error for unusual values, which ``JsonForm`` handles."""
        return self.native.to_json if self.native else self._compile_json(to_json=True)

    @cached_property
    def from_json(self) -> Callable[[object], Message]:
        """The fastest converter from JSON form. Like ``to_json``, it may raise any error for unusual values."""
        return self.native.from_json if self.native else self._compile_json(to_json=False)

    def _compile_json(self, *, to_json: bool) -> Callable[[Any], Any]:
        from kafkaproto.backends.compiler.json_functions import json_converter

        return json_converter(self.layout, self.classes, to_json=to_json)

    def decode(self, data: bytes, offset: int = 0) -> tuple[Message, int]:
        """Return the message that begins at ``offset``, and the offset after it. Raises ``DecodeError``."""
        try:
            return self.read(data, offset)
        except REFUSALS:
            raise self.refusal(data, offset) from None

    def refusal(self, data: Buffer, offset: int) -> DecodeError:
        """Return the error for bytes that ``read`` rejected. Its reason is computed on demand.

        The caller may reuse a buffer other than ``bytes``, so the error keeps a copy from ``offset`` on. If that part
        is large, the reason is computed at once instead, which reads only the message.
        """
        name = self.layout.message
        if type(data) is bytes:
            return DecodeError(partial(self._diagnose, data, offset), message=name)
        with view_bytes(data) as view:
            start = min(offset, len(view))
            if len(view) - start > _MAX_KEPT_BYTES:
                return DecodeError(*self._diagnose(view, offset), message=name)
            rest = view[start:].tobytes()
        return DecodeError(partial(self._diagnose, rest, offset - start, skipped=start), message=name)

    def _diagnose(self, data: Buffer, offset: int, *, skipped: int = 0) -> tuple[str, Location]:
        """Find the reason and the location of an error. ``skipped`` bytes of the caller's buffer precede ``data``."""
        try:
            self.reference.decode(data, offset)
        except DecodeError as error:
            return error.reason, (error.path, skipped + error.offset)
        return "rejected only by the fast decoder, which is a bug in kafkaproto", ("", skipped + offset)

    def encode(self, message: Message) -> bytes:
        """Encode the message. Raises ``EncodeError`` or ``UnsupportedVersionError`` if it doesn't fit this version."""
        try:
            return self.write(message)
        except Exception:  # an unusual value may cause any error
            return self.encode_unusual(message)

    def encode_unusual(self, message: Message) -> bytes:
        """Encode a message that ``write`` rejected, or raise a descriptive error."""
        # Without the C codec, ``write`` is the compiled writer, which has already failed.
        if self.native:
            try:
                return self.compiled_write(message)
            except Exception:  # compiled Python may raise any error, and the reference codec has the descriptive one
                pass
        return self.reference.encode(message)


def frame_reader(header: Codec, body: Codec, holder: type[H]) -> Callable[[Buffer], H]:
    """Return a function that reads a frame with this header and body into an instance of ``holder``.

    The function may raise one of ``REFUSALS``, and always does so if the layouts can't be compiled.
    """
    classes = (header.classes, body.classes)
    if backend == "native":
        from kafkaproto.backends.native import program

        return program.frame_reader(header.layout, body.layout, classes, holder).decode_frame
    from kafkaproto.backends.compiler import functions

    return functions.frame_reader(header.layout, body.layout, classes, holder) or _reject


def any_request_reader(
    readers: dict[bytes, Callable[[Buffer], H]], otherwise: Callable[[Buffer], H]
) -> Callable[[Buffer], H]:
    """Return a function that reads the frame of any request.

    ``readers`` maps the four bytes of a frame's API key and version to a function from ``frame_reader``. The caller
    may add readers later. A frame that has no reader, or that its reader rejects, is passed to ``otherwise``.
    """
    if backend == "native":
        from kafkaproto.backends.native import _native

        return _native.Requests(readers, otherwise).decode

    def decode(frame: Buffer) -> H:
        try:
            if type(frame) is bytes:
                return readers[frame[API_KEY_AND_VERSION]](frame)
            return readers[_unpack_api_key_and_version(frame)[0]](frame)
        except (KeyError, BufferError, *REFUSALS):  # a buffer with gaps raises BufferError
            pass
        # An error's traceback keeps this variable, which must not pin the caller's buffer.
        frame = bytes(frame)
        return otherwise(frame)

    return decode


def frame_writer(header: Codec, body: Codec, values: HeaderValues) -> Callable[..., bytes]:
    """Return a function that writes a whole frame. The function may raise any error if it can't write the frame."""
    classes = (header.classes, body.classes)
    if backend == "native":
        from kafkaproto.backends.native import program

        return program.frame_writer(header.layout, body.layout, classes, values).encode_frame
    from kafkaproto.backends.compiler import functions

    return functions.frame_writer(header.layout, body.layout, classes, values) or _reject


def _reject(*_: object) -> NoReturn:
    """Stand in for a frame reader or writer that can't be built, so that its caller takes the slower path."""
    raise Refused

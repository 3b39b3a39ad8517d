"""The reference codec for one version of a message.

It is slow, but reports where and why input is invalid. It is built with the library ``construct`` from the version's
*layout*, which describes its bytes.
"""

from __future__ import annotations

import io
from collections.abc import Mapping
from typing import TYPE_CHECKING

from kafkaproto.backends.reference.objects import Writer, to_object
from kafkaproto.backends.reference.primitives import Fault, Input, ViewInput, attribute_path
from kafkaproto.backends.reference.tree import construct_of
from kafkaproto.common.buffers import view_bytes
from kafkaproto.errors import DecodeError, EncodeError
from kafkaproto.layout.nodes import Layout
from kafkaproto.messages.base import Message, Struct

if TYPE_CHECKING:
    from typing_extensions import Buffer


class ReferenceCodec:
    """Decodes and encodes one version of one message through its construct tree."""

    def __init__(self, layout: Layout, message: type[Message]) -> None:
        self.layout = layout
        self.tree = construct_of(layout.root)
        self._classes: Mapping[str, type[Struct]] = {**message.STRUCTS, message.__name__: message}
        self._writer = Writer(layout, self._classes)

    def decode(self, data: Buffer, offset: int = 0) -> tuple[Message, int]:
        """Return the message that begins at ``offset``, and the offset after it. Raises ``DecodeError``."""
        if type(data) is bytes:
            return self._parse(Input(data, offset))
        with view_bytes(data) as view:
            return self._parse(ViewInput(view, offset))

    def _parse(self, stream: Input) -> tuple[Message, int]:
        try:
            container = self.tree.parse_stream(stream)
        except Fault as error:
            location = attribute_path(error.fault_path), error.offset
            raise DecodeError(error.reason, location, message=self.layout.message) from None
        message = to_object(self.layout.root, container, self._classes)
        assert isinstance(message, Message)
        return message, stream.tell()

    def encode(self, message: Message) -> bytes:
        """Return the message's bytes. Raises ``EncodeError`` or ``UnsupportedVersionError``."""
        container = self._writer.to_container(self.layout.root, message)
        stream = io.BytesIO()
        try:
            self.tree.build_stream(container, stream)
        except Fault as error:
            path = attribute_path(error.fault_path)
            raise EncodeError(error.reason, path, message=self.layout.message) from None
        return stream.getvalue()

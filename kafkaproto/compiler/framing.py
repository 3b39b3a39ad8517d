"""Generates functions that read or write a whole frame, with its header and body.

They are ``decode_frame(data)`` and ``encode_frame(message, …)``. They reject invalid input and headers with tagged
fields; the caller then handles header and body separately.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.compiler.decoder import Classes, Reader
from kafkaproto.compiler.encoder import FRAME_LENGTH, Writer
from kafkaproto.compiler.source import Source
from kafkaproto.layout import nodes


class Framed(NamedTuple):
    """The layouts of a frame's header and body, and the classes of both."""

    header: nodes.Layout
    body: nodes.Layout
    classes: Classes


def write_frame_reader(source: Source, framed: Framed, holder: type) -> None:
    """Write ``decode_frame(data)``, which returns a ``holder``: a ``Request`` or a ``Response``."""
    with source.function("decode_frame(data)"):
        reader = Reader(source, framed.classes)
        with reader.measured():
            source.line("o = 0")
            length = source.fresh("frame_length")
            header = source.fresh("header")
            body = source.fresh("message")

            reader.run.append(("i", length))
            reader.then(lambda: reader.refuse_if(f"{length} != len(data) - 4"))
            reader.struct(framed.header.root, header, late_tags=True)
            reader.struct(framed.body.root, body)
            reader.flush()

            frame = source.fresh("frame")
            source.line(f"{frame} = new({source.use(holder)})")
            source.line(f"{frame}.header = {header}")
            source.line(f"{frame}.header_version = {framed.header.version}")
            source.line(f"{frame}.body = {body}")
            source.line(f"{frame}.trailing = {reader.left}")
            source.line(f"return {frame}")


def write_frame_writer(source: Source, framed: Framed, values: Mapping[str, str]) -> None:
    """Write ``encode_frame(message, …)``, which returns the bytes.

    ``values`` has an expression for each attribute of the header. If the expression is a name, this is one more
    parameter of the function.
    """
    parameters = [value for value in values.values() if value.isidentifier()]
    with source.function(f"encode_frame({', '.join(['message', *parameters])})"):
        # Reserve the names of the parameters, so that no local variable gets one.
        for name in parameters:
            source.fresh(name)
        message = source.fresh("message")
        writer = Writer(source, framed.classes)
        with writer.joined():
            writer.fixed("i", FRAME_LENGTH)
            writer.fields(framed.header.root, lambda field: values[field.attribute])
            writer.struct(framed.body.root, message)
        if writer.framed:
            source.line(f"return {writer.result}")
        else:
            frame = source.fresh("frame")
            source.line(f"{frame} = {writer.result}")
            source.line(f"return {source.packer('i')}(len({frame})) + {frame}")

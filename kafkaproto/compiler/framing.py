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
    with source.open_function("decode_frame(data)"):
        reader = Reader(source, framed.classes)
        with reader.collect_prologue():
            source.add_line("o = 0")
            length = source.allocate_local("frame_length")
            header = source.allocate_local("header")
            body = source.allocate_local("message")

            reader.add_to_run("i", length)
            reader.call_after_run(lambda: reader.reject_if(f"{length} != len(data) - 4"))
            reader.read_struct(framed.header.root, header, reject_tags=True)
            reader.read_struct(framed.body.root, body)
            reader.flush()

            frame = source.allocate_local("frame")
            source.add_line(f"{frame} = new({source.bind_global(holder)})")
            source.add_line(f"{frame}.header = {header}")
            source.add_line(f"{frame}.header_version = {framed.header.version}")
            source.add_line(f"{frame}.body = {body}")
            source.add_line(f"{frame}.trailing = {reader.remaining_bytes}")
            source.add_line(f"return {frame}")


def write_frame_writer(source: Source, framed: Framed, values: Mapping[str, str]) -> None:
    """Write ``encode_frame(message, …)``, which returns the bytes.

    ``values`` has an expression for each attribute of the header. If the expression is a name, this is one more
    parameter of the function.
    """
    parameters = [value for value in values.values() if value.isidentifier()]
    with source.open_function(f"encode_frame({', '.join(['message', *parameters])})"):
        # Reserve the names of the parameters, so that no local variable gets one.
        for name in parameters:
            source.allocate_local(name)
        message = source.allocate_local("message")
        writer = Writer(source, framed.classes)
        with writer.collect_bytes():
            writer.add_fixed("i", FRAME_LENGTH)
            writer.write_fields(framed.header.root, lambda field: values[field.attribute])
            writer.write_struct(framed.body.root, message)
        if writer.has_frame_length:
            source.add_line(f"return {writer.bytes_expression}")
        else:
            frame = source.allocate_local("frame")
            source.add_line(f"{frame} = {writer.bytes_expression}")
            source.add_line(f"return {source.define_pack('i')}(len({frame})) + {frame}")

"""Generates functions that read or write a whole frame: its int32 length, its header and its body.

For HeartbeatResponse v0 they are as follows, without the lines for defaults and unknown tagged fields::

    def decode_frame(data):
        if type(data) is not bytes: data = view_bytes(data)
        o = 0
        header = new(ResponseHeader)
        message = new(HeartbeatResponse)
        frame_length, header.correlation_id, message.error_code = READ_iih(data, o)
        if frame_length != len(data) - 4:
            raise Refused
        frame = new(Response)
        frame.header = header
        frame.header_version = 0
        frame.body = message
        frame.trailing = len(data) - o - 10
        return frame

    def encode_frame(message, correlation_id, further):
        if further:
            raise Refused
        if type(message) is not HeartbeatResponse:
            raise Refused
        return PACK_iih(6, correlation_id, message.error_code)

``o`` is the offset in ``data``. ``new`` is ``object.__new__``, which skips ``__init__``. ``READ_iih`` and ``PACK_iih``
unpack and pack the ``struct`` format ``>iih``, in which ``i`` is an int32 and ``h`` an int16.

The functions raise an exception for invalid input, and the decoder also for tagged fields in a header that defines
none. The caller then handles header and body separately.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from functools import partial
from typing import NamedTuple

from kafkaproto.backends.compiler.decoder import Classes, Reader
from kafkaproto.backends.compiler.encoder import FRAME_LENGTH, Writer
from kafkaproto.backends.compiler.source import Source
from kafkaproto.layout import nodes


class Framed(NamedTuple):
    """The layouts of a frame's header and body, and the classes of both.

    A layout describes the bytes of one version of a message. Its ``root`` is the outermost struct.
    """

    header: nodes.Layout
    body: nodes.Layout
    classes: Classes


def write_frame_reader(source: Source, framed: Framed, holder: type) -> None:
    """Write ``decode_frame(data)``, which returns a ``holder``: a ``Request`` or a ``Response``."""
    with source.open_function("decode_frame(data)"):
        reader = Reader(source, framed.classes)
        # The prologue has the setup lines that the block turned out to need, such as ``size = len(data)``.
        with reader.collect_prologue():
            reader.accept_any_buffer()
            source.add_line("o = 0")
            length = source.allocate_local("frame_length")
            header = source.allocate_local("header")
            body = source.allocate_local("message")

            # The run queues consecutive fixed-size fields, so that one call unpacks them. The int32 length is first.
            reader.add_to_run("i", length)
            # The length does not count its own 4 bytes.
            reader.call_after_run(lambda: reader.reject_if(f"{length} != len(data) - 4"))
            # A header that defines no tagged fields is assumed to have none, which is checked afterwards, so that the
            # run can continue into the body.
            tags = framed.header.root.tags
            reader.read_struct(framed.header.root, header, reject_tags=tags is None or not tags.fields)
            reader.read_struct(framed.body.root, body)
            # Unpack the fields that are still queued.
            reader.flush()

            frame = source.allocate_local("frame")
            source.add_line(f"{frame} = new({source.bind_global(holder)})")
            source.add_line(f"{frame}.header = {header}")
            source.add_line(f"{frame}.header_version = {framed.header.version}")
            source.add_line(f"{frame}.body = {body}")
            source.add_line(f"{frame}.trailing = {reader.remaining_bytes}")
            source.add_line(f"return {frame}")


def write_frame_writer(source: Source, framed: Framed, values: nodes.HeaderValues) -> None:
    """Write ``encode_frame(message, …, further)``, which returns the bytes."""
    parameters = ["message", *values.arguments, "further"]
    with source.open_function(f"encode_frame({', '.join(parameters)})"):
        # Reserve the names of the parameters, so that no local variable gets one.
        for name in parameters:
            source.allocate_local(name)
        header = framed.header.root
        defaults = framed.classes[header.name]()
        given = {name: str(number) for name, number in values.constants.items()}
        given |= {name: name for name in values.arguments}
        default_by_name = {
            name: source.define_global(f"HEADER_{name}", partial(getattr, defaults, name))
            for name in defaults.FIELDS
            if name not in given
        }

        with source.open_block("if further:"):
            if default_by_name:
                names = source.define_global("FURTHER_FIELDS", lambda: frozenset(default_by_name))
                with source.open_block(f"if {names}.issuperset(further):"):
                    further = {name: f"further.get({name!r}, {default})" for name, default in default_by_name.items()}
                    _write_frame(source, framed, header, given | further)
            source.add_line("raise Refused")
        # Most calls set no further field, and then none has to be compared with its default.
        _write_frame(source, framed, _keep_optional_fields(header, given), given | default_by_name)


def _keep_optional_fields(header: nodes.Struct, attributes: Container[str]) -> nodes.Struct:
    """Return the header with only these of its absent and tagged fields."""
    header = header._replace(absent=tuple(field for field in header.absent if field.attribute in attributes))
    if header.tags is None:
        return header
    tagged_fields = tuple(tagged for tagged in header.tags.fields if tagged.field.attribute in attributes)
    return header._replace(tags=header.tags._replace(fields=tagged_fields))


def _write_frame(source: Source, framed: Framed, header: nodes.Struct, expressions: Mapping[str, str]) -> None:
    """Write the lines that return the frame. ``expressions`` has one for each attribute of the header."""
    writer = Writer(source, framed.classes)
    for condition in writer.iter_absent_conditions(header, expressions.__getitem__):
        writer.reject_if(condition)
    # On exit, ``writer.bytes_expression`` is the expression for all bytes that the block wrote.
    with writer.collect_bytes():
        # A placeholder for the int32 length, which the writer either fills in or drops.
        writer.add_fixed("i", FRAME_LENGTH)
        writer.write_fields(header, lambda field: expressions[field.attribute])
        writer.write_struct(framed.body.root, "message")
    if writer.has_frame_length:
        # The writer filled in the length: one call packs the frame, and its size is known before that call.
        source.add_line(f"return {writer.bytes_expression}")
    else:
        frame = source.allocate_local("frame")
        # The writer dropped the placeholder, so measure the encoded bytes and prepend their length.
        source.add_line(f"{frame} = {writer.bytes_expression}")
        source.add_line(f"return {source.define_pack('i')}(len({frame})) + {frame}")

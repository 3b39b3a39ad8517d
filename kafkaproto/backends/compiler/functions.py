"""Compiles the functions that read and write one version of a message.

A *layout* describes the bytes of that version. ``classes`` has the class of the message and of each nested struct by
name. For a frame it is a pair: the header's classes, then the body's.

The functions that compile return ``None`` for a layout that cannot be compiled, such as a very deeply nested one. The
caller then falls back to the slower reference codec, or for a frame to handling header and body separately.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kafkaproto.backends.compiler.decoder import Classes, write_reader
from kafkaproto.backends.compiler.encoder import write_writer
from kafkaproto.backends.compiler.framing import Framed, write_frame_reader, write_frame_writer
from kafkaproto.backends.compiler.source import Source, TooDeep
from kafkaproto.layout.nodes import HeaderValues, Layout

Function = Callable[..., Any]


def reader(layout: Layout, classes: Classes) -> Function | None:
    """Compile ``decode(data, offset)``, which returns the message there and the offset after it."""
    return _compile("decode", _format_title(layout), lambda source: write_reader(source, layout, classes))


def writer(layout: Layout, classes: Classes) -> Function | None:
    """Compile ``encode(message)``, which returns the bytes."""
    return _compile("encode", _format_title(layout), lambda source: write_writer(source, layout, classes))


def frame_reader(header: Layout, body: Layout, classes: tuple[Classes, Classes], holder: type) -> Function | None:
    """Compile ``decode_frame(frame)``, which returns a ``holder`` with the header and the body."""
    return _compile(
        "decode_frame",
        f"frame of {_format_title(body)}",
        lambda source: write_frame_reader(source, _combine_layouts(header, body, classes), holder),
    )


def frame_writer(
    header: Layout, body: Layout, classes: tuple[Classes, Classes], values: HeaderValues
) -> Function | None:
    """Compile ``encode_frame(message, …)``, which returns the frame."""
    return _compile(
        "encode_frame",
        f"frame of {_format_title(body)}",
        lambda source: write_frame_writer(source, _combine_layouts(header, body, classes), values),
    )


def source_of(layout: Layout, classes: Classes) -> str:
    """Return the source of ``decode`` and ``encode``. Raises `TooDeep` if it cannot be generated."""
    parts = [f"# {_format_title(layout)}"]
    for write in (write_reader, write_writer):
        source = Source()
        write(source, layout, classes)
        parts.append(source.render())
    return "\n\n".join(parts)


def _compile(name: str, title: str, write: Callable[[Source], None]) -> Function | None:
    source = Source()
    try:
        write(source)
        return source.compile(title)[name]
    # Python raises SyntaxError for source that exceeds its own limit of nested blocks.
    except (TooDeep, SyntaxError):
        return None


def _format_title(layout: Layout) -> str:
    """Return the message's name and version, as tracebacks show them."""
    return f"{layout.message} v{layout.version}"


def _combine_layouts(header: Layout, body: Layout, classes: tuple[Classes, Classes]) -> Framed:
    header_classes, body_classes = classes
    # One function cannot refer to two structs with the same name.
    if header_classes.keys() & body_classes.keys():
        raise TooDeep
    return Framed(header, body, {**header_classes, **body_classes})

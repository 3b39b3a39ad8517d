"""Compiles the functions that read and write one version of a message.

Each function here returns ``None`` if no function can be compiled for a layout. Then the reference codec is used. That
happens with layouts that are nested very deeply.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kafkaproto.compiler.decoder import Classes, write_reader
from kafkaproto.compiler.encoder import write_writer
from kafkaproto.compiler.framing import Framed, write_frame_reader, write_frame_writer
from kafkaproto.compiler.source import Source, TooDeep
from kafkaproto.layout.nodes import Layout

Function = Callable[..., Any]


def reader(layout: Layout, classes: Classes) -> Function | None:
    """``decode(data, offset)``, which returns the message there and the offset after it."""
    return _compiled("decode", _title(layout), lambda source: write_reader(source, layout, classes))


def writer(layout: Layout, classes: Classes) -> Function | None:
    """``encode(message)``, which returns the bytes."""
    return _compiled("encode", _title(layout), lambda source: write_writer(source, layout, classes))


def frame_reader(header: Layout, body: Layout, classes: tuple[Classes, Classes], holder: type) -> Function | None:
    """``decode_frame(frame)``, which returns a ``holder`` with the header and the body."""
    return _compiled(
        "decode_frame",
        f"frame of {_title(body)}",
        lambda source: write_frame_reader(source, _framed(header, body, classes), holder),
    )


def frame_writer(
    header: Layout, body: Layout, classes: tuple[Classes, Classes], values: Mapping[str, str]
) -> Function | None:
    """``encode_frame(message, …)``, which returns the whole frame. ``write_frame_writer`` explains ``values``."""
    return _compiled(
        "encode_frame",
        f"frame of {_title(body)}",
        lambda source: write_frame_writer(source, _framed(header, body, classes), values),
    )


def source_of(layout: Layout, classes: Classes) -> str:
    """The source of ``decode`` and ``encode``."""
    parts = [f"# {_title(layout)}"]
    for write in (write_reader, write_writer):
        source = Source()
        write(source, layout, classes)
        parts.append(source.text())
    return "\n\n".join(parts)


def _compiled(name: str, title: str, write: Callable[[Source], None]) -> Function | None:
    source = Source()
    try:
        write(source)
        return source.compiled(title)[name]
    except (TooDeep, SyntaxError):
        return None


def _title(layout: Layout) -> str:
    """The name and version, as tracebacks show them."""
    return f"{layout.message} v{layout.version}"


def _framed(header: Layout, body: Layout, classes: tuple[Classes, Classes]) -> Framed:
    if set(classes[0]) & set(classes[1]):
        raise TooDeep  # one function can't have two structs with the same name
    return Framed(header, body, {**classes[0], **classes[1]})

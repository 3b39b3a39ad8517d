"""Gives access to the bytes of any buffer, such as a ``bytearray``, an ``mmap``, an ``array`` or a ``memoryview``."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from typing_extensions import Buffer


def view_bytes(data: Buffer) -> memoryview:
    """Return a new flat view of the same bytes as ``bytes(data)``. Only a buffer with gaps is copied.

    The buffer cannot be resized or closed while the view exists, so no result or error may refer to the view.
    """
    view = memoryview(data)
    try:
        return view.cast("B")
    except TypeError:
        return memoryview(view.tobytes())

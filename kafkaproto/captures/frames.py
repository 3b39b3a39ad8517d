"""Cuts a stream into frames, and finds its way back where bytes are missing."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.protocol.frames import LENGTH_BYTES


class Frame(NamedTuple):
    """A frame with its length in front. ``data`` ends at the first byte that wasn't captured, ``size`` is the whole."""

    packet: int
    time: float
    data: bytes
    size: int

    @property
    def missing(self) -> int:
        """How many bytes aren't there."""
        return self.size - len(self.data)


class FrameCutter:
    """Cuts pieces into frames as they come.

    ``is_frame`` says whether a frame can begin with these bytes. It is asked only where the last one didn't end, since
    bytes are missing or were no frame: the next frame is then looked for at the begin of each piece.
    """

    def __init__(self, is_frame: Callable[[bytes], bool], *, in_step: bool) -> None:
        self._is_frame = is_frame
        self._in_step = in_step
        self._held = bytearray()
        self._seen = 0
        self._size = 0
        self.skipped = 0
        """How many bytes belong to no frame."""

    def add(self, piece: Piece) -> Iterator[Frame]:
        """The frames that end in this piece."""
        data, at = piece.data, 0
        if not self._in_step:
            self._in_step = self._is_frame(data)
        while self._in_step and at < len(data):
            taken = min((self._size or LENGTH_BYTES) - self._seen, len(data) - at)
            if self._seen == len(self._held):
                self._held += data[at : at + taken]
            self._seen += taken
            at += taken
            if self._seen == LENGTH_BYTES and not self._size:
                self._size = LENGTH_BYTES + int.from_bytes(self._held, "big", signed=True)
            if 0 < self._size < LENGTH_BYTES or self._size < 0:
                self.lose_step()
            elif self._seen == self._size:
                yield self._end(piece)
        self.skipped += len(data) - at
        yield from self._skip(piece)

    def _skip(self, piece: Piece) -> Iterator[Frame]:
        """Go on behind the missing bytes, if these are all of one frame."""
        missing = piece.missing
        if not missing or not self._in_step:
            return
        if self._size and self._seen + missing <= self._size:
            self._seen += missing
            if self._seen == self._size:
                yield self._end(piece)
            return
        if self._size:
            yield self._end(piece)
        self.lose_step()

    def _end(self, piece: Piece) -> Frame:
        frame = Frame(piece.packet, piece.time, bytes(self._held), self._size)
        self._held.clear()
        self._seen = self._size = 0
        return frame

    def lose_step(self) -> None:
        """Look for the next frame, since what was cut last was none."""
        self.skipped += len(self._held)
        self._held.clear()
        self._seen = self._size = 0
        self._in_step = False

    def rest(self) -> Frame | None:
        """The frame that was not at its end with the last piece."""
        return Frame(0, 0.0, bytes(self._held), self._size) if self._size else None

"""Splits a stream into frames, and resynchronizes after missing bytes."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.protocol.frames import LENGTH_BYTES


class Frame(NamedTuple):
    """A frame, including its length prefix. ``data`` ends at the first missing byte; ``size`` is the full size."""

    packet: int
    time: float
    data: bytes
    size: int

    @property
    def missing(self) -> int:
        """The number of bytes that ``data`` lacks."""
        return self.size - len(self.data)


class FrameCutter:
    """Splits pieces into frames as they arrive.

    When it has lost the frame boundaries, it skips pieces until ``is_frame`` accepts the start of a frame.
    """

    def __init__(self, is_frame: Callable[[bytes], bool], *, in_step: bool) -> None:
        self._is_frame = is_frame
        self._in_step = in_step
        self.is_exact = in_step
        """Whether every length prefix since the start was read, so that the boundaries are those of the receiver."""
        self._chunks: list[bytes] = []
        self._seen = self._size = 0
        self._latest = 0, 0.0
        self.buffered = 0
        """The number of bytes held for an incomplete frame."""
        self.skipped = 0
        """The number of bytes that belong to no frame."""

    def add(self, piece: Piece) -> Iterator[Frame]:
        """The frames that end in this piece."""
        packet, time, data, missing = piece
        at, end = 0, len(data)
        self._latest = packet, time
        if not self._in_step:
            self._in_step = self._is_frame(data)
        while self._in_step and at < end:
            if not self._seen:
                size = LENGTH_BYTES + int.from_bytes(data[at : at + LENGTH_BYTES])
                if at + size <= end:
                    at += size
                    yield new_tuple(Frame, (packet, time, data[at - size : at], size))
                    continue
            chunk = data[at : at + (self._size or LENGTH_BYTES) - self._seen]
            if self._seen == self.buffered:
                self._chunks.append(chunk)
                self.buffered += len(chunk)
            self._seen += len(chunk)
            at += len(chunk)
            if self._seen == LENGTH_BYTES and not self._size:
                self._size = LENGTH_BYTES + int.from_bytes(b"".join(self._chunks), signed=True)
                if self._size < LENGTH_BYTES:
                    self.lose_step()
                    break
            if self._seen == self._size:
                yield self._finish()
        self.skipped += end - at
        if missing and self._in_step:
            self._seen += missing
            overshoots = self._seen > self._size
            if 0 < self._size <= self._seen:
                yield self._finish()
            if overshoots:
                self.lose_step()

    def _finish(self) -> Frame:
        frame = Frame(*self._latest, b"".join(self._chunks), self._size)
        self._reset()
        return frame

    def _reset(self) -> None:
        self._chunks.clear()
        self._seen = self._size = self.buffered = 0

    def reject(self, frame: Frame) -> None:
        """Count the last frame as skipped. If its start was a guess, so is its end, which requires resynchronizing."""
        self.skipped += len(frame.data)
        if not self.is_exact:
            self.lose_step()

    def lose_step(self) -> None:
        """Skip the incomplete frame, and resynchronize."""
        self.skipped += self.buffered
        self._reset()
        self._in_step = self.is_exact = False

    def truncate(self) -> None:
        """Keep only the start of the incomplete frame, to free memory."""
        del self._chunks[LENGTH_BYTES + 1 :]
        self.buffered = sum(map(len, self._chunks))

    def rest(self) -> Frame | None:
        """Take the frame that the last piece left incomplete. Part of a length prefix counts as skipped."""
        if self._size:
            return self._finish()
        self.lose_step()
        return None

"""Splits a stream into frames, and resynchronizes after missing bytes."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.captures.tcp_stream import Piece
from kafkaproto.protocol.frames import LENGTH_BYTES


class Frame(NamedTuple):
    """A frame, including its length prefix."""

    packet: int
    """The number of the packet in which the frame ends."""
    time: float
    data: bytes
    """The frame's bytes, up to the first one that is missing."""
    size: int
    """The full size of the frame."""

    @property
    def missing(self) -> int:
        """The number of bytes that ``data`` lacks."""
        return self.size - len(self.data)


def take_first_frame(data: bytes) -> bytes:
    """Return the bytes up to the end that the first length prefix states, or all of them if they end earlier."""
    return data[: LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES])]


class FrameCutter:
    """Splits the pieces of a stream into frames as they arrive.

    The cutter is *in step* while it knows where the next frame starts. When it has lost step, it skips pieces until
    ``is_frame`` accepts one as the start of a frame.
    """

    def __init__(self, is_frame: Callable[[bytes], bool], *, in_step: bool) -> None:
        self._is_frame = is_frame
        self._in_step = in_step
        self.is_exact = in_step
        """Whether every length prefix since the start was read, so that the boundaries are those of the receiver."""
        self._chunks: list[bytes] = []
        """The buffered bytes of the incomplete frame."""
        self._frame_size = 0
        """The size of the incomplete frame, or 0 until its length prefix is complete."""
        self._frame_position = 0
        """The position in the incomplete frame. It includes bytes that are missing or were not buffered."""
        self._last_packet = 0
        self._last_time = 0.0
        self.buffered = 0
        """The number of bytes held for an incomplete frame."""
        self.skipped = 0
        """The number of bytes that belong to no frame."""

    def add(self, piece: Piece) -> Iterator[Frame]:
        """Add the next piece, and yield the frames that end in it."""
        packet, time, data, missing = piece
        self._last_packet = packet
        self._last_time = time
        if not self._in_step:
            self._in_step = self._is_frame(data)

        position = 0
        end = len(data)
        while self._in_step and position < end:
            # A frame that lies entirely within the piece needs no buffering.
            if not self._frame_position:
                size = LENGTH_BYTES + int.from_bytes(data[position : position + LENGTH_BYTES])
                frame_end = position + size
                if frame_end <= end:
                    yield new_tuple(Frame, (packet, time, data[position:frame_end], size))
                    position = frame_end
                    continue

            # Otherwise, take the bytes up to the end of the length prefix or of the frame.
            remaining = (self._frame_size or LENGTH_BYTES) - self._frame_position
            chunk = data[position : position + remaining]
            # After a gap or a truncation, the rest of the frame is only counted.
            if self._frame_position == self.buffered:
                self._chunks.append(chunk)
                self.buffered += len(chunk)
            self._frame_position += len(chunk)
            position += len(chunk)

            if self._frame_position == LENGTH_BYTES and not self._frame_size:
                length = int.from_bytes(b"".join(self._chunks), signed=True)
                if length < 0:
                    self.resynchronize()
                    break
                self._frame_size = LENGTH_BYTES + length
            if self._frame_position == self._frame_size:
                yield self._finish_frame()
        self.skipped += end - position

        if missing and self._in_step:
            yield from self._skip_gap(missing)

    def reject(self, frame: Frame) -> None:
        """Count the last frame as skipped. If its start was a guess, so is its end, which requires resynchronizing."""
        self.skipped += len(frame.data)
        if not self.is_exact:
            self.resynchronize()

    def resynchronize(self) -> None:
        """Skip the incomplete frame, and search the following pieces for the start of a frame."""
        self.skipped += self.buffered
        self._reset()
        self._in_step = False
        self.is_exact = False

    def truncate(self) -> None:
        """Keep only the start of the incomplete frame, to free memory."""
        # The length prefix takes at most one chunk per byte, so at least one chunk after it remains.
        del self._chunks[LENGTH_BYTES + 1 :]
        self.buffered = sum(map(len, self._chunks))

    def rest(self) -> Frame | None:
        """Take the frame that the last piece left incomplete. Part of a length prefix counts as skipped."""
        if self._frame_size:
            return self._finish_frame()
        self.resynchronize()
        return None

    def _skip_gap(self, size: int) -> Iterator[Frame]:
        """Move past bytes that were not captured, and yield the incomplete frame if it ends among them."""
        self._frame_position += size
        hides_next_length = self._frame_position > self._frame_size
        if 0 < self._frame_size <= self._frame_position:
            yield self._finish_frame()
        if hides_next_length:
            self.resynchronize()

    def _finish_frame(self) -> Frame:
        frame = Frame(self._last_packet, self._last_time, b"".join(self._chunks), self._frame_size)
        self._reset()
        return frame

    def _reset(self) -> None:
        self._chunks.clear()
        self._frame_size = 0
        self._frame_position = 0
        self.buffered = 0

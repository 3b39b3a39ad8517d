"""The input of the command ``kafkaproto``: bytes or JSON, from an argument, a file or stdin."""

from __future__ import annotations

import argparse
import io
import re
import sys
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO, Any

from kafkaproto.captures.capture import Capture, read_input, stream_capture
from kafkaproto.captures.dumps import DumpError, from_base64, from_hex, read_dump
from kafkaproto.captures.packets import payload_of
from kafkaproto.captures.pcap_reader import Packet, is_capture, read_packets
from kafkaproto.layout.text import text_in
from kafkaproto.sets import SchemaSet
from kafkaproto.text_files import TextFileError, decode_text, detect_encoding, parse_json, read_up_to

TOOL = "kafkaproto"

STDIN = "-"

MAX_INPUT_BYTES = 128 * 2**20
"""The limit for input that is read whole. Captures are streamed, and have none."""

_GZIP = b"\x1f\x8b\x08"
_OTHER_COMPRESSIONS = {
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\xfd7zX": "xz",
    b"BZh9": "bzip2",
    b"PK\x03\x04": "zip",
    b'\x04"M\x18': "lz4",
}

_FORMS = {
    "hex": "the input is hexadecimal digits",
    "base64": "the input is base64, padded or not, URL-safe or not",
    "raw": "the input is the bytes themselves",
}
_READ: dict[str | None, Callable[[str], Sequence[bytes]]] = {
    None: read_dump,
    "hex": lambda text: [from_hex(text)],
    "base64": lambda text: [from_base64(text)],
}


class UsageError(Exception):
    """The arguments don't go together. The text names them, and the exit code is 2."""


class InputError(Exception):
    """The input can't be read. The text names the argument, file or stdin, and the place in it. The exit code is 1."""


def add_input(parser: argparse.ArgumentParser) -> None:
    """Add ``--hex``, ``--base64``, ``--raw`` and ``--file``. Inline data is a positional argument."""
    group = parser.add_argument_group("input", "By default the input format is detected.")
    group.add_argument("--file", type=Path, metavar="FILE", help="read this file instead of DATA")
    forms = group.add_mutually_exclusive_group()
    for form, explained in _FORMS.items():
        forms.add_argument(f"--{form}", dest="form", action="store_const", const=form, help=explained)


def read_bytes(arguments: argparse.Namespace, word: str | None) -> bytes:
    """The input bytes, or their payload if they are packets. Raises the errors of ``read_blocks``."""
    return b"".join(map(payload_of, read_blocks(arguments, word)))


def read_blocks(arguments: argparse.Namespace, word: str | None) -> Sequence[bytes]:
    """The bytes in ``--file`` or in the argument ``word``, which is a dump, or ``-`` for stdin.

    A dump of several packets has a block for each. Raises ``UsageError`` if both or neither are given, and
    ``InputError`` for invalid input.
    """
    with _open_input(arguments.file, word, "DATA", arguments.form) as (source, stream):
        return _read_blocks(source, stream, arguments.form)


def read_traffic(arguments: argparse.Namespace, word: str | None, schemas: SchemaSet) -> Iterator[Capture]:
    """The requests and responses in the input, in parts. Raises the errors of ``read_blocks``."""
    yield from parse_traffic(schemas, read_packets_or_blocks(arguments, word))


def read_packets_or_blocks(arguments: argparse.Namespace, word: str | None) -> Iterator[Packet] | Sequence[bytes]:
    """The packets of a capture file, which are read on demand, or else the result of ``read_blocks``."""
    with ExitStack() as stack:
        source, stream = stack.enter_context(_open_input(arguments.file, word, "DATA", arguments.form))
        if isinstance(stream, str) or not is_capture(stream.peek(4)):
            return _read_blocks(source, stream, arguments.form)
        return _read_and_close(stream, stack.pop_all())


def _read_and_close(stream: io.BufferedReader, resources: ExitStack) -> Iterator[Packet]:
    with resources:
        yield from read_packets(stream)


def parse_traffic(schemas: SchemaSet, content: Iterator[Packet] | Sequence[bytes]) -> Iterator[Capture]:
    """The requests and responses in the result of ``read_packets_or_blocks``, in parts."""
    if isinstance(content, Iterator):
        return stream_capture(schemas, content)
    return iter([read_input(schemas, content)])


def read_json(path: Path | None, word: str | None) -> object:
    """The JSON in the argument ``word`` or the file ``path``. Raises the errors of ``read_blocks``."""
    with _open_input(path, word, "JSON") as (source, stream):
        return parse_json(stream if isinstance(stream, str) else decode_text(_read_whole(source, stream)))


def _read_blocks(source: str, stream: IO[bytes] | str, form: str | None) -> Sequence[bytes]:
    if isinstance(stream, str):
        return _READ[form](stream)
    data = _read_whole(source, stream)
    if form == "raw":
        return [data]
    if data[:4] in _OTHER_COMPRESSIONS:
        raise InputError(f"{source}: compressed with {_OTHER_COMPRESSIONS[data[:4]]}; decompress it, or use gzip")
    text = _as_text(data)
    if text is None and form is not None:
        raise InputError(f"{source}: not text; use --raw for binary input")
    return [data] if text is None else _READ[form](text)


def _as_text(data: bytes) -> str | None:
    """A short binary message can look like UTF-16, so that counts only if it decodes to several ASCII characters."""
    if detect_encoding(data) in (None, "UTF-8"):
        return text_in(data)
    try:
        text = decode_text(data)
    except TextFileError:
        return None
    return text_in(text.encode()) if re.search("[ -~]{6}", text) else None


def _read_whole(source: str, stream: IO[bytes]) -> bytes:
    data = read_up_to(stream, MAX_INPUT_BYTES + 1)
    if len(data) > MAX_INPUT_BYTES:
        advice = "only explain reads more, from pcap(ng), and dump-log from segments"
        raise InputError(f"{source}: larger than {MAX_INPUT_BYTES >> 20} MiB; {advice}")
    return data


@contextmanager
def _open_input(
    path: Path | None, word: str | None, what: str, form: str | None = None
) -> Iterator[tuple[str, io.BufferedReader | str]]:
    """The source's name, and the argument's text or a decompressed stream. Errors within become ``InputError``."""
    if form == "raw" and word not in (None, STDIN):
        raise UsageError("--raw requires --file or stdin, since an argument is text")
    if path is not None and word is not None:
        raise UsageError(f"both --file and {what} are given")
    if path is None and word is None and sys.stdin.isatty():
        raise UsageError(f"no {what} is given: as an argument, by --file, or on stdin")
    source = str(path) if path is not None else "stdin" if word in (None, STDIN) else what
    try:
        with ExitStack() as stack:
            if word is not None and word != STDIN:
                yield source, word
                return
            stream: Any = sys.stdin.buffer if path is None else stack.enter_context(path.open("rb", 2**17))
            if not hasattr(stream, "peek"):
                stream = io.BufferedReader(stream)
                stack.callback(stream.detach)
            if form != "raw" and stream.peek(4).startswith(_GZIP):
                import gzip

                stream = stack.enter_context(gzip.GzipFile(fileobj=stream))
            yield source, stream
    except (OSError, EOFError, zlib.error, DumpError, TextFileError) as error:
        raise InputError(f"{source}: {getattr(error, 'strerror', None) or error}") from None

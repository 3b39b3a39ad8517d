"""Reads the input of the ``kafkaproto`` command: bytes or JSON, from an argument, a file or stdin.

The input's *form* is its encoding, as an option such as ``--hex`` or ``--raw`` selects it.

Unless text is plain hex, stderr says how it was read. Its other likely reading is kept in ``arguments.other_readings``,
which `report_other_text_readings` prints if the bytes then do not decode.
"""

from __future__ import annotations

import argparse
import io
import os
import sys
import zlib
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO, Any

from kafkaproto.captures.capture import Capture, read_input, stream_capture
from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import BASE64_FORM, Dump, from_base64, from_hex, read_dump
from kafkaproto.captures.packets import payload_of
from kafkaproto.captures.pcap_reader import Packet, is_capture, read_packets
from kafkaproto.common.text_files import TextFileError, decode_text, parse_json, read_up_to
from kafkaproto.common.wording import format_count
from kafkaproto.layout.text import is_printable
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.usage import STDIN, TOOL, InputError, UsageError
from kafkaproto.tools.runner import print_error

MAX_INPUT_BYTES = 128 * 2**20
"""The limit for input that is read whole. Captures are streamed, and have no limit."""

_FILE_BUFFER_BYTES = 2**17

_MAGIC_BYTES = 4
"""The number of leading bytes that identify a capture or a compressed file."""

_GZIP_MAGIC = b"\x1f\x8b\x08"
_UNSUPPORTED_COMPRESSIONS = {
    b"\x28\xb5\x2f\xfd": "zstd",
    b"\xfd7zX": "xz",
    b"BZh9": "bzip2",
    b"PK\x03\x04": "zip",
    b'\x04"M\x18': "lz4",
}

_FORM_HELP = {
    "hex": "the input is hexadecimal digits",
    "base64": "the input is base64, padded or not, URL-safe or not",
    "raw": "the input is the bytes themselves",
}
_TEXT_DECODERS: dict[str | None, Callable[[str], Dump]] = {
    None: read_dump,
    "hex": lambda text: Dump([from_hex(text)]),
    "base64": lambda text: Dump([from_base64(text)], BASE64_FORM),
}
"""The function that turns text into blocks of bytes, by input form. ``None`` detects the form."""


def add_input(parser: argparse.ArgumentParser) -> None:
    """Add ``--hex``, ``--base64``, ``--raw`` and ``--file``. Inline data is a positional argument."""
    group = parser.add_argument_group("input", "By default the input format is detected.")
    group.add_argument("--file", type=Path, metavar="FILE", help="read this file instead of DATA")
    forms = group.add_mutually_exclusive_group()
    for form, help_text in _FORM_HELP.items():
        forms.add_argument(f"--{form}", dest="form", action="store_const", const=form, help=help_text)


def read_bytes(arguments: argparse.Namespace, word: str | None) -> bytes:
    """Return the input bytes, or their payload if they are packets. Raises the errors of ``read_blocks``."""
    return b"".join(map(payload_of, read_blocks(arguments, word)))


def read_blocks(arguments: argparse.Namespace, word: str | None) -> Sequence[bytes]:
    """Return the blocks of bytes in ``--file``, or in the inline argument ``word``.

    ``word`` is a dump, or ``-`` for stdin. A dump of several packets has a block for each packet. Raises ``UsageError``
    if both sources or neither are given, and ``InputError`` for invalid input.
    """
    with _open_input(arguments.file, word, metavar="DATA", form=arguments.form) as (source, text_or_stream):
        return _decode_and_report(arguments, source, text_or_stream, arguments.form)


def read_option_bytes(arguments: argparse.Namespace, option: str, value: str) -> bytes:
    """Return the bytes in an option's value, which is a dump, or ``-`` for stdin. Raises ``InputError``."""
    with _open_input(None, value, metavar=option) as (source, text_or_stream):
        blocks = _decode_and_report(arguments, source, text_or_stream, form=None, file_advice=f"{option} - < FILE")
    return b"".join(map(payload_of, blocks))


def read_packets_or_blocks(
    arguments: argparse.Namespace, inline_data: str | None
) -> Iterator[Packet] | Sequence[bytes]:
    """Return a lazy iterator of packets if the input is a capture file, or else the result of ``read_blocks``."""
    with ExitStack() as stack:
        opened_input = _open_input(arguments.file, inline_data, metavar="DATA", form=arguments.form)
        source, text_or_stream = stack.enter_context(opened_input)
        if isinstance(text_or_stream, str) or not is_capture(text_or_stream.peek(_MAGIC_BYTES)):
            return _decode_and_report(arguments, source, text_or_stream, arguments.form)
        # The stream must stay open after this function returns, so the iterator takes it over.
        return _read_packets_and_close(text_or_stream, stack.pop_all())


def _read_packets_and_close(stream: io.BufferedReader, resources: ExitStack) -> Iterator[Packet]:
    with resources:
        yield from read_packets(stream)


def parse_traffic(schemas: SchemaSet, content: Iterator[Packet] | Sequence[bytes]) -> Iterator[Capture]:
    """Return the requests and responses in the result of ``read_packets_or_blocks``, in parts."""
    if isinstance(content, Iterator):
        return stream_capture(schemas, content)
    return iter([read_input(schemas, content)])


def read_json(path: Path | None, word: str | None) -> object:
    """Parse the JSON in the file ``path`` or the inline argument ``word``. Raises the errors of ``read_blocks``."""
    with _open_input(path, word, metavar="JSON") as (source, text_or_stream):
        if isinstance(text_or_stream, str):
            return parse_json(text_or_stream)
        return parse_json(decode_text(_read_whole(source, text_or_stream)))


def report_other_text_readings(arguments: argparse.Namespace) -> None:
    """Print what else the input's text may mean. Call this if its bytes do not decode."""
    # On a terminal, the report must come after the output that it refers to.
    sys.stdout.flush()
    for reading in arguments.other_readings:
        print_error(TOOL, reading)


def _decode_and_report(
    arguments: argparse.Namespace,
    source: str,
    text_or_stream: IO[bytes] | str,
    form: str | None,
    *,
    file_advice: str = "--file",
) -> Sequence[bytes]:
    """Return the blocks of bytes in the input, and say on stderr how its text was read."""
    if isinstance(text_or_stream, str) and os.path.isfile(text_or_stream):  # noqa: PTH113 - Path raises for long text
        arguments.other_readings.append(f"{source} is the name of a file; to read the file, use {file_advice}")

    dump = _decode_dump(source, text_or_stream, form)
    if dump.form:
        print_error(TOOL, f"{source}: read as {dump.form}: {format_count(sum(map(len, dump.blocks)), 'byte')}")
    if dump.other_reading:
        arguments.other_readings.append(f"{source}: {dump.other_reading}")
    return dump.blocks


def _decode_dump(source: str, text_or_stream: IO[bytes] | str, form: str | None) -> Dump:
    """Return the bytes that inline text or a stream holds. ``source`` names the input in errors."""
    if isinstance(text_or_stream, str):
        return _TEXT_DECODERS[form](text_or_stream)

    data = _read_whole(source, text_or_stream)
    if form == "raw":
        return Dump([data])
    compression = _UNSUPPORTED_COMPRESSIONS.get(data[:_MAGIC_BYTES])
    if compression is not None:
        raise InputError(f"{source}: compressed with {compression}; decompress it, or use gzip")

    try:
        text = _decode_printable_text(data)
    except TextFileError as error:
        if form is None:
            return Dump([data])
        raise InputError(f"{source}: {error}; use --raw for binary input") from None
    return _TEXT_DECODERS[form](text)


def _decode_printable_text(data: bytes) -> str:
    """Return the data as text. Raises ``TextFileError`` if the data is binary."""
    text = decode_text(data)
    if not is_printable(text):
        raise TextFileError("not text")
    return text


def _read_whole(source: str, stream: IO[bytes]) -> bytes:
    data = read_up_to(stream, MAX_INPUT_BYTES + 1)
    if len(data) > MAX_INPUT_BYTES:
        advice = "only explain reads more, from pcap(ng), and dump-log from segments"
        raise InputError(f"{source}: larger than {MAX_INPUT_BYTES // 2**20} MiB; {advice}")
    return data


@contextmanager
def _open_input(
    path: Path | None, inline_data: str | None, *, metavar: str, form: str | None = None
) -> Iterator[tuple[str, io.BufferedReader | str]]:
    """Yield the name of the input's source, and either the inline text or a decompressed stream.

    ``metavar`` is the name of the inline argument in errors. Read errors within the context become ``InputError``.
    """
    is_inline = inline_data not in (None, STDIN)
    if form == "raw" and is_inline:
        raise UsageError("--raw requires --file or stdin, since an argument is text")
    if path is not None and inline_data is not None:
        raise UsageError(f"both --file and {metavar} are given")
    if path is None and inline_data is None and sys.stdin.isatty():
        raise UsageError(f"no {metavar} is given: as an argument, by --file, or on stdin")

    if path is not None:
        source = str(path)
    elif is_inline:
        source = metavar
    else:
        source = "stdin"

    try:
        if is_inline:
            assert inline_data is not None
            yield source, inline_data
        else:
            with _open_stream(path, decompress=form != "raw") as stream:
                yield source, stream
    except (OSError, EOFError, zlib.error, DumpError, TextFileError) as error:
        reason = getattr(error, "strerror", None) or error
        raise InputError(f"{source}: {reason}") from None


@contextmanager
def _open_stream(path: Path | None, *, decompress: bool) -> Iterator[io.BufferedReader]:
    """Open the file, or stdin without a path, as a stream that supports ``peek``."""
    with ExitStack() as stack:
        # The possible stream types share no declared type that has ``peek``.
        stream: Any
        if path is None:
            stream = sys.stdin.buffer
        else:
            stream = stack.enter_context(path.open("rb", buffering=_FILE_BUFFER_BYTES))

        if not hasattr(stream, "peek"):
            stream = io.BufferedReader(stream)
            # Detaching keeps the wrapper from closing stdin.
            stack.callback(stream.detach)

        if decompress and stream.peek(_MAGIC_BYTES).startswith(_GZIP_MAGIC):
            import gzip

            stream = stack.enter_context(gzip.GzipFile(fileobj=stream))
        yield stream

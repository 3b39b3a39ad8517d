"""Tests reading bytes from hex dumps and from the literals that programs print (K4 in docs/dev/requirements.md).

The files in ``DUMPS`` are named after tools. Each shows the frame ``REQUEST``, and packet dumps also ``RESPONSE``.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import read_dump
from kafkaproto.captures.packets import payload_of
from kafkaproto.layout.text import text_in
from tests.codec.captures.dump_samples import DUMPS, REQUEST, RESPONSE

pytestmark = pytest.mark.debian


ALL_DUMPS = sorted(DUMPS.glob("*.txt"))
PACKET_DUMPS = [path for path in ALL_DUMPS if path.stem.startswith(("tcpdump", "tshark", "wireshark"))]
FILE_DUMPS = [path for path in ALL_DUMPS if path not in PACKET_DUMPS]


def read_payloads(path: Path):
    return [payload_of(data) for data in read_dump(path.read_text("utf-8")).blocks]


@pytest.mark.parametrize("path", PACKET_DUMPS, ids=lambda path: path.stem)
def test_dump_of_packets_yields_request_and_response(path: Path) -> None:
    assert read_payloads(path) == [REQUEST, RESPONSE]


@pytest.mark.parametrize("path", FILE_DUMPS, ids=lambda path: path.stem)
def test_dump_of_a_file_yields_its_request(path: Path) -> None:
    assert read_payloads(path) == [REQUEST]


def escape_as_hex(data: bytes) -> str:
    return "".join(f"\\x{byte:02x}" for byte in data)


def escape_as_python(data: bytes) -> str:
    return repr(data).removeprefix("b")[1:-1]


@pytest.mark.parametrize(
    "text",
    [
        # Hex digits, with various separators.
        REQUEST.hex(),
        f" 0x{REQUEST.hex().upper()}\n",
        REQUEST.hex(" "),
        REQUEST.hex(" ", 2),
        REQUEST.hex(":"),
        REQUEST.hex("-"),
        f'"{REQUEST.hex()}"',
        # String literals: hex escapes, a continued C string, Python bytes, double quotes, octal escapes.
        escape_as_hex(REQUEST),
        f'"{escape_as_hex(REQUEST[:9])}" \\\n"{escape_as_python(REQUEST[9:])}"',
        str(REQUEST),
        str(REQUEST).replace("b'", '"')[:-1] + '"',
        "".join(f"\\{byte:03o}" for byte in REQUEST),
        # Arrays: unsigned, signed as in Java, and a C initializer.
        str(list(REQUEST)),
        str([byte - 256 if byte > 127 else byte for byte in REQUEST]),
        "{" + ", ".join(f"0x{byte:x}" for byte in REQUEST) + "}",
        # Base64: padded, and wrapped without padding.
        "AAAAEgBeAAAAAAAHAAJtZQAAACcGAA==",
        "AAAAEgBeAAAAAAAH\nAAJtZQAAACcGAA",
    ],
)
def test_hex_escapes_lists_and_base64_are_read(text: str) -> None:
    assert read_dump(text).blocks == [REQUEST]


@pytest.mark.parametrize(
    ("ending", "fold_end_offset", "trailing_bytes"),
    [
        pytest.param("00000050  ff  |.|\n00000051\n", 0x50, b"\xff", id="up to the next row"),
        pytest.param("00000032\n", 0x32, b"", id="up to the final offset"),
    ],
)
def test_asterisk_repeats_the_previous_row(ending: str, fold_end_offset: int, trailing_bytes: bytes) -> None:
    dump = "00000000  00 00 00 2e 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n"
    dump += "00000010  00 00 00 00 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n*\n"
    expected = b"\0\0\0\x2e".ljust(fold_end_offset, b"\0") + trailing_bytes
    assert read_dump(dump + ending).blocks == [expected]


def test_text_column_is_ignored_even_if_it_looks_like_hex() -> None:
    """The dump is that of ``xxd -c 8 -g 1``."""
    dump = "00000000: 61 62 63 64 65 66 30 31  abcdef01\n00000008: 32 33                    23\n"
    assert read_dump(dump).blocks == [b"abcdef0123"]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("000", "3 hexadecimal digits, and two make a byte"),
        ("00 0x", "'x' is not a hexadecimal digit .after 3 digits."),
        ("0000000 000000 011000 057000\n0000006\n", "another base.* make the dump with xxd"),
        ("00000000: 00000000 00000000 00000000 00010010 00000000 01011110  .....^\n", "binary digits"),
        ("00000000: 0000 0012\n00000010: 00\n", "the offset 00000010, but there are 4 bytes before it"),
        ("00000000  00 00\n*\n40000000\n", "folded rows cover more than"),
        ("[1, 2, 300]", "invalid byte"),
        ("no dump at all!", "not a hexadecimal digit"),
    ],
)
def test_invalid_dump_reports_reason(text: str, reason: str) -> None:
    with pytest.raises(DumpError, match=reason):
        read_dump(text)


def test_text_is_distinguished_from_binary_data() -> None:
    assert text_in(b"\xef\xbb\xbf00 01\r\n") == "00 01\r\n"
    assert text_in(REQUEST) is None
    assert text_in(b"\xff00") is None

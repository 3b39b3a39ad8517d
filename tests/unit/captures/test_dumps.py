"""K4: bytes are taken as programs print them."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.captures.dumps import DumpError, read_dump
from kafkaproto.captures.packets import payload_of
from kafkaproto.layout.text import text_in
from tests.unit.captures.dump_samples import ANSWER, DUMPS, REQUEST


@pytest.mark.parametrize("path", sorted(DUMPS.glob("*.txt")), ids=lambda path: path.stem)
def test_what_programs_print(path: Path) -> None:
    """One side alone, or both as packets or streams."""
    found = [payload_of(data) for data in read_dump(path.read_text("utf-8"))]
    assert found == ([REQUEST, ANSWER] if path.stem.startswith(("tcpdump", "tshark", "wireshark")) else [REQUEST])


@pytest.mark.parametrize(
    "text",
    [
        REQUEST.hex(),
        f" 0x{REQUEST.hex().upper()}\n",
        REQUEST.hex(" "),
        REQUEST.hex(" ", 2),
        REQUEST.hex(":"),
        REQUEST.hex("-"),
        f'"{REQUEST.hex()}"',
        "".join(f"\\x{byte:02x}" for byte in REQUEST),
        '"' + "".join(f"\\x{byte:02x}" for byte in REQUEST[:9]) + '" \\\n"' + str(REQUEST[9:])[2:-1] + '"',
        str(REQUEST),
        str(REQUEST).replace("b'", '"')[:-1] + '"',
        "".join(f"\\{byte:03o}" for byte in REQUEST),
        str(list(REQUEST)),
        str([byte - 256 if byte > 127 else byte for byte in REQUEST]),
        "{" + ", ".join(f"0x{byte:x}" for byte in REQUEST) + "}",
        "AAAAEgBeAAAAAAAHAAJtZQAAACcGAA==",
        "AAAAEgBeAAAAAAAH\nAAJtZQAAACcGAA",
    ],
)
def test_what_people_paste(text: str) -> None:
    assert read_dump(text) == [REQUEST]


def test_rows_that_are_left_out_are_like_the_one_before() -> None:
    dump = "00000000  00 00 00 2e 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n"
    dump += "00000010  00 00 00 00 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n*\n"
    assert read_dump(f"{dump}00000050  ff  |.|\n00000051\n") == [b"\0\0\0\x2e" + bytes(76) + b"\xff"]
    assert read_dump(f"{dump}00000032\n") == [b"\0\0\0\x2e" + bytes(46)]


def test_a_text_beside_the_bytes_that_looks_like_bytes_is_none() -> None:
    """As xxd -c 8 -g 1 shows "abcdef01" and one byte more."""
    dump = "00000000: 61 62 63 64 65 66 30 31  abcdef01\n00000008: 32 33                    23\n"
    assert read_dump(dump) == [b"abcdef0123"]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("000", "3 hexadecimal digits, and two make a byte"),
        ("00 0x", "'x' is not a hexadecimal digit .after 3 digits."),
        ("0000000 000000 011000 057000\n0000006\n", "octal numbers.* make the dump with xxd"),
        ("00000000: 00000000 00000000 00000000 00010010 00000000 01011110  .....^\n", "binary digits"),
        ("00000000: 0000 0012\n00000010: 00\n", "the offset 00000010, but there are 4 bytes before it"),
        ("00000000  00 00\n*\n40000000\n", "folded rows cover more than"),
        ("[1, 2, 300]", "invalid byte"),
        ("no dump at all!", "not a hexadecimal digit"),
    ],
)
def test_what_is_no_dump_is_told(text: str, reason: str) -> None:
    with pytest.raises(DumpError, match=reason):
        read_dump(text)


def test_text_is_told_from_bytes() -> None:
    assert text_in(b"\xef\xbb\xbf00 01\r\n") == "00 01\r\n"
    assert text_in(REQUEST) is None
    assert text_in(b"\xff00") is None

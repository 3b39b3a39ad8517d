"""Each escape in a pasted string is read as its language means it, or is rejected."""

from __future__ import annotations

import pytest

from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import read_dump

pytestmark = pytest.mark.debian


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (r'"\x00\x02\u0080"', "0002c280"),
        (r'"\U0001f600"', "f09f9880"),
        (r'"\ud83d\ude00\u00410"', "f09f98804130"),
        (r'"\0\u{80}"', "00c280"),
        (r'"\\u0080"', "5c7530303830"),
        (r'"\"\/\#\E"', "222f231b"),
        (r'"\0\0\01"', "000001"),
        (r'b"\0\08\x01"', "00003801"),
        (r'b"\000\001"', "0001"),
        (r'b"\0\01\2"', "000102"),
        (r'"\0" "1\x1" "a"', "00310161"),
        ('"\\x00\\\r\n\\x01"', "0001"),
    ],
)
def test_escape_is_read(text: str, expected: str) -> None:
    assert read_dump(text).blocks == [bytes.fromhex(expected)]


@pytest.mark.parametrize(
    "escape", ["q", "8", "xg", "u12", "ud800", "Uffffffff", "u{110000}", "400", "N{DASH}", "é", ""]
)
def test_invalid_escape_is_rejected_with_its_position(escape: str) -> None:
    with pytest.raises(DumpError, match="invalid escape after 3 bytes"):
        read_dump(f"\\x00ab\\{escape}")


@pytest.mark.parametrize("text", [r'b"\0\0\01"', r'b"\0\012"'])
def test_literal_that_rust_and_python_read_differently_is_rejected(text: str) -> None:
    with pytest.raises(DumpError, match="zero byte in Rust, but octal in Python"):
        read_dump(text)


def test_indented_continuation_of_a_byte_string_is_rejected() -> None:
    with pytest.raises(DumpError, match="join the lines"):
        read_dump('b"\\x00\\\n    \\x01"')

"""Tests that the output of the real xxd, hexdump and od gives the right bytes, or an error that names a remedy."""

import subprocess

import pytest

from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import read_dump
from tests.codec.captures.dump_samples import REQUEST
from tests.support.programs import require_program

MESSAGES = [
    REQUEST[-5:],
    REQUEST[:8],
    REQUEST[-9:],
    REQUEST[:16],
    REQUEST,
    REQUEST * 3 + b"\1",
    # Rows that the tools fold, and a text column that looks like hex.
    REQUEST + bytes(70),
    b"abcdef01",
]
REPEATED_FIRST_ROW = b"0123456789abcdef" * 2 + b"\0\1\2"


def make_dump(command, data):
    program, *options = command.split()
    return subprocess.run(
        [require_program(program), *options], input=data, capture_output=True, check=True
    ).stdout.decode()


@pytest.mark.extended
@pytest.mark.parametrize(
    "command",
    [
        *(f"xxd {options}" for options in ("", "-u", "-a", "-d", "-g4", "-g0", "-c5", "-c8 -g1", "-p", "-i")),
        *(f"hexdump {options}" for options in ("", "-C")),
        *(f"od {options}" for options in ("-x", "-tx1", "-v -t x1", "-Ad -tx1z", "-Ax -tx1", "-An -v -tx1")),
    ],
)
def test_dump_of_bytes_in_hex_is_read(command):
    for message in MESSAGES:
        assert read_dump(make_dump(command, message)).blocks == [message]


@pytest.mark.parametrize(
    "command",
    [
        *(f"xxd {options}" for options in ("-e", "-e -g8", "-b", "-o 16")),
        *(f"hexdump {options}" for options in ("-x", "-b", "-c", "-d", "-o")),
        *(
            f"od {offsets} {form}"
            for offsets in ("", "-An", "-Ax")
            for form in ("", "-a", "-b", "-c", "-tx4", "-tx8", "-tu1", "-td1", "-tu2", "-td4")
        ),
        "od -An -x",
        "od -Ax -x",
    ],
)
def test_dump_of_words_or_in_another_base_is_rejected_with_a_remedy(command):
    for message in MESSAGES:
        with pytest.raises(DumpError, match=r"make the dump with xxd|paste the dump from offset 0"):
            read_dump(make_dump(command, message))


def test_swapped_words_without_a_printable_byte_are_rejected():
    with pytest.raises(DumpError, match="may be swapped"):
        read_dump(make_dump("xxd -e", b"\0\0\0\1"))


def test_words_of_od_are_rejected_although_a_paste_has_lost_the_first_indent():
    with pytest.raises(DumpError, match="swapped words"):
        read_dump(make_dump("od -An -x", REQUEST).strip())


@pytest.mark.parametrize("command", ["hexdump -C", "od -Ax -tx1", "od -v -t x1"])
def test_repeated_first_row_is_read(command):
    assert read_dump(make_dump(command, REPEATED_FIRST_ROW)).blocks == [REPEATED_FIRST_ROW]


@pytest.mark.parametrize("command", ["hexdump", "od -x"])
def test_fold_that_hides_the_base_of_the_offsets_is_rejected(command):
    with pytest.raises(DumpError, match="do not show their base"):
        read_dump(make_dump(command, REPEATED_FIRST_ROW))

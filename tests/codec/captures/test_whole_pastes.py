"""Tests that no entry of pasted text is dropped or misread: the text is read whole, or the error quotes the entry."""

import re
from contextlib import suppress

import pytest

from kafkaproto.captures.dump_errors import DumpError
from kafkaproto.captures.dumps import from_hex, read_dump
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.messages.memory import measure_peak_memory
from tests.support.growth import grows_in_proportion

BODY = bytes.fromhex("0000278600")


def test_command_decodes_a_list_of_decimal_and_hex_numbers(capsys):
    assert main(["decode", "--compact", "UnregisterControllerRequest", "0", "{0, 0, 0x27, 0x06, 0}"]) == 0
    assert "9990" in capsys.readouterr().out


@pytest.mark.parametrize(
    "text",
    [
        "{0, 0, 0x27, 0x86, 0}",
        "[0 0 39 134 0]",
        "(0, 0, 0X27, -0x7a, 0,)",
        "0, 0, 0x27, 0x86, 0",
        "0x0, 0x0, 39, 0x86, 0x0",
        "0x0 0x0 0x27 0x86 0x0",
        '"0x00, 0x00, 0x27, 0x86, 0x00"',
        "[]byte{0x0, 0x0, 0x27, 0x86, 0x0}",
        "new byte[] {0, 0, 0x27, (byte) 0x86, 0};",
        "byteArrayOf(0, 0, 39, -122, 0)",
        "let body: [u8; 5] = [0, 0, 39, 134, 0];",
        "uint8_t body[5] = {0, 0, 39, 134, 0}; // 5 bytes",
        "[2026-01-01 12:00:00,123] sent, [0x00, 0x00, 0x27, 0x86, 0x00], size=5",
        "char peer0_0[] = { /* Packet 4 */\n0x00, 0x00, 0x27, 0x86 };\nchar peer0_1[] = {\n0x00 };",
        "byteArrayOf(0x00, 0x00, 0x27, 0x86.toByte(), 0x00)",
        "['0x0', '0x0', '0x27', '0x86', '0x0']",
        'Out[3]: ["0x00", "0x00", "0x27", "0x86", "0x00"]',
        # Labels.
        "0x7fffffffe45b:\t0x00\t0x00\t0x27\t0x86\t0x00",
        "(gdb) x/5xb buf\r\n0x401e <a::buf>:\t0x00\t0x00\r\n0x4020 <a::buf+2>:\t0x27\t0x86\t0x00\r\n(gdb) ",
        "0000: 0x00 0x00 0x27 0x86 0x00",
        "0x00: 0x00 0x00\n0x02: 0x27 0x86 0x00",
        "12:00:00 DEBUG: bytes: 0x00 0x00 0x27\n0x86 0x00",
        "0x00:0x00:0x27:0x86:0x00",
        # Single rows of dumps.
        "0000   00 00 27 86 00",
        "00000000  00 00 27 86 00    |..'..|",
        # Groups with an even number of digits are hex.
        "00 00 27 86 00",
        "00, 00, 27, 86, 00",
        "0x00 00 27 86 00",
        "0x0000 0x27 0x86 0x00",
        "    0000 2786\n    00",
        # Strings.
        r'write(3, "\x00\x00\x27\x86\x00", 5) = 5',
        r"""[pid 7] sendto(3, "\0\0'\206\0", 5, MSG_NOSIGNAL, NULL, 0) = 5""",
        r'writev(3, [{iov_base="\x00\x00\x27\x86\x00", iov_len=5}], 1) = 5',
        r"sent b'\x00\x00\x27\x86\x00', 5 bytes",
        '[2026-01-01] DEBUG sent b"\\x00\\x00\'\\x86\\x00", size=5',
        "# the id's bytes\n(b'\\x00\\x00' # it's 0\n + b'\\x27\\x86\\x00')",
        "\\x00\\x00'\\x86\\x00",
    ],
)
def test_every_entry_is_read(text):
    assert read_dump(text).blocks == [BODY]


def test_hex_may_be_wrapped_within_a_byte():
    digits = BODY.hex() * 4
    assert read_dump(f"{digits[:17]}\n{digits[17:34]}\n{digits[34:]}").blocks == [BODY * 4]


@pytest.mark.parametrize("text", [" 00002706", " 0000001800000007"])
def test_single_group_of_hex_may_follow_a_space(text):
    assert read_dump(text).blocks == [bytes.fromhex(text)]


def test_bytes_literal_may_have_digits_after_its_only_escape():
    assert read_dump(r"b'\x0312'").blocks == [b"\x0312"]


def test_unquoted_string_keeps_its_quotes_and_spaces():
    assert read_dump(r"\x00'\x01' \x02\x03").blocks == [b"\0'\1' \2\3"]


@pytest.mark.parametrize(
    ("text", "entry"),
    [
        ("{0x00, 'P', 0x06}", "'P'"),
        ("{'P', 0x00, 0x06}", "'P'"),
        ("char a[] = {'P', 0x00, 0x06};", "'P'"),
        ("0x00, 'P', 0x06", "'P'"),
        ("{0x00, '\\n', 0x06}", "'\\n'"),
        ("{'\\n', 0x00, 0x06}", ", 0x00"),
        ("{0x00, KEY, 0x06}", "KEY"),
        ("{0x00, 0x2706, 0x00}", "0x2706"),
        ("{0x00, 0x2g, 0x00}", "0x2g"),
        ("{0x00, 0x06, ...}", "..."),
        ("[0, 256]", "256"),
        ("[0, 1.5]", "1.5"),
        ("[00, 00, 27, 06, 00]", "00"),
        ("{0x00, 0x06", "{0x00, 0x"),
        ("{0x00, 0x06} 0x00", "0x00"),
        ("[0, 6] + [0] * 4", "+ [0"),
        ("0000270600 replicas [1, 2]", "0000270600"),
        ('<<0,1>> <<0,"ab">>', '"ab"'),
        # Unpadded hex, and decimals without brackets.
        ("0 0 27 6 0", "0"),
        ("0, 0, 39, 6, 0", "0"),
        ("10 20 100 200", "100"),
        ("0:0:27:6:0", "0"),
        ("00 0g 2z 06", "g"),
        # Strings.
        (r'write(3, "\0\0"..., 500) = 500', "..."),
        (r"byteArrayOf(0, '\n', 6)", r"'\n'"),
        ("b'\\x00' * 4", "* 4"),
        ("b'\\x00' + bytes([1]) + b'\\x02'", "+ bytes([1"),
        ("client 'me' sent b'\\x00'", "sent"),
        ("b'\\x00\\q'", "\\q"),
        # Damage in the last row, which no later offset reveals.
        ("00000000: 0000 27zz 00", "27zz"),
        ("00000000: 0000 2706\n00000004: zz", "zz"),
        ("0000  2706  00", "00"),
    ],
)
def test_entry_that_is_not_understood_is_quoted(text, entry):
    with pytest.raises(DumpError, match=re.escape(repr(entry))):
        read_dump(text)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("\t0x0030:  dd24 35d4\n\t0x0034:  0000", "paste the dump from offset 0"),
        ("0000020 00 27\n0000022", "paste the dump from offset 0"),
        ("0000000 0000 0000 0000 0000 0000 0000 0000 0627\n0000010 0000", "lacks its last line"),
        ("0x4010:\t0x06270000\t0x00000000", "invalid byte '0x06270000'"),
        ("0x4010: 0x00 0x00\n0x4018: 0x27", "does not continue the bytes"),
        ("got: 0x00 0x27\nwant: 0x00 0x28", "does not continue the bytes"),
        ("0x00 0x00\nrest: 0x27", "before the label"),
        ("00000000  001b", "--hex"),
        ("00000000\t00000001 00", "--hex"),
        ("00000000  00 1b  # two fields", "--hex"),
        ("expected: []byte{0x0, 0x27, 0x6}\nactual  : []byte{0x0, 0x27}", "a second list"),
        ("got [0x00 0x27], want [0x00 0x28]", "a second list"),
        ("char got[] = {0x00, 0x27};\nchar want[] = {0x00, 0x28};", "a second list"),
        (r"\x0000270600", "psql"),
        (r"'\x0000270600'::bytea", "psql"),
        (" data\n------\n \\x0000270600\n(1 row)", "psql"),
        ("2026/01/05 12:00:00 sent [0 0 39 6 0]", "paste only the list"),
        ("$1 = {0, 0, 39, 6, 0}", "paste only the list"),
        ("[00, 00, 27, 06, 00]", "remove the brackets"),
        ("00000000  00 27\n*", "lacks its last line"),
        ("b'\\x00\\x00", "not closed"),
        ("b'\\x00\n\\x00'", "line break"),
        ("\\x00 \\x00 \\x27", "a space follows each escape"),
    ],
)
def test_incomplete_or_ambiguous_text_is_rejected(text, reason):
    with pytest.raises(DumpError, match=reason):
        read_dump(text)


def test_explicit_hex_may_look_like_the_words_of_od_but_must_be_padded():
    assert from_hex(" 0000 2786") == BODY[:4]
    with pytest.raises(DumpError, match="odd number of digits"):
        from_hex("0 0 27 86 0 0")


def test_error_quotes_only_the_start_of_a_long_entry():
    with pytest.raises(DumpError, match="'correct-hors…'"):
        read_dump("[0, correct-horse-battery-staple]")


@pytest.mark.extended
@pytest.mark.parametrize("separator", [", ", ",\n"])
def test_list_of_decimals_takes_memory_like_its_text(separator):
    data = bytes(range(256)) * 200
    text = f"[{separator.join(map(str, data))}]"
    assert read_dump(text).blocks == [data]
    assert measure_peak_memory(lambda: read_dump(text)) < 4 * len(text)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("start", "piece", "end"),
    [
        ("[", "1, ", "]"),
        ("", "{0x1, 0x2} ", ""),
        ("", "a: ", ""),
        ("bytes: ", "0x00 ", ""),
        ("", "f(1,", '"\\0", 1'),
        ("", "a ", "\\x0000z"),
        ("", "[", ""),
        ("", "= ", ""),
        ("", "1", " [1, 2]"),
        ("", "a+", " [1, 2]"),
        ("", "<<1", ""),
        ("", "00 ", ""),
        ("", "A", " ?"),
        ("00000000: ", "0001 ", ""),
        ("'\\0'", " /*", ""),
    ],
)
def test_paste_is_read_in_linear_time(start, piece, end):
    def read_or_reject(text):
        with suppress(DumpError):
            read_dump(text)

    assert grows_in_proportion(lambda size: start + piece * size + end, read_or_reject, size=2000)

"""The commands say how they have read pasted text, and name its other likely reading if the bytes do not decode."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.captures.dump_samples import DUMPS
from tests.support.captures.conversations import build_conversation, build_pcap
from tests.support.codec.command_runs import FRAME, NAME, Capture, run_failing

each_command = pytest.mark.parametrize("command", ["explain", "decode"])


def list_notes(capsys: Capture, exit_code: int, *arguments: str) -> list[str]:
    assert main(arguments) == exit_code
    return capsys.readouterr().err.splitlines()


@each_command
@pytest.mark.parametrize(
    "text", ["0000270600", "00 00 27 06 00", "00002706 00", "0x0000270600", "00:00:27:06:00", '"0000270600"']
)
def test_plain_hex_gets_no_note(capsys: Capture, command: str, text: str) -> None:
    assert list_notes(capsys, 0, command, NAME, "0", text) == []


def test_binary_input_gets_no_note(capsys: Capture, tmp_path: Path) -> None:
    path = tmp_path / "frame.bin"
    path.write_bytes(bytes.fromhex(FRAME))
    assert list_notes(capsys, 0, "explain", "--file", str(path)) == []


@each_command
@pytest.mark.parametrize(
    ("text", "form"),
    [
        ("[0, 0, 27, 6, 0]", "a list of decimal numbers"),
        ("{0, 0, 0x27, 6, 0}", "those with 0x are hex"),
        ("AAAnBgA=", "base64"),
        (r"b'\x00\x00\x27\x06\x00'", "a string"),
        ("<Buffer 00 00 27 06 00>", "Node.js"),
        ("00000000: 0000 2706 00  ..'..", "a dump in rows"),
    ],
)
def test_text_that_decodes_gets_only_its_reading(capsys: Capture, command: str, text: str, form: str) -> None:
    (note,) = list_notes(capsys, 0, command, NAME, "0", text)
    assert note.startswith("kafkaproto: DATA: read as ")
    assert form in note
    assert note.endswith(": 5 bytes")


def test_words_of_od_that_a_shell_has_split_are_said_to_be_read_in_order(capsys: Capture) -> None:
    (note,) = list_notes(capsys, 0, "explain", "UnregisterBrokerResponse", "0", *["0000", "0100", "0000", "0000"])
    assert "in the order written" in note


@each_command
@pytest.mark.parametrize(
    ("text", "other_reading"),
    [
        ("b'0000270600'", "the string may hold hex"),
        ("b'AAAnBgA='", "the string may hold base64"),
        (r"b'AAAnBgA=\n'", "the string may hold base64"),
        ("[0, 0, 27, 6]", "the numbers may be hex"),
        ("0000 0627 0000", "words with swapped bytes"),
    ],
)
def test_text_that_does_not_decode_gets_its_other_reading(
    capsys: Capture, command: str, text: str, other_reading: str
) -> None:
    first, *_, last = list_notes(capsys, 1, command, NAME, "0", text)
    assert "read as" in first
    assert other_reading in last


def test_unrecognized_string_gets_its_other_reading(capsys: Capture) -> None:
    assert "the string may hold hex" in list_notes(capsys, 1, "explain", f"b'{FRAME}'")[-1]


@pytest.mark.parametrize("text", [r"b'\x00\x00'", "b''", "[0, 0, 200, 6]", "[0, 0, 1, 6]", "AAAnBg=="])
def test_text_with_only_one_reading_gets_no_other(capsys: Capture, text: str) -> None:
    (note,) = list_notes(capsys, 1, "explain", NAME, "0", text)
    assert "read as" in note


def test_base64_in_quotes_is_named_in_the_error(capsys: Capture) -> None:
    assert "if it is base64, remove the quotes" in run_failing(capsys, 1, "explain", NAME, "0", '"AAAnBgA="')


@pytest.mark.parametrize("name", ["hexdump-C.txt", "tcpdump-x.txt", "wireshark-follow.txt"])
def test_dump_with_no_break_spaces_is_read_like_the_original(capsys: Capture, name: str) -> None:
    text = (DUMPS / name).read_text("utf-8")
    assert main(["explain", text]) == 0
    expected = capsys.readouterr()
    assert main(["explain", text.replace(" ", "\N{NO-BREAK SPACE}")]) == 0
    assert capsys.readouterr() == expected


@pytest.mark.parametrize("name", ["capture.pcap", "traffic"], ids=["not a dump", "valid base64"])
def test_name_of_a_file_gets_the_option_that_reads_it(
    capsys: Capture, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.chdir(tmp_path)
    assert "--file" not in "".join(list_notes(capsys, 1, "explain", name))
    Path(name).write_bytes(build_pcap(build_conversation(1)))
    assert list_notes(capsys, 1, "explain", name)[-1].endswith("is the name of a file; to read the file, use --file")

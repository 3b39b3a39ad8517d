"""A log with bytes that are not text in its encoding is not checked, and a healthy log raises no doubt."""

import codecs
import random

import pytest

from kafkaupgrade.commands import kafka_upgrade
from kafkaupgrade.inspection.client_evidence import log_blocks
from tests.support.commands.in_process import run
from tests.support.upgrade.logs import RECORDED_LOG, build_error, build_line, list_ids, read

ACCEPTED = build_line(api=(0, 9))
NAME = "café-注文-🙂"
FOREIGN = build_line("NAME", api=(0, 9)).replace("NAME", NAME)
SENTENCE = "接続が切れました。" * 10
NOT_CHECKED = 3
"""The exit code of ``clients``."""


def has_stray_bytes(evidence):
    return any("not text in UTF-" in gap for gap in evidence.files[0].gaps)


@pytest.mark.parametrize(("first", "second"), [("utf-16", "utf-8"), ("utf-8", "utf-16"), ("utf-8", "utf-16-le")])
def test_command_does_not_pass_old_clients_that_were_appended_in_another_encoding(tmp_path, first, second):
    path = tmp_path / "kafka-request.log"
    path.write_bytes(ACCEPTED.encode(first) + RECORDED_LOG.read_text().encode(second))

    result = run(kafka_upgrade.main, "clients", "--release-version", "4.0", path)

    assert result.code == NOT_CHECKED
    assert f"not text in {first.upper()}" in " ".join(result.out.split())


@pytest.mark.parametrize("block_bytes", [7, 300, log_blocks.BLOCK_BYTES])
@pytest.mark.parametrize("part", [build_line(), "\n".join(build_error((0, 2)))], ids=["request", "error"])
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("utf-16", "utf-8"),
        ("utf-16", "utf-16-be"),
        ("utf-16", "utf-32"),
        ("utf-8", "utf-16-le"),
        ("utf-8", "utf-16-be"),
        ("utf-8", "utf-32-le"),
    ],
)
def test_single_entry_in_another_encoding_is_not_checked(tmp_path, monkeypatch, first, second, part, block_bytes):
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", block_bytes)

    assert has_stray_bytes(read(tmp_path, (ACCEPTED * 3).encode(first) + part.encode(second)))


@pytest.mark.parametrize(
    "data",
    [
        pytest.param(ACCEPTED.replace("app", "café").encode("latin-1"), id="Latin-1"),
        pytest.param(f"{ACCEPTED}\ud800\n".encode("utf-16", "surrogatepass"), id="half of a surrogate pair"),
        pytest.param(ACCEPTED.encode("utf-16")[:-1] + build_line().encode("utf-16-le"), id="a lost byte of UTF-16"),
    ],
)
def test_log_with_invalid_text_is_not_checked(tmp_path, data):
    assert has_stray_bytes(read(tmp_path, data))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_old_client_before_stray_bytes_is_still_named(tmp_path, seed, encoding):
    evidence = read(tmp_path, build_line().encode(encoding) + random.Random(seed).randbytes(50_000))

    assert (list_ids(evidence), has_stray_bytes(evidence)) == (["app"], True)


@pytest.mark.extended
@pytest.mark.parametrize("block_bytes", [7, log_blocks.BLOCK_BYTES])
@pytest.mark.parametrize(
    ("mark", "encoding"),
    [
        (b"", "utf-8"),
        (codecs.BOM_UTF8, "utf-8"),
        (codecs.BOM_UTF16_LE, "utf-16-le"),
        (codecs.BOM_UTF16_BE, "utf-16-be"),
    ],
)
def test_healthy_log_may_end_at_any_byte_of_a_character(tmp_path, monkeypatch, mark, encoding, block_bytes):
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", block_bytes)
    # Two files that were joined have a second mark.
    whole = (mark + f"{FOREIGN}WARN {SENTENCE} \ufffd\n".encode(encoding)) * 2
    last_line = NAME.encode(encoding)

    for size in range(len(last_line) + 1):
        assert read(tmp_path, whole + last_line[:size]).is_complete, size


def test_runtime_may_split_a_line_within_a_character(tmp_path):
    line = build_line(api=(0, 9), response="NAME").replace("NAME", NAME).encode()
    start = line.index(NAME.encode())

    for size in range(start, start + len(NAME.encode())):
        text = b"2026-03-04T05:06:07Z stdout P %s\n2026-03-04T05:06:07Z stdout F %s" % (line[:size], line[size:])
        assert read(tmp_path, text).is_complete, size


def test_export_of_a_journal_may_have_binary_lengths(tmp_path):
    messages = [ACCEPTED.rstrip().encode().ljust(size) for size in range(1024, 1280)]
    entries = [b"_PID=7\nMESSAGE\n%s%s\n\n" % (len(message).to_bytes(8, "little"), message) for message in messages]

    assert read(tmp_path, b"".join(entries)).is_complete

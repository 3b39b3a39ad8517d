"""``dump-log --print-data-log`` hides what may be secret metadata, in a file that is not recognized as metadata."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.records import Record, encode_batch
from kafkaproto.records.segment import segment_name

CONFIG = b"\x01\x04\x00\x04\x021\x11ssl.key.password\x08hunter2\x00"
SECRET_RECORDS = {
    "intact": Record(CONFIG),
    "truncated": Record(CONFIG[:-1]),
    "truncated, with a key": Record(CONFIG[:-1], key=b"k"),
    "overlong": Record(CONFIG + b"\x00"),
    "later version": Record(b"\x01\x04\x63" + CONFIG[3:]),
    "later frame version": Record(b"\x02" + CONFIG[1:]),
    "later frame version and version": Record(b"\x02\x04\x01" + CONFIG[3:]),
    "earlier frame version, truncated": Record(b"\x00" + CONFIG[1:-1]),
    "damaged SCRAM record, with a key": Record(b"\x01\x0b" + CONFIG[2:], key=b"k"),
    "unknown type": Record(b"\x01\x7f" + CONFIG[2:]),
    "unknown tag": Record(b"\x01\x04\x00\x04\x021\x02a\x00\x01\x05\x07hunter2"),
}


def write_record(directory: Path, record: Record) -> Path:
    path = directory / segment_name(0)
    path.write_bytes(encode_batch([record]))
    return path


@pytest.mark.parametrize("output_format", ["text", "json"])
@pytest.mark.parametrize("name", SECRET_RECORDS)
def test_possible_config_is_shown_only_on_request(tmp_path: Path, dump, name: str, output_format: str) -> None:
    arguments = (write_record(tmp_path, SECRET_RECORDS[name]), "--print-data-log", "--format", output_format)
    code, lines, errors = dump(*arguments)
    assert code == 0
    assert "hunter2" not in "".join(lines)
    assert "hidden: 1 value" in errors
    assert "hunter2" in "".join(dump(*arguments, "--show-secrets").lines)


@pytest.mark.parametrize(
    "record",
    [
        Record(b"\x01ordinary text"),
        Record((1).to_bytes(8, "little")),
        Record(b"\x02\x04ordinary text"),
        pytest.param(Record(b"\x02\x04\x0ahello\x00\x00"), id="Avro"),
        pytest.param(Record(b"\x00\x04" + bytes(20), key=b"k"), id="coordinator value"),
    ],
)
def test_ordinary_value_is_shown(tmp_path: Path, dump, record: Record) -> None:
    lines = dump(write_record(tmp_path, record), "--print-data-log").lines
    assert "payload: " in lines[-1]
    assert "[hidden]" not in lines[-1]

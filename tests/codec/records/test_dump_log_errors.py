"""Tests the messages and exit codes of ``kafkaproto dump-log`` when it cannot dump all of its input.

``dump`` runs the command. FEATURE is a metadata record, and FEATURE_TEXT is its text form. Each ``*_AT`` constant is
the position of a field in a batch.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.records.segment import segment_name
from kafkaproto.tools.inspect import dump_log
from tests.codec.records.dump_samples import FEATURE, FEATURE_TEXT, build_batch, write_log
from tests.support.codec.record_samples import COUNT_AT, CRC_AT, LEADER_EPOCH_AT, LENGTH_AT, RECORDS_AT

SIGPIPE_EXIT_CODE = 141


@pytest.fixture
def torn_log(tmp_path: Path) -> tuple[Path, int]:
    """A segment of two equal batches without its last byte, and the size of a whole batch."""
    path = write_log(tmp_path, build_batch(FEATURE), build_batch(FEATURE))
    batch_size = path.stat().st_size // 2
    path.write_bytes(path.read_bytes()[:-1])
    return path, batch_size


def test_truncated_tail_is_reported_with_its_size(torn_log, dump) -> None:
    path, batch_size = torn_log
    code, lines, err = dump(path)
    assert code == 1
    assert lines[-1] == f"Found {batch_size - 1} invalid bytes at the end of {path.name}"
    assert err.startswith(f"dump-log: {path}: at byte {batch_size}: ")
    assert f"but only {batch_size - 1} are left" in err
    drops = f"drops the {batch_size - 1} bytes from byte {batch_size} on"
    assert err.splitlines()[1] == f"dump-log: {path}: a crash can leave this; a node that starts {drops}"


def test_json_counts_the_bytes_of_a_truncated_tail(torn_log, dump) -> None:
    path, batch_size = torn_log
    end = json.loads(dump(path, "--format", "json").lines[-1])["end"]
    assert end["validBytes"] == batch_size
    assert end["invalidBytes"] == batch_size - 1
    assert len(end["faults"]) == 1


def test_truncated_tail_beyond_max_bytes_is_not_an_error(torn_log, dump) -> None:
    path, batch_size = torn_log
    code, lines, err = dump(path, "--max-bytes", batch_size + 5)
    assert code == 0
    assert len(lines) == 4, "two headings, and the first batch with its record"
    assert err == f"dump-log: {path}: skipped {batch_size - 1} bytes from byte {batch_size} on (--max-bytes)\n"


def test_invalid_checksum_is_reported_and_later_batches_are_shown(tmp_path: Path, dump) -> None:
    path = write_log(tmp_path, build_batch(FEATURE), build_batch(FEATURE))
    data = bytearray(path.read_bytes())
    data[CRC_AT + 3] ^= 1
    path.write_bytes(bytes(data))
    code, lines, err = dump(path)
    assert code == 1
    assert [line.rpartition(" ")[2] for line in lines if "isvalid" in line] == ["false", "true"]
    assert "at byte 0: the checksum is" in err
    assert f"and from byte {len(data) // 2} on there are valid batches; no crash leaves this" in err
    assert sum(FEATURE_TEXT in line for line in lines) == 2


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        pytest.param(lambda data: b"\0" * 100 + data, "a length of 0 bytes", id="leading zeros"),
        pytest.param(
            lambda data: data[:LENGTH_AT] + b"\xff" * 4 + data[LEADER_EPOCH_AT:],
            "less than a header's",
            id="negative length",
        ),
        pytest.param(lambda data: data[:COUNT_AT] + b"\xff" * 4 + data[RECORDS_AT:], "-1 records", id="negative count"),
        pytest.param(
            lambda data: data[:COUNT_AT] + b"\x7f" * 4 + data[RECORDS_AT:], "records, but there are", id="huge count"
        ),
    ],
)
def test_corrupt_file_reports_position_and_reason(
    tmp_path: Path, dump, change: Callable[[bytes], bytes], reason: str
) -> None:
    path = write_log(tmp_path, build_batch(FEATURE))
    path.write_bytes(change(path.read_bytes()))
    code, _, err = dump(path)
    assert code == 1
    assert err.startswith(f"dump-log: {path}: at byte 0: ")
    assert reason in err


def test_missing_file_is_an_error(tmp_path: Path, dump) -> None:
    code, lines, err = dump(tmp_path / segment_name(0))
    assert code == 1
    assert lines == []
    assert "No such file" in err


def test_checkpoint_file_is_skipped(tmp_path: Path, dump) -> None:
    (tmp_path / "leader-epoch-checkpoint").write_text("0\n0\n")
    code, lines, err = dump(tmp_path / "leader-epoch-checkpoint")
    assert code == 0
    assert lines == []
    assert "skipped" in err


def test_missing_argument_is_a_usage_error() -> None:
    with pytest.raises(SystemExit) as caught:
        dump_log.main([])
    assert caught.value.code == 2


def test_partial_index_entry_is_an_error(tmp_path: Path, dump) -> None:
    path = tmp_path / "00000000000000000100.index"
    path.write_bytes(bytes(7))  # An entry has eight bytes.
    assert dump(path).code == 1


def test_closed_pipe_ends_the_command_quietly(tmp_path: Path) -> None:
    """The log is long enough for its dump to fill the pipe."""
    path = write_log(tmp_path, build_batch(*[FEATURE] * 5000))
    code = "import sys; from kafkaproto.tools.inspect.dump_log import main; sys.exit(main(sys.argv[1:]))"
    command = [sys.executable, "-c", code, str(path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.readline()
        process.stdout.close()
        assert process.stderr.read() == b""
    assert process.returncode == SIGPIPE_EXIT_CODE

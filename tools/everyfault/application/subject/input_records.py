"""The records that each run finds in its input topic."""

from __future__ import annotations

import time
from os import PathLike
from typing import NamedTuple

from everyfault.application.model.settings import JSONL, NUMBERED_COUNT, DeliverySettings
from everyfault.application.subject.json_records import RecordContent, parse_record
from everyfault.application.subject.key_hash import hash_key
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.text_files import TextFileError, read_text_file
from kafkaproto.records import Header

_RECORD_OVERHEAD = 8


class InputRecord(NamedTuple):
    """A record of the input. Its partition is ``slot`` modulo the number of partitions."""

    key: bytes | None
    value: bytes | None
    timestamp: int
    line_number: int
    slot: int
    headers: tuple[Header, ...] = ()

    @property
    def size(self) -> int:
        """The approximate number of bytes that the record takes in a record batch."""
        fragments = [self.key, self.value, *(fragment for header in self.headers for fragment in header)]
        return _RECORD_OVERHEAD + sum(len(fragment) for fragment in fragments if fragment is not None)


def load_input_records(settings: DeliverySettings, topic_index: int = 0) -> list[InputRecord]:
    """Return a record for each line of ``--input`` that is not blank, or else numbered records. Raises `OptionError`.

    All runs share one timestamp, since an application may copy the timestamp into its output. The numbered values
    continue from one input topic to the next (1 to 20, then 21 to 40), so that they stay distinct in a merged output.
    The keys are the same in each topic, as a join requires.
    """
    if settings.input is None:
        lines = [str(topic_index * NUMBERED_COUNT + number) for number in range(1, NUMBERED_COUNT + 1)]
    else:
        lines = _read_lines(settings.input)
    timestamp = int(time.time() * 1000)
    records: list[InputRecord] = []
    for number, line in enumerate(lines, start=1):
        if line.strip():
            key, value, headers = _parse_line(line, number, settings)
            slot = choose_slot(key, len(records), settings)
            records.append(InputRecord(key, value, timestamp, number, slot, headers))
    return records


def choose_slot(key: bytes | None, position: int, settings: DeliverySettings) -> int:
    """Return the number that, modulo the partition count, gives the partition of a record.

    The number is the hash of the key if the input is partitioned by key, and otherwise the record's ``position`` in the
    input.
    """
    return hash_key(key) if settings.has_keyed_input and key is not None else position


def _parse_line(line: str, number: int, settings: DeliverySettings) -> RecordContent:
    if settings.input_format != JSONL:
        key, value = _split_line(line, number, settings)
        return RecordContent(key.encode(), value.encode())
    try:
        return parse_record(line)
    except ValueError as error:
        raise OptionError(f"--input {settings.input}: line {number}: {error}") from None


def _split_line(line: str, number: int, settings: DeliverySettings) -> tuple[str, str]:
    """Return the key and the value of the record for one line of text input."""
    if settings.keys is not None:
        return str((number - 1) % settings.keys + 1), line
    if settings.key_separator is None:
        return str(number), line
    key, separator, value = line.partition(settings.key_separator)
    if not separator:
        raise OptionError(
            f"--input {settings.input}: line {number} lacks the --key-separator {settings.key_separator!r}"
        )
    return key, value


def _read_lines(path: str | PathLike[str]) -> list[str]:
    try:
        # splitlines() would also split at the separators that a JSON string may contain.
        return read_text_file(path, kind="a file of input records").split("\n")
    except OSError as error:
        raise OptionError(f"--input {path}: {error.strerror}") from None
    except TextFileError as error:
        raise OptionError(f"--input {path}: {error}") from None

"""``kafkaproto dump-log``: what is in log segments and snapshots, as text or JSON.

The lines of text are those of Kafka 4.4's ``kafka-dump-log``, so that the two can be compared. The only addition is a
marker at the end of the line, if a registration was marked by a decommission. JSON has one object on each line: a
file, a batch, a record, an entry of an index, or the end of a file.

Secrets are hidden unless ``--show-secrets`` is given, and counted on stderr. For a damaged segment, stderr reports
whether a crash could be the cause.

The exit code is 1 for an unreadable or damaged file, with its name, position and error on stderr, and 2 for invalid
arguments.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.errors import KafkaProtoError
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.errors import BatchCutShortError, BatchError, FileError, LogError
from kafkaproto.records.indexes import read_index, read_time_index
from kafkaproto.records.legacy import LegacyBatch
from kafkaproto.records.segment import (
    INDEX_SUFFIX,
    SEGMENT_SUFFIX,
    TIME_INDEX_SUFFIX,
    BatchFile,
    recover_segment,
    segment_base_offset,
)
from kafkaproto.records.snapshot import SNAPSHOT_SUFFIX
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import DiscreetParser, add_format
from kafkaproto.tools.inspect.dump_output import JsonOutput, Output, TextOutput
from kafkaproto.tools.inspect.dump_records import Renderer, with_static_configs
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.runner import print_error, run_printing

_NAME = "dump-log"
_TOPIC_DECODERS = {
    "--offsets-decoder": "__consumer_offsets",
    "--transaction-log-decoder": "__transaction_state",
    "--share-group-state-decoder": "__share_group_state",
}


def build_parser() -> argparse.ArgumentParser:
    """The command's argument parser."""
    parser = DiscreetParser(
        prog="kafkaproto dump-log", description="Show what is in log segments, snapshots and their indexes."
    )
    parser.add_argument("paths", nargs="*", type=Path, metavar="FILE", help="a file, or a partition's directory")
    parser.add_argument(
        "--files", action="append", default=[], metavar="FILE,...", help="the same, as kafka-dump-log takes them"
    )
    add_format(parser, "one object a line")
    decoders = parser.add_mutually_exclusive_group()
    for flag, topic in _TOPIC_DECODERS.items():
        decoders.add_argument(flag, dest="topic", action="store_const", const=topic, help=f"decode records of {topic}")
    decoders.add_argument(
        "--cluster-metadata-decoder",
        action="store_true",
        help=f"records are cluster metadata; assumed for snapshots and in directories named {METADATA_PARTITION}",
    )
    parser.add_argument("--deep-iteration", action="store_true", help="show each record of a batch")
    parser.add_argument("--print-data-log", action="store_true", help="show each record with its key and value")
    parser.add_argument("--skip-record-metadata", action="store_true", help="show only the keys and values of records")
    parser.add_argument(
        "--max-bytes", type=int, default=None, metavar="N", help="read only the first N bytes of a file"
    )
    parser.add_argument(
        "--max-decompressed-bytes", type=int, default=DECOMPRESSED_LIMIT, metavar="N",
        help="maximum decompressed size of a batch (%(default)s)",
    )  # fmt: skip
    parser.add_argument("--schemas", type=Path, metavar="PATH", help="use the definitions in this directory or jar")
    add_show_secrets(parser)
    # A released abbreviation, which --share-group-state-decoder would make ambiguous.
    parser.add_argument("--sh", dest="show_secrets", action="store_true", help=argparse.SUPPRESS)
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser = build_parser()
    options = parser.parse_args(argv)
    paths = [*options.paths, *(Path(name) for names in options.files for name in names.split(",") if name)]
    if not paths:
        parser.error("no file is given")
    return run_printing(lambda: _dump_all(paths, options))


def _dump_all(paths: Sequence[Path], options: argparse.Namespace) -> int:
    output: Output = (
        JsonOutput() if options.format == "json" else TextOutput(with_metadata=not options.skip_record_metadata)
    )
    try:
        codec = SchemaSet.from_path(options.schemas) if options.schemas else with_static_configs()
        faults = [_dump(file, options, codec, output) for path in paths for file in _files(path)]
    except BrokenPipeError:
        raise
    except (OSError, KafkaProtoError) as error:
        print_error(_NAME, str(error))
        return 1
    return int(any(faults))


def _files(path: Path) -> Iterator[Path]:
    """The file itself. For a directory, its snapshots and then its segments, in the order of their offsets."""
    if not path.is_dir():
        yield path
        return
    for suffix in (SNAPSHOT_SUFFIX, SEGMENT_SUFFIX):
        yield from sorted(path.glob(f"*{suffix}"))


def _dump(path: Path, options: argparse.Namespace, codec: SchemaSet, output: Output) -> bool:
    """Dump one file. Returns whether it had errors."""
    try:
        if path.suffix in {INDEX_SUFFIX, TIME_INDEX_SUFFIX}:
            _dump_index(path, output)
            return False
        if path.suffix not in {SEGMENT_SUFFIX, SNAPSHOT_SUFFIX}:
            print_error(_NAME, f"{path}: neither a segment nor a snapshot nor an index, left out")
            return False
        return _dump_batches(path, options, codec, output)
    except BrokenPipeError:
        raise
    except (OSError, FileError) as error:
        print_error(_NAME, str(error))
        return True


def _dump_index(path: Path, output: Output) -> None:
    output.file(path)
    for entry in read_index(path) if path.suffix == INDEX_SUFFIX else read_time_index(path):
        output.index_entry(entry._asdict())


def _dump_batches(path: Path, options: argparse.Namespace, codec: SchemaSet, output: Output) -> bool:
    is_metadata = (
        options.cluster_metadata_decoder
        or path.suffix == SNAPSHOT_SUFFIX
        or path.absolute().parent.name == METADATA_PARTITION
    )
    decodes = is_metadata or options.topic is not None
    renderer = Renderer(codec if decodes else None, show_secrets=options.show_secrets, topic=options.topic)
    contents = decodes or options.print_data_log
    broken: list[str] = []

    def report(position: int, reason: str) -> None:
        broken.append(reason)
        # If both go to one terminal, this comes after what stdout has shown so far.
        sys.stdout.flush()
        print_error(_NAME, f"{path}: at byte {position}: {reason}")

    with BatchFile(path, verify=False, limit=options.max_decompressed_bytes, legacy=True) as file:
        output.file(path)
        if options.max_bytes is not None:
            file.size = min(file.size, options.max_bytes)
        while True:
            position = file.position
            try:
                batch = file.read()
            except BatchCutShortError as error:
                # If only a part of the file is read, its last batch may be cut short.
                if options.max_bytes is None:
                    report(position, str(error))
                break
            except BatchError as error:
                report(position, str(error))
                break
            if batch is None:
                break
            output.batch(position, batch)
            if not batch.is_valid:
                report(position, f"the checksum is {batch.checksum}, the header says {batch.crc}")
            if payloads := renderer.plain_payloads(batch):
                output.plain_records(payloads)
            elif contents or options.deep_iteration:
                for reason in _dump_records(batch, renderer, contents, output):
                    report(position, reason)
        invalid = 0 if options.max_bytes is not None else file.size - file.position
        output.end(path, file.position, invalid, broken)
    sys.stdout.flush()
    if broken and options.max_bytes is None and segment_base_offset(path) is not None:
        _report_recovery(path)
    report_hidden(_NAME, renderer.hidden)
    return bool(broken)


def _report_recovery(path: Path) -> None:
    """Report whether a crash could have caused the damage, which a node then drops at startup."""
    try:
        found = recover_segment(path, truncate=False, legacy=True)
    except LogError as error:
        print_error(_NAME, f"{error}; no crash leaves this")
    else:
        if found.dropped_bytes:
            dropped = f"the {found.dropped_bytes} bytes from byte {found.valid_bytes} on"
            print_error(_NAME, f"{path}: a crash can leave this; a node that starts drops {dropped}")


def _dump_records(batch: RecordBatch, renderer: Renderer, contents: bool, output: Output) -> Iterator[str]:
    """Dump the records of a batch. Yields their errors."""
    try:
        for message in batch.messages() if isinstance(batch, LegacyBatch) else (None,):
            for number, record in enumerate(message or batch):
                shown = renderer.render(batch, number, record, contents=contents)
                shown.message = message
                output.record(batch, shown)
                if shown.error:
                    yield f"the record with offset {record.offset}: {shown.error}"
    except BatchError as error:
        yield str(error)

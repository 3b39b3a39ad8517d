"""``kafkaproto dump-log``: what is in log segments, snapshots, indexes and producer snapshots, as text or JSON.

The lines of text are those of Kafka 4.4's ``kafka-dump-log``, so that the two can be compared. The only addition is a
marker at the end of the line, if a registration was marked by a decommission. JSON has one object on each line: a
file, a batch, a record, an entry of an index or of a producer snapshot, or the end of a file of batches.

Secrets are hidden unless ``--show-secrets`` is given, and counted on stderr. For a damaged segment, stderr reports
whether a crash could be the cause. It also counts the files, bytes and fields that are skipped.

The exit code is 1 for a missing, unreadable or damaged file, with its name, position and error on stderr, and 2 for
invalid arguments.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.errors import KafkaProtoError
from kafkaproto.records.batch import COMPRESSION_MASK, RecordBatch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import BatchCutShortError, BatchError, FileError, LogError
from kafkaproto.records.legacy import LegacyBatch
from kafkaproto.records.segment import (
    BatchFile,
    recover_segment,
    segment_base_offset,
)
from kafkaproto.records.snapshot import SNAPSHOT_SUFFIX
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import DiscreetParser, add_format
from kafkaproto.tools.inspect.dump_entries import ENTRY_READERS
from kafkaproto.tools.inspect.dump_files import BATCH_SUFFIXES, TOOL, Omissions, list_files, report
from kafkaproto.tools.inspect.dump_output import JsonOutput, Output, TextOutput
from kafkaproto.tools.inspect.dump_records import Renderer, with_static_configs
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.output_errors import is_output_error
from kafkaproto.tools.runner import run_printing

_TOPIC_DECODERS = {
    "--offsets-decoder": "__consumer_offsets",
    "--transaction-log-decoder": "__transaction_state",
    "--share-group-state-decoder": "__share_group_state",
}


def build_parser() -> argparse.ArgumentParser:
    """The command's argument parser."""
    parser = DiscreetParser(
        prog="kafkaproto dump-log",
        description="Show what is in log segments, snapshots, indexes and producer snapshots.",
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
    omissions = Omissions()
    try:
        codec = SchemaSet.from_path(options.schemas) if options.schemas else with_static_configs()
        files = (file for path in paths for file in list_files(path, omissions))
        faults = [_dump(file, options, codec, output, omissions) for file in files]
    except (OSError, KafkaProtoError) as error:
        if is_output_error(error):
            raise
        report(str(error))
        return 1
    omissions.summarize()
    return int(any(faults))


def _dump(path: Path, options: argparse.Namespace, codec: SchemaSet, output: Output, omissions: Omissions) -> bool:
    """Dump one file. Returns whether it had errors."""
    omissions.count_file()
    try:
        if path.suffix in BATCH_SUFFIXES:
            return _dump_batches(path, options, codec, output, omissions)
        if path.suffix in ENTRY_READERS:
            _dump_entries(path, output, omissions)
        else:
            omissions.skip_file(path)
    except (OSError, FileError) as error:
        if is_output_error(error):
            raise
        report(str(error))
        return True
    return False


def _dump_entries(path: Path, output: Output, omissions: Omissions) -> None:
    path.stat()  # a missing file gets no heading
    output.file(path)
    for entry in ENTRY_READERS[path.suffix](path, omissions):
        output.index_entry(entry)


def _dump_batches(
    path: Path, options: argparse.Namespace, codec: SchemaSet, output: Output, omissions: Omissions
) -> bool:
    is_metadata = (
        options.cluster_metadata_decoder
        or path.suffix == SNAPSHOT_SUFFIX
        or path.absolute().parent.name == METADATA_PARTITION
    )
    decodes = is_metadata or options.topic is not None
    renderer = Renderer(codec if decodes else None, show_secrets=options.show_secrets, topic=options.topic)
    contents = decodes or options.print_data_log
    broken: list[str] = []

    def report_damage(position: int, reason: str) -> None:
        broken.append(reason)
        report(f"{path}: at byte {position}: {reason}")

    with BatchFile(path, verify=False, limit=options.max_decompressed_bytes, legacy=True) as file:
        output.file(path)
        file_size = file.size
        is_partial = options.max_bytes is not None and options.max_bytes < file_size
        if is_partial:
            file.size = options.max_bytes
        while True:
            position = file.position
            try:
                batch = file.read()
            except BatchCutShortError as error:
                # If only a part of the file is read, its last batch may be cut short.
                if not is_partial:
                    report_damage(position, str(error))
                break
            except BatchError as error:
                report_damage(position, str(error))
                break
            if batch is None:
                break
            output.batch(position, batch)
            if not batch.is_valid:
                report_damage(position, _describe_checksum(batch))
            if batch.attributes & COMPRESSION_MASK and (unsupported := describe_unsupported_compression(batch)):
                report_damage(position, unsupported)
            if payloads := renderer.plain_payloads(batch):
                output.plain_records(payloads)
            elif contents or options.deep_iteration:
                for reason in _dump_records(batch, renderer, contents, output):
                    report_damage(position, reason)
        invalid = 0 if is_partial else file.size - file.position
        output.end(path, file.position, invalid, broken)
    sys.stdout.flush()
    if is_partial:
        omissions.skip_bytes(path, file_size - file.position, f"from byte {file.position} on (--max-bytes)")
    if broken and not is_partial and segment_base_offset(path) is not None:
        _report_recovery(path)
    omissions.skip_bytes(path, renderer.trailing_bytes, "after the messages in records")
    omissions.skip_tags(path, renderer.unknown_tags)
    report_hidden(TOOL, renderer.hidden)
    return bool(broken)


def _describe_checksum(batch: RecordBatch) -> str:
    return f"the checksum is {batch.checksum}, the header says {batch.crc}"


def _report_recovery(path: Path) -> None:
    """Report whether a crash could have caused the damage, which a node then drops at startup."""
    try:
        found = recover_segment(path, truncate=False, legacy=True)
    except LogError as error:
        report(f"{error}; no crash leaves this")
    else:
        if found.dropped_bytes:
            dropped = f"the {found.dropped_bytes} bytes from byte {found.valid_bytes} on"
            report(f"{path}: a crash can leave this; a node that starts drops {dropped}")


def _dump_records(batch: RecordBatch, renderer: Renderer, contents: bool, output: Output) -> Iterator[str]:
    """Dump the records of a batch. Yields their errors."""
    try:
        for message in batch.messages() if isinstance(batch, LegacyBatch) else (None,):
            for number, record in enumerate(message or batch):
                shown = renderer.render(batch, number, record, contents=contents)
                shown.message = message
                output.record(batch, shown)
                if message is not None and message is not batch and not message.is_valid:
                    yield f"the record with offset {record.offset}: {_describe_checksum(message)}"
                if shown.error:
                    yield f"the record with offset {record.offset}: {shown.error}"
    except BatchError as error:
        yield str(error)

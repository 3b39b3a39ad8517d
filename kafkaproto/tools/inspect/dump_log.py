"""``kafkaproto dump-log``: print log segments, snapshots, indexes and producer snapshots, as text or JSON.

The text lines are those of Kafka 4.4's ``kafka-dump-log``, so that the two outputs can be compared. The only addition
is a marker at the end of the line for a decommissioned controller's registration. JSON has one object on each line: a
file, a batch, a record, an entry of an index or of a producer snapshot, or the end of a file of batches.

Secrets are hidden unless ``--show-secrets`` is given, and counted on stderr. For a damaged segment, stderr reports
whether a crash could be the cause. It also counts the files, bytes and fields that are skipped.

The exit code is 1 for a missing, unreadable or damaged file, with its name, position and error on stderr, and 2 for
invalid arguments.

Kafka's tool differs in three cases: it exits with 0 for a damaged producer snapshot, ignores the truncated last entry
of a ``.txnindex``, and throws an exception for a negative ``--max-bytes``, which here skips the file.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.errors import KafkaProtoError
from kafkaproto.records.batch import COMPRESSION_MASK, RecordBatch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import BatchCutShortError, BatchError, FileError, LogError
from kafkaproto.records.legacy import LegacyBatch
from kafkaproto.records.segment import BatchFile, recover_segment, segment_base_offset
from kafkaproto.records.snapshot import SNAPSHOT_SUFFIX
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import FAILURE, DiscreetParser
from kafkaproto.tools.inspect.dump_entries import ENTRY_READERS
from kafkaproto.tools.inspect.dump_files import BATCH_SUFFIXES, TOOL, Omissions, list_files, report
from kafkaproto.tools.inspect.dump_output import JsonOutput, Output, TextOutput
from kafkaproto.tools.inspect.dump_records import Renderer, with_static_configs
from kafkaproto.tools.inspect.secret_values import add_show_secrets, report_hidden
from kafkaproto.tools.output_errors import is_output_error
from kafkaproto.tools.output_format import add_format
from kafkaproto.tools.runner import SUCCESS, run_printing

_TOPIC_DECODERS = {
    "--offsets-decoder": "__consumer_offsets",
    "--transaction-log-decoder": "__transaction_state",
    "--share-group-state-decoder": "__share_group_state",
}


def build_parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
    parser = DiscreetParser(
        prog="kafkaproto dump-log",
        description="Show what is in log segments, snapshots, indexes and producer snapshots.",
    )
    parser.add_argument("paths", nargs="*", type=Path, metavar="FILE", help="a file, or a partition's directory")
    parser.add_argument(
        "--files", action="append", default=[], metavar="FILE,...", help="the files, as kafka-dump-log takes them"
    )
    add_format(parser, json_is="one object a line")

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
        "--max-decompressed-bytes",
        type=int,
        default=DECOMPRESSED_LIMIT,
        metavar="N",
        help="maximum decompressed size of a batch (%(default)s)",
    )
    parser.add_argument("--schemas", type=Path, metavar="PATH", help="use the definitions in this directory or jar")
    add_show_secrets(parser)
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser = build_parser()
    options = parser.parse_args(argv)
    paths = list(options.paths)
    for names in options.files:
        paths += [Path(name) for name in names.split(",") if name]
    if not paths:
        parser.error("no file is given")
    return run_printing(lambda: _dump_all(paths, options))


class _Context(NamedTuple):
    """The settings and outputs that all files of one run share."""

    options: argparse.Namespace
    schemas: SchemaSet
    output: Output
    omissions: Omissions


def _dump_all(paths: Sequence[Path], options: argparse.Namespace) -> int:
    """Dump all files, even after a damaged one, and return the exit code."""
    omissions = Omissions()
    exit_code = SUCCESS
    try:
        schemas = SchemaSet.from_path(options.schemas) if options.schemas else with_static_configs()
        context = _Context(options, schemas, _create_output(options), omissions)
        for path in paths:
            for file in list_files(path, omissions):
                has_errors = _dump_file(file, context)
                if has_errors:
                    exit_code = FAILURE
    except (OSError, KafkaProtoError) as error:
        if is_output_error(error):
            raise
        report(str(error))
        return FAILURE
    omissions.summarize()
    return exit_code


def _create_output(options: argparse.Namespace) -> Output:
    if options.format == "json":
        return JsonOutput()
    return TextOutput(with_metadata=not options.skip_record_metadata)


def _dump_file(path: Path, context: _Context) -> bool:
    """Dump one file, and return whether it had errors."""
    context.omissions.count_file()
    try:
        if path.suffix in BATCH_SUFFIXES:
            return _BatchFileDumper(path, context).dump()
        if path.suffix in ENTRY_READERS:
            _dump_entries(path, context)
        else:
            context.omissions.skip_file(path)
    except (OSError, FileError) as error:
        if is_output_error(error):
            raise
        report(str(error))
        return True
    return False


def _dump_entries(path: Path, context: _Context) -> None:
    path.stat()  # raises for a missing file, before its heading is printed
    context.output.print_file(path)
    read_entries = ENTRY_READERS[path.suffix]
    for entry in read_entries(path, context.omissions):
        context.output.print_index_entry(entry)


class _BatchFileDumper:
    """Dumps one segment or snapshot, and reports its damage."""

    def __init__(self, path: Path, context: _Context) -> None:
        self._path = path
        self._options = context.options
        self._output = context.output
        self._omissions = context.omissions
        self._errors: list[str] = []

        decodes_records = _is_metadata_file(path, self._options) or self._options.topic is not None
        schemas = context.schemas if decodes_records else None
        self._renderer = Renderer(schemas, show_secrets=self._options.show_secrets, topic=self._options.topic)
        self._shows_contents = decodes_records or self._options.print_data_log

    def dump(self) -> bool:
        """Dump the file, and return whether it had errors."""
        path = self._path
        max_bytes = self._options.max_bytes
        with BatchFile(path, verify=False, limit=self._options.max_decompressed_bytes, legacy=True) as file:
            self._output.print_file(path)
            file_size = file.size
            is_partial = max_bytes is not None and max_bytes < file_size
            if is_partial:
                # The reader treats ``size`` as the end of the file.
                file.size = max_bytes
            self._dump_batches(file, is_partial=is_partial)
            invalid_bytes = 0 if is_partial else file.size - file.position
            self._output.print_end(path, file.position, invalid_bytes, self._errors)
        sys.stdout.flush()

        if is_partial:
            self._omissions.skip_bytes(path, file_size - file.position, f"from byte {file.position} on (--max-bytes)")
        elif self._errors and segment_base_offset(path) is not None:
            _report_recovery(path)
        self._omissions.skip_bytes(path, self._renderer.trailing_bytes, "after the messages in records")
        self._omissions.skip_tags(path, self._renderer.unknown_tags)
        report_hidden(TOOL, self._renderer.hidden)
        return bool(self._errors)

    def _dump_batches(self, file: BatchFile, *, is_partial: bool) -> None:
        """Dump the batches up to the end of the file, or up to the first one that cannot be read."""
        while True:
            position = file.position
            try:
                batch = file.read()
            except BatchError as error:
                # If only a part of the file is read, its last batch is expected to be cut short.
                is_expected = is_partial and isinstance(error, BatchCutShortError)
                if not is_expected:
                    self._report_damage(position, str(error))
                return
            if batch is None:
                return

            self._output.print_batch(position, batch)
            if not batch.is_valid:
                self._report_damage(position, _describe_checksum(batch))
            if batch.attributes & COMPRESSION_MASK:
                compression_error = describe_unsupported_compression(batch)
                if compression_error:
                    self._report_damage(position, compression_error)

            # The fast path renders a whole batch of ordinary records, and returns nothing for any other batch.
            if payloads := self._renderer.render_plain_payloads(batch):
                self._output.print_plain_records(payloads)
            elif self._shows_contents or self._options.deep_iteration:
                self._dump_records(position, batch)

    def _dump_records(self, position: int, batch: RecordBatch) -> None:
        """Dump the records of the batch at byte ``position``, and report each error as it occurs."""
        try:
            if isinstance(batch, LegacyBatch):
                self._dump_legacy_records(position, batch)
            else:
                self._dump_format_2_records(position, batch)
        except BatchError as error:
            self._report_damage(position, str(error))

    def _dump_format_2_records(self, position: int, batch: RecordBatch) -> None:
        for index, record in enumerate(batch):
            rendered = self._renderer.render(batch, index, record, contents=self._shows_contents)
            self._output.print_record(batch, rendered)
            if rendered.error:
                self._report_record_damage(position, record.offset, rendered.error)

    def _dump_legacy_records(self, position: int, batch: LegacyBatch) -> None:
        """Dump a batch of format 0 or 1, in which each record is a message with its own checksum."""
        for message in batch.messages():
            record = message.record()
            rendered = self._renderer.render(batch, number=0, record=record, contents=self._shows_contents)
            rendered.message = message
            self._output.print_record(batch, rendered)

            # The checksum of the outermost message was already reported with the batch.
            is_inner_message = message is not batch
            if is_inner_message and not message.is_valid:
                self._report_record_damage(position, record.offset, _describe_checksum(message))
            if rendered.error:
                self._report_record_damage(position, record.offset, rendered.error)

    def _report_record_damage(self, position: int, offset: int, reason: str) -> None:
        self._report_damage(position, f"the record with offset {offset}: {reason}")

    def _report_damage(self, position: int, reason: str) -> None:
        self._errors.append(reason)
        report(f"{self._path}: at byte {position}: {reason}")


def _is_metadata_file(path: Path, options: argparse.Namespace) -> bool:
    if options.cluster_metadata_decoder or path.suffix == SNAPSHOT_SUFFIX:
        return True
    return path.absolute().parent.name == METADATA_PARTITION


def _describe_checksum(batch: RecordBatch) -> str:
    return f"the checksum is {batch.checksum}, the header says {batch.crc}"


def _report_recovery(path: Path) -> None:
    """Report whether a crash could have caused the damage, which a node then drops at startup."""
    try:
        recovery = recover_segment(path, truncate=False, legacy=True)
    except LogError as error:
        report(f"{error}; no crash leaves this")
        return
    if recovery.dropped_bytes:
        dropped = f"the {recovery.dropped_bytes} bytes from byte {recovery.valid_bytes} on"
        report(f"{path}: a crash can leave this; a node that starts drops {dropped}")

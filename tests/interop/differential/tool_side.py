"""Runs command lines through Kafka's tools or ours, and reduces their effects to outcomes that can be compared.

Each of the two sides has a real 4.4.0 cluster of one node, and a directory with the files that the lines refer to.
"""

import re
import shutil
from contextlib import contextmanager
from dataclasses import dataclass, field
from importlib import import_module

from kafkaproto.client.blocking import AdminClient
from kafkaproto.records import iter_batches
from kafkaproto.records.entries import read_entries
from kafkaproto.sets import SchemaSet
from tests.interop.differential.command_lines import DIRECTORY_ID, LIVE_NODE_ID, STALE_IDS
from tests.support.commands import in_process
from tests.support.real_kafka.nodes import RealCombined, add_stale_registration, wait_until
from tests.support.real_kafka.resident_tools import resident_tools
from tests.support.releases import NEWEST
from tests.support.snapshot_reader import SnapshotReader

_RANDOM_UUID = rf"(?<![\w.-])(?!{DIRECTORY_ID})[\w-]{{22}}"
"""A UUID in Kafka's text form, other than the one that the command lines pass."""
# Patterns for output that varies between runs or differs by design, with their replacements.
VOLATILE = (
    # The wording of failures and notices.
    (r"(?m)^(Could not|Can not) (\w+ \S+( to \d+)?\.)( .*)?$", r"\1 \2"),
    (r"(?m)^The reason for each.*\n", ""),
    (r"(?m)^.*deprecated.*$", "deprecated"),
    (r"(?m)^The target cluster does not support.*$", "unsupported"),
    (r"(?m)^(I/O error trying to read|Skipping an unreadable) log directory.*$", "skipped"),
    # Random secrets, offsets, times and ids, and the padding that depends on them.
    (r"(salt|storedKey|serverKey)=\[.*?\]", r"\1"),
    (r"(Epoch|HighWatermark): +\d+", r"\1"),
    (r"\b\d{13}\b|\d+ ms ago", "TIME"),
    (rf"{_RANDOM_UUID}(\"|\s+\d+)", "UUID"),  # in JSON, or in a table before the log end offset
    (r" *\t", "\t"),
)
_RANDOM_SCRAM_FIELDS = ("salt", "storedKey", "serverKey")
_BROKER_REGISTRATION_RECORDS = {"RegisterBrokerRecord", "BrokerRegistrationChangeRecord"}
_IGNORED_SNAPSHOT_RECORDS = {"SnapshotHeaderRecord", "SnapshotFooterRecord", "KRaftVersionRecord"}


@dataclass(frozen=True)
class Outcome:
    """The effects of one command line."""

    exit_code: int
    stdout_lines: list[str]
    appended_records: list[str]
    """The new records in the cluster's metadata log."""
    formatted_records: list[str]
    """The records in the directory that the line formatted."""
    stderr: str = field(compare=False)


def _run_our_tool(tool, *arguments):
    module = import_module(f"kafkaproto.tools.kafka.{tool.replace('-', '_')}")
    return in_process.run(module.main, *arguments)


def _format_records(records, *, ignored_fields):
    lines = []
    for record in records:
        fields = SchemaSet.bundled().to_json(record, version=0)
        lines.append(f"{record.NAME} {_without_fields(fields, ignored_fields)}")
    return sorted(lines)


def _without_fields(value, names):
    if isinstance(value, dict):
        return {key: _without_fields(item, names) for key, item in value.items() if key not in names}
    if isinstance(value, list):
        return [_without_fields(item, names) for item in value]
    return value


def _sort_listed_values(line):
    """Sort the values in a line of the form "... are a=1, b=2"."""
    head, separator, values = line.partition(" are ")
    if not values:
        return head
    return head + separator + ", ".join(sorted(values.split(", ")))


class ToolSide:
    """One implementation of the tools, with its cluster and files."""

    def __init__(self, run, node, admin):
        self.run = run
        self.node = node
        self.admin = admin
        self.dir = node.folder / "files"
        self.log_position = 0

    def prepare(self):
        """Create the files and stale registrations that the command lines refer to, and skip the log so far."""
        self._write_files()
        for stale_id in STALE_IDS:
            add_stale_registration(self.node, stale_id, features=self.admin.describe_features().supported_features)
        self.read_appended_records()

    def _write_files(self):
        self.dir.mkdir()
        # A later line of a properties file overrides an earlier one.
        base = (
            f"process.roles=controller\nnode.id={LIVE_NODE_ID}\ncontroller.listener.names=CONTROLLER\n"
            "listeners=CONTROLLER://127.0.0.1:1\ncontroller.quorum.bootstrap.servers=127.0.0.1:1\n"
            f"log.dirs={self.dir}/new\n"
        )
        files = {
            "node": base,
            "any-address": f"{base}listeners=CONTROLLER://0.0.0.0:1",
            # Its second log directory is a regular file.
            "failed-disk": f"{base}log.dirs={self.dir}/new,{self.dir}/arguments",
            "voter": f"{base}log.dirs={self.dir}",
            "lacks-listener": f"{base}log.dirs={self.dir}\ncontroller.listener.names=CONTROLLER,OTHER",
            "meta.properties": (
                f"version=1\nnode.id={LIVE_NODE_ID}\ncluster.id={self.node.cluster_id}\ndirectory.id={DIRECTORY_ID}"
            ),
            "arguments": "--standalone\n--ignore-formatted\n",
        }
        for name, text in files.items():
            (self.dir / name).write_text(text)

    def read_appended_records(self):
        """Return the new records of the metadata log, once the broker has published them."""
        (segment,) = self.node.data_folder.glob("__cluster_metadata-0/*.log")
        data = segment.read_bytes()[self.log_position :]
        self.log_position += len(data)
        entries = [entry for batch in iter_batches(data) for entry in read_entries(batch)]
        if entries:
            wait_until(
                lambda: self.admin.describe_features().finalized_features_epoch >= entries[-1].offset,
                "the broker has published the new records",
            )
        # The broker updates its registration by itself after an upgrade.
        return [entry.message for entry in entries if entry.message.NAME not in _BROKER_REGISTRATION_RECORDS]

    def take_formatted_records(self):
        """Return the records in the newly formatted directory, and delete it."""
        records = []
        for path in self.dir.glob("new/**/*.checkpoint"):
            with SnapshotReader(path) as reader:
                records += [entry.message for entry in reader if entry.message.NAME not in _IGNORED_SNAPSHOT_RECORDS]
        shutil.rmtree(self.dir / "new", ignore_errors=True)
        return records

    def normalize_output(self, out):
        for value, name in ((self.dir, "DIR"), (self.node.port, "PORT"), (self.node.broker_port, "PORT")):
            out = re.sub(rf"{re.escape(str(value))}\b", name, out)
        for pattern, replacement in VOLATILE:
            out = re.sub(pattern, replacement, out)
        # Java prints entities and their values in hash order.
        return sorted(_sort_listed_values(line) for line in out.splitlines())

    def run_line(self, line):
        """Run a command line, given as the tool's name and its arguments, and return its outcome."""
        placeholders = {"controller": self.node.bootstrap, "broker": self.node.bootstrap_server, "dir": self.dir}
        tool, *arguments = (argument.format(**placeholders) for argument in line)
        exit_code, stdout, stderr = self.run(tool, *arguments)
        # Only kafka-features reports its failures on stdout.
        if exit_code != 0 and tool != "kafka-features":
            stdout = ""
        return Outcome(
            exit_code=exit_code,
            stdout_lines=self.normalize_output(stdout),
            appended_records=_format_records(self.read_appended_records(), ignored_fields=_RANDOM_SCRAM_FIELDS),
            formatted_records=_format_records(self.take_formatted_records(), ignored_fields=["voterDirectoryId"]),
            stderr=stderr,
        )


def _create_topics(run_java, node):
    for topic in ("--topic=t", "--topic=-t"):
        code, _, _ = run_java("kafka-topics", "--bootstrap-server", node.bootstrap_server, "--create", topic)
        assert code == 0


@contextmanager
def running_sides(kafka_tools):
    """Yield Kafka's side and ours, in the same initial state."""
    # Without no-op records, an idle cluster's log does not grow.
    options = {"metadata_version": "4.0", "properties": {"metadata.max.idle.interval.ms": "0"}}
    with (
        resident_tools(kafka_tools(NEWEST)) as run_java,
        RealCombined(NEWEST, node_id=LIVE_NODE_ID, **options) as java_node,
        RealCombined(NEWEST, node_id=LIVE_NODE_ID, **options) as python_node,
        AdminClient(bootstrap_servers=java_node.bootstrap_server) as java_admin,
        AdminClient(bootstrap_servers=python_node.bootstrap_server) as python_admin,
    ):
        for node in (java_node, python_node):
            _create_topics(run_java, node)
        java = ToolSide(run_java, java_node, java_admin)
        python = ToolSide(_run_our_tool, python_node, python_admin)
        java.prepare()
        python.prepare()
        yield java, python

"""Generated command lines through our five tools and Kafka 4.4.0's, each side with a real cluster of its own.

Compared are the exit code, the parsed output, the records that the line appended to the metadata log, and the records
in the directories that it formatted. Each round has 70 lines. docs/tools.md lists the intended differences.
"""

import os
import random
import re
import shlex
import shutil
from collections import Counter
from contextlib import contextmanager
from importlib import import_module

import pytest

from kafkaproto.client.blocking import AdminClient
from kafkaproto.records import iter_batches
from kafkaproto.records.entries import read_entries
from kafkaproto.records.snapshot import SnapshotReader
from kafkaproto.sets import SchemaSet
from tests.differential.command_lines import CREDENTIALS, DIRECTORY_ID, STALE_IDS, generate
from tests.interop.real_kafka import RealCombined, add_stale_registration, wait_until
from tests.interop.resident_tools import resident_tools
from tests.seeding import SEED
from tests.unit.tools import in_process

pytestmark = pytest.mark.interop
LINE_COUNT = 70 * int(os.environ.get("KAFKAPROTO_ROUNDS", "1"))
REGRESSIONS = (
    "--alter --topic t --add-config retention.ms=1000,retention.bytes=5",
    "--alter --topic t --delete-config retention.ms --delete-config retention.bytes",
    "--alter --topic t --add-config retention.ms=1 --add-config retention.bytes=1",
    "--alter --entity-type topics --entity-name nosuch --entity-name t --add-config retention.ms=1",
    "--alter --client app --add-config producer_byte_rate=1",
    "--alter --client app --delete-config producer_byte_rate",
    "--alter --user alice --add-config SCRAM-SHA-256=[password=x]",
    "-describe -user alice",
    "--alter --user alice --delete-config SCRAM-SHA-256",
)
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
    (rf"(?<![\w.-])(?!{DIRECTORY_ID})[\w-]{{22}}(\"|\s+\d+)", "UUID"),
    (r" *\t", "\t"),
)


def run_our_tool(tool, *arguments):
    return in_process.run(import_module(f"kafkaproto.tools.kafka.{tool.replace('-', '_')}").main, *arguments)


def format_record(record, ignored):
    """Format a record without the string fields whose names match ``ignored``."""
    fields = SchemaSet.bundled().to_json(record, 0)
    return re.sub(rf"'({ignored})': '[^']*'", "", f"{record.NAME} {fields}")


class Side:
    """One implementation of the tools, with its cluster and files."""

    def __init__(self, run, node, admin):
        self.run = run
        self.node = node
        self.admin = admin
        self.dir = node.folder / "files"
        self.last_stderr = ""
        self.log_position = 0

    def prepare(self):
        """Create the files and stale registrations that the command lines refer to, and skip the log so far."""
        self._write_files()
        for stale_id in STALE_IDS:
            add_stale_registration(self.node, stale_id, features=self.admin.describe_features().supported_features)
        self.read_appended_records()

    def _write_files(self):
        self.dir.mkdir()
        base = (
            "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n"
            "listeners=CONTROLLER://127.0.0.1:1\ncontroller.quorum.bootstrap.servers=127.0.0.1:1\n"
            f"log.dirs={self.dir}/new\n"
        )
        files = {
            "node": base,
            "any-address": f"{base}listeners=CONTROLLER://0.0.0.0:1",
            "failed-disk": f"{base}log.dirs={self.dir}/new,{self.dir}/arguments",
            "voter": f"{base}log.dirs={self.dir}",
            "lacks-listener": f"{base}log.dirs={self.dir}\ncontroller.listener.names=CONTROLLER,OTHER",
            "meta.properties": f"version=1\nnode.id=1\ncluster.id={self.node.cluster_id}\ndirectory.id={DIRECTORY_ID}",
            "arguments": "--standalone\n--ignore-formatted\n",
        }
        for name, text in files.items():
            (self.dir / name).write_text(text)

    def read_appended_records(self):
        """The new records of the metadata log, once the broker has published them."""
        (segment,) = self.node.data_folder.glob("__cluster_metadata-0/*.log")
        data = segment.read_bytes()[self.log_position :]
        self.log_position += len(data)
        entries = [entry for batch in iter_batches(data) for entry in read_entries(batch)]
        if entries:
            wait_until(lambda: self.admin.describe_features().finalized_features_epoch >= entries[-1].offset, "publish")
        # The broker updates its registration by itself after an upgrade.
        return [entry.message for entry in entries if not re.match("RegisterBroker|BrokerReg", entry.message.NAME)]

    def take_formatted_records(self):
        """Return the records in the newly formatted directory, and delete it."""
        records = []
        for path in self.dir.glob("new/**/*.checkpoint"):
            with SnapshotReader(path) as reader:
                records += [entry.message for entry in reader if not re.match("Snapshot|KRaft", entry.message.NAME)]
        shutil.rmtree(self.dir / "new", ignore_errors=True)
        return records

    def normalize_output(self, out):
        for value, name in ((self.dir, "DIR"), (self.node.port, "PORT"), (self.node.broker_port, "PORT")):
            out = re.sub(rf"{re.escape(str(value))}\b", name, out)
        for pattern, replacement in VOLATILE:
            out = re.sub(pattern, replacement, out)
        # Java prints entities and their values in hash order.
        lines = (line.partition(" are ") for line in out.splitlines())
        return sorted((head, sorted(values.split(", "))) for head, _, values in lines)

    def run_line(self, line):
        """Run a command line, and return its comparable outcome. Its stderr is kept in ``last_stderr``."""
        placeholders = {"controller": self.node.bootstrap, "broker": self.node.bootstrap_server, "dir": self.dir}
        code, out, self.last_stderr = self.run(*(argument.format(**placeholders) for argument in line))
        output = self.normalize_output(out)
        # Only kafka-features reports its failures on stdout.
        if code and line[0] != "kafka-features":
            output = []
        return {
            "code": code,
            "output": output,
            "log": sorted(format_record(record, "salt|storedKey|serverKey") for record in self.read_appended_records()),
            "disk": sorted(format_record(record, "voterDirectoryId") for record in self.take_formatted_records()),
        }


def classify(outcome):
    if outcome["code"]:
        return "rejected"
    return "changed" if outcome["log"] or outcome["disk"] else "read"


def list_command_lines():
    """Return the regressions, a format command for each SCRAM credential, and the random lines."""
    lines = [["kafka-configs", "--bootstrap-server", "{broker}", *line.split()] for line in REGRESSIONS]
    format_command = ("kafka-storage", "format", "-c", "{dir}/node", "-t", DIRECTORY_ID, "-s")
    lines += [[*format_command, "-S", f"SCRAM-SHA-256=[{fields}]"] for fields in CREDENTIALS]
    lines += generate(random.Random(SEED), LINE_COUNT)
    return lines


def create_topics(run_java, node):
    for topic in ("--topic=t", "--topic=-t"):
        code, _, _ = run_java("kafka-topics", "--bootstrap-server", node.bootstrap_server, "--create", topic)
        assert code == 0


@contextmanager
def running_sides(kafka_tools):
    """Yield Kafka's side and ours, in the same initial state."""
    # Without no-op records, an idle cluster's log does not grow.
    options = {"metadata_version": "4.0", "properties": {"metadata.max.idle.interval.ms": "0"}}
    with (
        resident_tools(kafka_tools("4.4.0")) as run_java,
        RealCombined("4.4.0", node_id=1, **options) as java_node,
        RealCombined("4.4.0", node_id=1, **options) as python_node,
        AdminClient(bootstrap_servers=java_node.bootstrap_server) as java_admin,
        AdminClient(bootstrap_servers=python_node.bootstrap_server) as python_admin,
    ):
        for node in (java_node, python_node):
            create_topics(run_java, node)
        java = Side(run_java, java_node, java_admin)
        python = Side(run_our_tool, python_node, python_admin)
        java.prepare()
        python.prepare()
        yield java, python


@pytest.mark.timeout(300 + LINE_COUNT)
def test_command_lines_have_the_same_outcome_as_with_kafkas_tools(kafka_tools):
    lines = list_command_lines()
    counts = Counter()
    differences = []
    with running_sides(kafka_tools) as (java, python):
        for line in lines:
            expected = java.run_line(line)
            actual = python.run_line(line)
            counts[classify(expected)] += 1
            differing_keys = [key for key in expected if actual[key] != expected[key]]
            if differing_keys:
                key = differing_keys[0]
                differences += [
                    shlex.join(line),
                    f"  Kafka: {expected[key]} {java.last_stderr[:400]!r}",
                    f"  ours: {actual[key]} {python.last_stderr!r}",
                ]

    print(f"\nseed {SEED}: {len(lines)} lines, {dict(counts)}")
    assert not differences, "\n".join(differences)
    assert counts.keys() == {"rejected", "changed", "read"}

"""Tests the locking, failures and processes of the writer of a JVM's class data sharing archive.

The writer starts a Kafka node, whose JVM archives its classes at exit. An archive is due while it should be written.
A script stands in for Java; tests/interop has a real JVM.
"""

import os
import select
import subprocess
import sys
from contextlib import contextmanager

import pytest

from mockcontroller.real_kafka import archive_writer
from mockcontroller.real_kafka.archive_writer import ArchiveWriter, start_writing
from mockcontroller.real_kafka.class_archive import DISABLING_VARIABLE
from mockcontroller.real_kafka.tools import KafkaTools
from tests.mock.real_kafka.fake_installations import posix_only, write_cached_release, write_script

pytestmark = posix_only

# Handles the three uses of Java: the version check, the node (whose starts it logs), and the check of the new archive.
JAVA = """\
case "$*" in
  -version) echo 'version "17"' ;;
  *ArchiveClassesAtExit*) echo node >>"$KAFKAPROTO_CACHE/starts"; {node} ;;
  *--dry-run*) echo '[class,load] kafka.Kafka source: {source}' ;;
esac"""
WORKING_NODE = "echo classes >node.jsa; echo Kafka Server started; exec tail -f /dev/null"
SCRIPT_PREAMBLE = "from mockcontroller.real_kafka import archive_writer, tools; kafka = tools.KafkaTools('4.4.0')"


@pytest.fixture
def make_tools(tmp_path, monkeypatch):
    """A factory of tools whose Java runs the shell code ``node``, and reports that classes come from ``source``."""
    monkeypatch.delenv(DISABLING_VARIABLE, raising=False)
    monkeypatch.setenv("KAFKAPROTO_CACHE", str(tmp_path))
    monkeypatch.setenv("JAVA_HOME", str(tmp_path))
    write_cached_release(tmp_path, "4.4.0")

    def make(node=WORKING_NODE, source="shared objects file (top)"):
        write_script(tmp_path / "bin/java", JAVA.format(node=node, source=source))
        return KafkaTools("4.4.0")

    return make


def count_node_starts(cache):
    return len((cache / "starts").read_text().splitlines())


@pytest.mark.extended
def test_concurrent_writers_start_one_node(make_tools, tmp_path):
    archive = make_tools().class_archive
    command = [sys.executable, "-c", f"{SCRIPT_PREAMBLE}; archive_writer.ArchiveWriter(kafka).write()"]
    writers = [subprocess.Popen(command) for _ in range(3)]
    assert [writer.wait() for writer in writers] == [0, 0, 0]
    assert count_node_starts(tmp_path) == 1
    assert list(archive.directory.iterdir()) == [archive.find()]


@pytest.mark.parametrize(
    ("java", "reason"),
    [
        pytest.param({"node": "echo no base archive"}, "the node did not start:\nno base archive", id="node fails"),
        pytest.param({"node": "echo Kafka Server started"}, "the node wrote no archive", id="no archive"),
        pytest.param({"source": "file:kafka.jar"}, "the JVM does not use the archive", id="unusable archive"),
    ],
)
def test_a_failure_is_recorded_and_not_repeated(make_tools, tmp_path, java, reason):
    tools = make_tools(**java)
    for _ in range(2):
        ArchiveWriter(tools).write()
    archive = tools.class_archive
    assert count_node_starts(tmp_path) == 1
    assert list(archive.directory.iterdir()) == [archive.failure_file]
    assert archive.failure_file.read_text().startswith(reason)


@pytest.mark.parametrize("blocked", ["class-archives.lock", "kafka-4.4.0/class-archives"])
def test_an_unwritable_cache_starts_no_node(make_tools, tmp_path, blocked):
    # Permissions would not stop root.
    (tmp_path / blocked).symlink_to(tmp_path / "missing/file")
    tools = make_tools()
    start_writing(tools).join()
    assert not (tmp_path / "starts").exists()
    assert tools.storage().returncode == 0


@pytest.mark.parametrize(("disabled", "writers"), [("0", 1), ("1", 0)])
def test_a_tool_starts_the_writer_unless_it_is_disabled(make_tools, monkeypatch, disabled, writers):
    started = []
    monkeypatch.setattr(archive_writer, "start_writing", started.append)
    monkeypatch.setenv(DISABLING_VARIABLE, disabled)
    make_tools().storage()
    assert len(started) == writers


@contextmanager
def run_unfinished_writer(make_tools, directory):
    """Yield the tools, a process whose node never gets ready, and a FIFO that becomes readable when the node exits."""
    fifo = directory / "alive"
    os.mkfifo(fifo)
    tools = make_tools(node=f"exec tail -f /dev/null >{fifo}")
    command = [sys.executable, "-c", f"{SCRIPT_PREAMBLE}; kafka.storage(); import sys; sys.stdin.read()"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as owner, fifo.open("rb") as alive:
        yield tools, owner, alive


@pytest.mark.extended
def test_a_second_writer_neither_waits_nor_starts_a_node(make_tools, tmp_path):
    with run_unfinished_writer(make_tools, tmp_path) as (tools, _, _):
        start_writing(tools).join()
        assert count_node_starts(tmp_path) == 1
    assert tools.class_archive.is_due()


def check_node_exits(fifo):
    timeout_s = 60
    readable, _, _ = select.select([fifo], [], [], timeout_s)
    assert readable, "the node still holds the FIFO open"


@pytest.mark.extended
def test_the_node_ends_when_its_owner_exits_and_the_archive_stays_due(make_tools, tmp_path):
    with run_unfinished_writer(make_tools, tmp_path) as (tools, owner, fifo):
        owner.communicate()
        check_node_exits(fifo)
    assert tools.class_archive.is_due()


def test_the_node_ends_when_its_owner_is_killed_and_the_archive_stays_due(make_tools, tmp_path):
    with run_unfinished_writer(make_tools, tmp_path) as (tools, owner, fifo):
        owner.kill()
        owner.communicate()
        check_node_exits(fifo)
    assert tools.class_archive.is_due()

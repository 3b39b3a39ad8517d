"""Tests the class data sharing archive, from which a JVM maps Kafka's classes instead of loading them from the jars.

The archive only saves time, so Kafka must still run if it is damaged or stale. It is then "due" to be written again.
"""

import os
import shutil
import subprocess
import sys

import pytest

from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller import running
from mockcontroller.real_kafka import archive_writer
from mockcontroller.real_kafka.archive_writer import ArchiveWriter
from mockcontroller.real_kafka.class_archive import DISABLING_VARIABLE
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.process import RealNode
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum
from mockcontroller.real_kafka.tools import KafkaTools
from tests.support.real_kafka.nodes import RealController
from tests.support.releases import NEWEST, list_tested_versions

pytestmark = pytest.mark.soak

OLDEST = "3.7.2"
LOADED_FROM_ARCHIVE = " kafka.server.KafkaConfig source: shared objects file (top)"
"""The JVM's log line for a Kafka class that came from the archive."""
INTACT_PREFIX_BYTES = 2**20
"""Enough to keep the archive's header valid, so that a JVM would accept a damaged file."""


def copy_release_and_write_archive(tools, cache):
    """Copy a release to another cache, write its archive, and return the copy's tools."""
    shutil.copytree(tools.distribution.directory / "lib", cache / tools.distribution.directory.name / "lib")
    copied = KafkaTools(tools.version, cache=cache)
    ArchiveWriter(copied).write()
    assert copied.class_archive.find(), copied.class_archive.failure_file.read_text()
    return copied


@pytest.fixture(autouse=True)
def _only_explicit_writes(monkeypatch):
    monkeypatch.delenv(DISABLING_VARIABLE, raising=False)
    monkeypatch.setattr(archive_writer, "start_writing", lambda _: None)


@pytest.fixture(scope="module")
def shared_tools(kafka_tools, tmp_path_factory):
    cache = tmp_path_factory.mktemp("cache")
    yield copy_release_and_write_archive(kafka_tools(NEWEST), cache)
    shutil.rmtree(cache)


@pytest.fixture
def tools(shared_tools):
    """Yield the shared tools, and restore their archive after the test."""
    path = shared_tools.class_archive.find()
    content = path.read_bytes()
    yield shared_tools
    for changed in path.parent.iterdir():
        changed.unlink()
    path.write_bytes(content)


def log_class_loading(command, log):
    """Return the command with class loading logged. The option must follow those that disable logging."""
    position = command.index("-cp")
    return [*command[:position], f"-Xlog:class+load:file={log}", *command[position:]]


def assert_prints_only_a_uuid(result):
    assert result.returncode == 0, result
    assert result.stderr == "", result
    assert len(result.stdout) == len("zbYBjy6jQsecZuWVTQWD4g\n"), result


@pytest.mark.parametrize("version", [OLDEST, *list_tested_versions(default=NEWEST)])
def test_a_tool_loads_its_classes_from_the_archive(kafka_tools, tmp_path, version):
    tools = copy_release_and_write_archive(kafka_tools(version), tmp_path / "cache")
    config = tmp_path / "empty.properties"
    log = tmp_path / "classes.log"
    config.touch()
    env = java_environment()
    command = tools.command(main_class("kafka-storage", version), "info", "--config", str(config), env=env)
    subprocess.run(log_class_loading(command, log), env=env, capture_output=True, check=False)
    assert LOADED_FROM_ARCHIVE in log.read_text()
    assert_prints_only_a_uuid(tools.storage("random-uuid"))
    shutil.rmtree(tmp_path / "cache")


def test_a_node_loads_its_classes_from_the_archive(tools, tmp_path, monkeypatch):
    log = tmp_path / "classes.log"

    def spawn(_node, command, **options):
        return subprocess.Popen(log_class_loading(command, log), **options)

    # Intercept the launch to add the logging option to the node's own command line.
    monkeypatch.setattr(RealNode, "_spawn", spawn)
    monkeypatch.setenv("KAFKAPROTO_CACHE", str(tools.distribution.directory.parent))
    # A node does not inherit this variable, so it is no reason to start without the archive.
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-Xshare:off")
    with RealController(NEWEST, folder=tmp_path / "controller"):
        pass
    assert LOADED_FROM_ARCHIVE in log.read_text()


def test_a_start_without_an_archive_starts_the_writer(tools, monkeypatch):
    tools.class_archive.find().unlink()
    writers = []
    monkeypatch.setattr(archive_writer, "start_writing", writers.append)
    monkeypatch.setenv("KAFKAPROTO_CACHE", str(tools.distribution.directory.parent))
    with running(real_brokers=1) as mock:
        assert len(writers) == 1
        with JoiningNode(NEWEST, "broker", find_quorum(mock.bootstrap), node_id=2):
            assert len(writers) == 2


@pytest.mark.parametrize("damage", ["empty", "truncated", "overwritten"])
def test_tool_runs_with_damaged_archive(tools, damage):
    path = tools.class_archive.find()
    content = path.read_bytes()
    prefix = content[:INTACT_PREFIX_BYTES]
    damaged = {"empty": b"", "truncated": prefix, "overwritten": prefix.ljust(len(content), b"\xff")}
    path.unlink()
    path.write_bytes(damaged[damage])
    assert_prints_only_a_uuid(tools.storage("random-uuid"))
    assert tools.class_archive.is_due()


@pytest.fixture
def run_prepared_command(tools):
    """Build a ``random-uuid`` command that uses the archive, and return a function that runs it."""
    env = java_environment()
    command = tools.command(main_class("kafka-storage", NEWEST), "random-uuid", env=env)
    assert f"-XX:SharedArchiveFile={tools.class_archive.find()}" in command
    return lambda: subprocess.run(command, env=env, capture_output=True, text=True, check=False)


def test_tool_runs_if_a_jar_changes_after_its_command_was_built(tools, run_prepared_command):
    jar = tools.distribution.jars[0]
    original = jar.stat()
    other_timestamp = 1
    os.utime(jar, times=(other_timestamp, other_timestamp))
    try:
        assert tools.class_archive.is_due()
        assert_prints_only_a_uuid(run_prepared_command())
    finally:
        os.utime(jar, ns=(original.st_atime_ns, original.st_mtime_ns))


def test_tool_runs_if_the_archive_is_removed_after_its_command_was_built(tools, run_prepared_command):
    tools.class_archive.find().unlink()
    assert_prints_only_a_uuid(run_prepared_command())


def test_tool_runs_with_conflicting_java_tool_options(tools, tmp_path):
    env = {
        **java_environment(),
        "KAFKAPROTO_CACHE": str(tools.distribution.directory.parent),
        "JAVA_TOOL_OPTIONS": f"-XX:ArchiveClassesAtExit={tmp_path / 'own.jsa'} -Xlog:disable",
    }
    command = [sys.executable, "-m", "mockcontroller.command.real_kafka", NEWEST, "kafka-storage", "random-uuid"]
    result = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result
    assert (tmp_path / "own.jsa").exists()


def test_a_partial_archive_is_not_installed(tools, monkeypatch):
    path = tools.class_archive.find()
    content = path.read_bytes()
    path.unlink()

    def train(_writer, scratch):
        written = scratch / "node.jsa"
        written.write_bytes(content[: len(content) // 2].ljust(len(content), b"\0"))
        return written

    # Replace the JVM's training run, which cannot be made to write half an archive.
    monkeypatch.setattr(ArchiveWriter, "_train", train)
    ArchiveWriter(tools).write()
    assert list(path.parent.iterdir()) == [tools.class_archive.failure_file]

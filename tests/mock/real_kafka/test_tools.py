"""Tests how Kafka's command line tools are run, with a script in place of Java."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from mockcontroller.real_kafka import tools as kafka_tools
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from tests.mock.real_kafka.fake_installations import posix_only, write_cached_release, write_script

# Simulates the JVM. It prints its version, or hangs if the last argument is "hang". Otherwise it prints its arguments,
# its input and $CUSTOM, and fails with exit code 3.
FAKE_JAVA = """\
if [ "$1" = -version ]; then echo 'openjdk version "21"' >&2; exit 0; fi
for word in "$@"; do last="$word"; done
case "$last" in hang) exec sleep 30 ;; esac
printf '%s|' "$@"; cat; echo "$CUSTOM"; echo err >&2; exit 3
"""


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> KafkaTools:
    write_script(tmp_path / "home" / "bin" / "java", FAKE_JAVA)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("KAFKAPROTO_NO_CLASS_ARCHIVE", "1")
    write_cached_release(tmp_path, "4.2.1")
    return KafkaTools("4.2.1", cache=tmp_path)


@pytest.mark.parametrize(
    ("tool", "version", "expected"),
    [
        ("kafka-cluster", "4.0.2", "org.apache.kafka.tools.ClusterTool"),
        ("kafka-cluster", "4.4.0", "org.apache.kafka.tools.ClusterTool"),
        ("kafka-features", "4.2.1", "org.apache.kafka.tools.FeatureCommand"),
        ("kafka-metadata-quorum", "4.2.1", "org.apache.kafka.tools.MetadataQuorumCommand"),
        ("kafka-acls", "4.0.2", "org.apache.kafka.tools.AclCommand"),
        ("kafka-storage", "4.4.0", "kafka.tools.StorageTool"),
        ("kafka-configs", "4.0.2", "kafka.admin.ConfigCommand"),
        ("kafka-configs", "4.3.1", "kafka.admin.ConfigCommand"),
        ("kafka-configs", "4.4.0", "org.apache.kafka.tools.ConfigCommand"),
        ("kafka-dump-log", "4.2.1", "kafka.tools.DumpLogSegments"),
        ("kafka-dump-log", "4.3.1", "org.apache.kafka.tools.DumpLogSegments"),
        ("kafka-dump-log", "4.10.0", "org.apache.kafka.tools.DumpLogSegments"),
        ("kafka-server-start", "4.4.0-rc1", "kafka.Kafka"),
    ],
)
def test_main_class_depends_on_the_release(tool: str, version: str, expected: str) -> None:
    assert main_class(tool, version) == expected


def test_main_class_rejects_an_unknown_tool() -> None:
    with pytest.raises(ValueError, match="unknown Kafka tool: 'kafka-shell'"):
        main_class("kafka-shell", "4.4.0")


def test_main_class_rejects_an_old_release() -> None:
    with pytest.raises(ValueError, match="too old"):
        main_class("kafka-cluster", "3.6.2")


@posix_only
def test_result_has_the_arguments_output_exit_code_and_duration(tools: KafkaTools) -> None:
    result = tools.configs("--describe", "a b", stdin="typed\n", env={"CUSTOM": "set"})
    assert isinstance(result, Completed)
    assert result.args == ("kafka.admin.ConfigCommand", "--describe", "a b")
    assert result.returncode == 3
    assert result.stderr == "err\n"
    assert result.stdout.endswith("|kafka.admin.ConfigCommand|--describe|a b|typed\nset\n")
    assert f"-cp|{tools.distribution.classpath}|" in result.stdout
    assert result.seconds > 0


@posix_only
@pytest.mark.parametrize("name", ["cluster", "features", "metadata_quorum", "configs", "storage", "dump_log"])
def test_each_short_name_runs_its_own_tool(tools: KafkaTools, name: str) -> None:
    result: Completed = getattr(tools, name)("--help")
    assert result.args == (main_class("kafka-" + name.replace("_", "-"), "4.2.1"), "--help")


@posix_only
def test_a_tool_that_hangs_is_killed(tools: KafkaTools) -> None:
    with pytest.raises(subprocess.TimeoutExpired):
        tools.cluster("hang", timeout=0.2)


def test_module_does_not_import_trio() -> None:
    code = "import sys, mockcontroller.real_kafka.tools; assert 'trio' not in sys.modules, 'trio was imported'"
    env = {**os.environ, "PYTHONPATH": str(Path(kafka_tools.__file__).parents[2])}
    subprocess.run([sys.executable, "-c", code], check=True, env=env)

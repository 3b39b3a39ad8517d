"""Finding, downloading and running Kafka's tools, with scripts in place of Java and Maven."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from mockcontroller.real_kafka import tools as kafka_tools
from mockcontroller.real_kafka.distribution import KafkaDistribution, default_cache
from mockcontroller.real_kafka.errors import KafkaUnavailable
from mockcontroller.real_kafka.java import find_java, java_environment
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from tests.unit.real_kafka.fake_installations import posix_only, write_cached_release, write_script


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


@pytest.mark.parametrize("version", ["4.4", "", "latest", "../4.4.0", "4.4.0</version>", "4.4.0 ", "4.4.0\n"])
def test_a_malformed_version_reaches_neither_path_nor_pom(version: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="not a Kafka version"):
        KafkaDistribution.fetch(version, cache=tmp_path / "cache")
    assert list(tmp_path.iterdir()) == []


def test_main_class_rejects_an_unknown_tool() -> None:
    with pytest.raises(ValueError, match="unknown Kafka tool: 'kafka-shell'"):
        main_class("kafka-shell", "4.4.0")


def test_main_class_rejects_an_old_release() -> None:
    with pytest.raises(ValueError, match="too old"):
        main_class("kafka-cluster", "3.6.2")


@pytest.mark.parametrize(
    ("env", "expected"),
    [
        ({"KAFKAPROTO_CACHE": "/c", "XDG_CACHE_HOME": "/x", "HOME": "/h"}, "/c"),
        ({"XDG_CACHE_HOME": "/x", "HOME": "/h"}, "/x/kafkaproto"),
        ({"XDG_CACHE_HOME": "relative", "HOME": "/h"}, "/h/.cache/kafkaproto"),
        ({"KAFKAPROTO_CACHE": "", "HOME": "/h"}, "/h/.cache/kafkaproto"),
    ],
)
def test_cache_directory_follows_the_environment(env: dict[str, str], expected: str) -> None:
    assert default_cache(env) == Path(expected)


def test_path_without_java_reports_missing_java(tmp_path: Path) -> None:
    with pytest.raises(KafkaUnavailable, match="Java 17") as caught:
        find_java({"PATH": str(tmp_path)})
    assert caught.value.missing == "java"


def test_java_home_without_java_reports_missing_java(tmp_path: Path) -> None:
    with pytest.raises(KafkaUnavailable, match="JAVA_HOME") as caught:
        find_java({"JAVA_HOME": str(tmp_path), "PATH": os.environ["PATH"]})
    assert caught.value.missing == "java"


@posix_only
def test_java_home_wins_over_the_path(tmp_path: Path) -> None:
    home = write_script(tmp_path / "home" / "bin" / "java", "echo 'openjdk version \"21.0.2\" 2024-01-16' >&2")
    other = write_script(tmp_path / "path" / "java", "echo 'openjdk version \"17.0.1\"' >&2")
    assert find_java({"JAVA_HOME": str(tmp_path / "home"), "PATH": str(other.parent)}) == home
    assert find_java({"PATH": str(other.parent)}) == other


@posix_only
@pytest.mark.parametrize(
    ("version_output", "reason"),
    [
        ('openjdk version "11.0.20" 2023-07-18', "is Java 11"),
        ('java version "1.8.0_382"', "is Java 8"),
        ("no such thing", "doesn't say which version"),
    ],
)
def test_old_or_unrecognized_java_is_rejected(tmp_path: Path, version_output: str, reason: str) -> None:
    write_script(tmp_path / "java", f"echo '{version_output}' >&2")
    with pytest.raises(KafkaUnavailable, match=reason):
        find_java({"PATH": str(tmp_path)})


@posix_only
def test_the_version_of_a_jdk_is_read_without_starting_it(tmp_path: Path) -> None:
    write_script(tmp_path / "bin" / "java", "exit 1")
    (tmp_path / "release").write_text('IMPLEMENTOR="x"\nJAVA_VERSION="11.0.20"\n')
    with pytest.raises(KafkaUnavailable, match="is Java 11"):
        find_java({"JAVA_HOME": str(tmp_path)})


def test_variables_that_change_the_output_are_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-Dx=1")
    monkeypatch.setenv("COLUMNS", "40")
    env = java_environment({"MINE": "1"})
    assert "JAVA_TOOL_OPTIONS" not in env
    assert "COLUMNS" not in env
    assert env["MINE"] == "1"


def test_explicit_variable_is_kept_even_if_it_changes_the_output() -> None:
    assert java_environment({"COLUMNS": "40"})["COLUMNS"] == "40"


def test_a_cached_release_needs_no_maven(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    lib = write_cached_release(tmp_path, "4.4.0")
    distribution = KafkaDistribution.fetch("4.4.0", cache=tmp_path)
    assert distribution.folder == lib.parent
    assert [jar.name for jar in distribution.jars] == sorted(jar.name for jar in lib.iterdir())
    assert distribution.classpath.split(os.pathsep) == [str(jar) for jar in distribution.jars]


def test_without_maven_the_error_names_it_and_the_release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    with pytest.raises(KafkaUnavailable, match=r"4\.4\.0") as caught:
        KafkaDistribution.fetch("4.4.0", cache=tmp_path)
    assert caught.value.missing == "mvn"
    assert not (tmp_path / "kafka-4.4.0").exists()


# Simulates both goals: writes the jars to -DoutputDirectory, and logs each run.
FAKE_MAVEN = """\
echo run >> "{log}"
for word in "$@"; do case "$word" in
  -DoutputDirectory=*) lib="${{word#-DoutputDirectory=}}" ;;
  -Dartifact=*) artifact="${{word#-Dartifact=}}" ;;
esac; done
mkdir -p "$lib"
if [ -n "$artifact" ]; then echo "$artifact" >> "{log}"; exit 0; fi
sleep 0.2
for name in kafka_2.13-4.4.0 kafka-tools-4.4.0 kafka-clients-4.4.0 slf4j-api-1.7.36; do : > "$lib/$name.jar"; done
"""


@pytest.fixture
def fake_maven(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Put a stand-in for Maven on the PATH, and return the log of its runs."""
    log = tmp_path / "maven.log"
    write_script(tmp_path / "bin" / "mvn", FAKE_MAVEN.format(log=log))
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}{os.pathsep}{os.environ['PATH']}")
    return log


@posix_only
def test_the_logging_binding_has_the_version_of_the_interface(tmp_path: Path, fake_maven: Path) -> None:
    KafkaDistribution.fetch("4.4.0", cache=tmp_path / "cache")
    assert fake_maven.read_text().split() == ["run", "run", "org.slf4j:slf4j-simple:1.7.36"]


@posix_only
def test_a_relative_cache_is_below_the_working_directory(tmp_path, fake_maven, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KAFKAPROTO_CACHE", "cache")
    assert KafkaDistribution.fetch("4.4.0").folder == tmp_path / "cache" / "kafka-4.4.0"


@posix_only
def test_maven_fails_on_an_invalid_checksum(tmp_path, fake_maven):
    strict = 'case "$*" in *--strict-checksums*) echo "[ERROR] Checksum validation failed"; exit 1 ;; esac\n'
    write_script(tmp_path / "bin" / "mvn", strict + FAKE_MAVEN.format(log=fake_maven))
    with pytest.raises(KafkaUnavailable, match="Checksum validation failed"):
        KafkaDistribution.fetch("4.4.0", cache=tmp_path / "cache")


@posix_only
def test_concurrent_fetches_run_maven_once(tmp_path: Path, fake_maven: Path) -> None:
    cache = tmp_path / "cache"
    code = (
        "import sys, pathlib; from mockcontroller.real_kafka.tools import KafkaDistribution;"
        "print(len(KafkaDistribution.fetch('4.4.0', cache=pathlib.Path(sys.argv[1])).jars))"
    )
    env = {**os.environ, "PYTHONPATH": str(Path(kafka_tools.__file__).parents[2])}
    processes = [
        subprocess.Popen([sys.executable, "-c", code, str(cache)], stdout=subprocess.PIPE, env=env) for _ in range(3)
    ]
    threads = [
        threading.Thread(target=KafkaDistribution.fetch, args=("4.4.0",), kwargs={"cache": cache}) for _ in range(3)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    jar_counts = [int(process.communicate()[0]) for process in processes]
    assert jar_counts == [4, 4, 4]
    # One download runs two goals.
    assert fake_maven.read_text().split().count("run") == 2
    assert sorted(path.name for path in cache.iterdir()) == ["fetch.lock", "kafka-4.4.0"]


@posix_only
def test_a_failed_fetch_leaves_nothing_and_can_be_repeated(tmp_path: Path, fake_maven: Path) -> None:
    cache = tmp_path / "cache"
    maven = tmp_path / "bin" / "mvn"
    working = maven.read_text()
    write_script(maven, "echo '[ERROR] Could not find artifact org.apache.kafka:kafka_2.13:jar:4.4.0 in x (y)'; exit 1")
    with pytest.raises(
        KafkaUnavailable, match=r"Could not find artifact org\.apache\.kafka:kafka_2\.13:jar:4\.4\.0$"
    ) as caught:
        KafkaDistribution.fetch("4.4.0", cache=cache)
    assert caught.value.missing == "kafka 4.4.0"
    assert [path.name for path in cache.iterdir()] == ["fetch.lock"]
    maven.write_text(working)
    assert KafkaDistribution.fetch("4.4.0", cache=cache).jars


@posix_only
def test_maven_without_java_reports_missing_java(tmp_path: Path, fake_maven: Path) -> None:
    write_script(tmp_path / "bin" / "mvn", "echo 'The JAVA_HOME environment variable is not defined correctly'; exit 1")
    with pytest.raises(KafkaUnavailable) as caught:
        KafkaDistribution.fetch("4.4.0", cache=tmp_path / "cache")
    assert caught.value.missing == "java"


# Simulates the JVM: prints its version, or else its arguments and input.
FAKE_JAVA = """\
if [ "$1" = -version ]; then echo 'openjdk version "21"' >&2; exit 0; fi
for word in "$@"; do last="$word"; done
case "$last" in hang) exec sleep 30 ;; esac
printf '%s|' "$@"; cat; echo "$MINE"; echo err >&2; exit 3
"""


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> KafkaTools:
    write_script(tmp_path / "home" / "bin" / "java", FAKE_JAVA)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("KAFKAPROTO_NO_CLASS_ARCHIVE", "1")
    write_cached_release(tmp_path, "4.2.1")
    return KafkaTools("4.2.1", cache=tmp_path)


@posix_only
def test_result_has_the_arguments_output_exit_code_and_duration(tools: KafkaTools) -> None:
    result = tools.configs("--describe", "a b", stdin="typed\n", env={"MINE": "set"})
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

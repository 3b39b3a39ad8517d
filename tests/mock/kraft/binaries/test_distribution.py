"""Tests how a Kafka release is downloaded and cached, with a script in place of Maven."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from kafkaproto.kraft.binaries.distribution import KafkaDistribution, default_cache
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from mockcontroller.real_kafka import tools as kafka_tools
from tests.mock.real_kafka.fake_installations import posix_only, write_cached_release, write_script

# Simulates Maven, and logs each run. A download takes two runs: the first writes Kafka's jars to -DoutputDirectory,
# and the second requests the logging binding as -Dartifact.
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
DOWNLOADED_JAR_COUNT = 4
RUNS_PER_DOWNLOAD = 2


@pytest.fixture
def fake_maven(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Put a stand-in for Maven on the PATH, and return the log of its runs."""
    log = tmp_path / "maven.log"
    write_script(tmp_path / "bin" / "mvn", FAKE_MAVEN.format(log=log))
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}{os.pathsep}{os.environ['PATH']}")
    return log


@pytest.mark.parametrize("version", ["4.4", "", "latest", "../4.4.0", "4.4.0</version>", "4.4.0 ", "4.4.0\n"])
def test_a_malformed_version_reaches_neither_path_nor_pom(version: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="not a Kafka version"):
        KafkaDistribution.fetch(version, cache=tmp_path / "cache")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("env", "expected"),
    [
        pytest.param({"KAFKAPROTO_CACHE": "/c", "XDG_CACHE_HOME": "/x", "HOME": "/h"}, "/c", id="own variable wins"),
        pytest.param({"XDG_CACHE_HOME": "/x", "HOME": "/h"}, "/x/kafkaproto", id="XDG before HOME"),
        pytest.param(
            {"XDG_CACHE_HOME": "relative", "HOME": "/h"}, "/h/.cache/kafkaproto", id="relative XDG is ignored"
        ),
        pytest.param({"KAFKAPROTO_CACHE": "", "HOME": "/h"}, "/h/.cache/kafkaproto", id="empty variable is ignored"),
    ],
)
def test_cache_directory_follows_the_environment(env: dict[str, str], expected: str) -> None:
    assert default_cache(env) == Path(expected)


def test_a_cached_release_needs_no_maven(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    lib = write_cached_release(tmp_path, "4.4.0")
    distribution = KafkaDistribution.fetch("4.4.0", cache=tmp_path)
    assert distribution.directory == lib.parent
    assert [jar.name for jar in distribution.jars] == sorted(jar.name for jar in lib.iterdir())
    assert distribution.classpath.split(os.pathsep) == [str(jar) for jar in distribution.jars]


def test_without_maven_the_error_names_it_and_the_release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    with pytest.raises(KafkaUnavailable, match=r"4\.4\.0") as caught:
        KafkaDistribution.fetch("4.4.0", cache=tmp_path)
    assert caught.value.missing == "mvn"
    assert not (tmp_path / "kafka-4.4.0").exists()


@posix_only
def test_the_logging_binding_has_the_version_of_the_interface(tmp_path: Path, fake_maven: Path) -> None:
    KafkaDistribution.fetch("4.4.0", cache=tmp_path / "cache")
    assert fake_maven.read_text().split() == ["run", "run", "org.slf4j:slf4j-simple:1.7.36"]


@posix_only
def test_a_relative_cache_is_below_the_working_directory(tmp_path, fake_maven, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KAFKAPROTO_CACHE", "cache")
    assert KafkaDistribution.fetch("4.4.0").directory == tmp_path / "cache" / "kafka-4.4.0"


@posix_only
def test_maven_fails_on_an_invalid_checksum(tmp_path, fake_maven):
    strict = 'case "$*" in *--strict-checksums*) echo "[ERROR] Checksum validation failed"; exit 1 ;; esac\n'
    write_script(tmp_path / "bin" / "mvn", strict + FAKE_MAVEN.format(log=fake_maven))
    with pytest.raises(KafkaUnavailable, match="Checksum validation failed"):
        KafkaDistribution.fetch("4.4.0", cache=tmp_path / "cache")


def start_fetching_process(cache: Path) -> subprocess.Popen[bytes]:
    """Start a process that fetches the release, and prints the number of its jars."""
    code = (
        "import sys, pathlib; from mockcontroller.real_kafka.tools import KafkaDistribution;"
        "print(len(KafkaDistribution.fetch('4.4.0', cache=pathlib.Path(sys.argv[1])).jars))"
    )
    env = {**os.environ, "PYTHONPATH": str(Path(kafka_tools.__file__).parents[2])}
    return subprocess.Popen([sys.executable, "-c", code, str(cache)], stdout=subprocess.PIPE, env=env)


@pytest.mark.extended
@posix_only
def test_concurrent_fetches_share_one_download(tmp_path: Path, fake_maven: Path) -> None:
    cache = tmp_path / "cache"
    processes = [start_fetching_process(cache) for _ in range(3)]
    threads = [
        threading.Thread(target=KafkaDistribution.fetch, args=("4.4.0",), kwargs={"cache": cache}) for _ in range(3)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    jar_counts = [int(process.communicate()[0]) for process in processes]
    assert jar_counts == [DOWNLOADED_JAR_COUNT] * len(processes)
    assert fake_maven.read_text().split().count("run") == RUNS_PER_DOWNLOAD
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

"""Tests how Java is found and which environment it gets, with scripts in place of Java."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java, java_environment
from tests.mock.real_kafka.fake_installations import posix_only, write_script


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
    env = java_environment({"CUSTOM": "1"})
    assert "JAVA_TOOL_OPTIONS" not in env
    assert "COLUMNS" not in env
    assert env["CUSTOM"] == "1"


def test_explicit_variable_is_kept_even_if_it_changes_the_output() -> None:
    assert java_environment({"COLUMNS": "40"})["COLUMNS"] == "40"

"""Tests which class data sharing archive a JVM gets, and when a new one is due to be written.

The files are stand-ins; tests/interop has a real JVM.
"""

import os

import pytest

from kafkaproto.kraft.binaries.java import JVM_OPTION_VARIABLES
from mockcontroller.real_kafka.class_archive import (
    DISABLING_VARIABLE,
    KEPT_ARCHIVES,
    RETRY_AFTER_S,
    ClassArchive,
    is_archive_allowed,
)


def create_file(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()


def install(archive, content=b"classes"):
    """Install a file with this content as the archive, and return its path."""
    archive.directory.mkdir(exist_ok=True)
    written = archive.directory.parent / "written"
    written.write_bytes(content)
    archive.install(written)
    return archive.find()


@pytest.fixture
def archive(tmp_path):
    return ClassArchive(tmp_path / "class-archives", "key")


def test_a_missing_archive_adds_no_options_and_is_due(archive):
    assert archive.build_jvm_options() == []
    assert archive.is_due()


def test_an_installed_archive_is_used_and_not_due(archive):
    path = install(archive)
    assert f"-XX:SharedArchiveFile={path}" in archive.build_jvm_options()
    assert not archive.is_due()


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(b"", id="empty"),
        pytest.param(b"class", id="truncated"),
        pytest.param(b"clasSes", id="changed byte"),
        pytest.param(b"classes and more", id="extended"),
    ],
)
def test_a_damaged_archive_is_ignored_and_replaced(archive, content):
    path = install(archive)
    # A new file, since two writes within one tick of the clock can have the same timestamps.
    replacement = path.with_name("replacement")
    replacement.write_bytes(content)
    replacement.replace(path)
    assert archive.build_jvm_options() == []
    assert archive.is_due()
    rewritten = install(archive, b"new classes")
    assert list(archive.directory.iterdir()) == [rewritten]


@pytest.fixture
def locate(tmp_path):
    """Create two jars and a JDK, and return a function that locates their archive."""
    all_jars = ("lib/a.jar", "lib/b.jar")
    for name in (*all_jars, "jdk/bin/java"):
        create_file(tmp_path / name)

    def locate_archive(jars=all_jars, java_version="17.0.1"):
        return ClassArchive.locate(tmp_path, [tmp_path / jar for jar in jars], tmp_path / "jdk/bin/java", java_version)

    return locate_archive


def test_another_java_version_gets_another_archive(locate):
    assert locate(java_version="17.0.1") != locate(java_version="17.0.2")


def test_another_set_of_jars_gets_another_archive(locate):
    assert locate(jars=["lib/a.jar"]) != locate(jars=["lib/a.jar", "lib/b.jar"])


@pytest.mark.parametrize("changed", ["lib/a.jar", "jdk/bin/java", "jdk/lib/server/classes.jsa"])
def test_the_archive_stays_the_same_until_a_jar_or_the_jvm_is_modified(locate, tmp_path, changed):
    create_file(tmp_path / changed)
    archive = locate()
    assert locate() == archive
    os.utime(tmp_path / changed, times=(1, 1))
    assert locate() != archive


def test_only_the_newest_archives_are_kept(archive):
    archives = [ClassArchive(archive.directory, f"key{number}") for number in range(KEPT_ARCHIVES + 2)]
    for number, candidate in enumerate(archives):
        os.utime(install(candidate), (number, number))
    assert [candidate for candidate in archives if candidate.find()] == archives[-KEPT_ARCHIVES:]


def test_a_failure_postpones_the_next_attempt(archive):
    archive.directory.mkdir()
    archive.failure_file.touch()
    assert not archive.is_due()
    earlier = archive.failure_file.stat().st_mtime - 2 * RETRY_AFTER_S
    os.utime(archive.failure_file, (earlier, earlier))
    assert archive.is_due()


def test_the_archive_is_allowed_by_default():
    assert is_archive_allowed([], env={})


def test_harmless_options_and_variables_allow_the_archive():
    assert is_archive_allowed(["-Da=b"], env={DISABLING_VARIABLE: "0", "JAVA_TOOL_OPTIONS": ""})


def test_a_variable_disables_the_archive():
    assert not is_archive_allowed([], env={DISABLING_VARIABLE: "1"})


@pytest.mark.parametrize("options", [["-Da=b", "-XX:ArchiveClassesAtExit=own.jsa"], ["-Djava.system.class.loader=Own"]])
def test_options_that_may_conflict_disable_the_archive(options):
    assert not is_archive_allowed(options, env={})


@pytest.mark.parametrize("variable", JVM_OPTION_VARIABLES)
def test_jvm_options_in_the_environment_disable_the_archive(variable):
    assert not is_archive_allowed([], env={variable: "-Xshare:on"})

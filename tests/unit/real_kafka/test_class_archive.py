"""Which archive a JVM gets. The files are stand-ins; tests/interop has a real JVM."""

import os

import pytest

from mockcontroller.real_kafka.class_archive import (
    DISABLING_VARIABLE,
    JVM_OPTION_VARIABLES,
    KEPT_ARCHIVES,
    RETRY_AFTER_S,
    ClassArchive,
    is_archive_allowed,
)


def install(archive, content=b"classes"):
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


@pytest.mark.parametrize("content", [b"", b"class", b"clasSes", b"classes and more"])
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


@pytest.mark.parametrize("changed", ["lib/a.jar", "jdk/bin/java", "jdk/lib/server/classes.jsa"])
def test_the_key_changes_with_the_jars_and_the_jvm(tmp_path, changed):
    jars = [tmp_path / "lib/a.jar", tmp_path / "lib/b.jar"]
    java = tmp_path / "jdk/bin/java"
    for path in (*jars, java, tmp_path / changed):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    archive = ClassArchive.locate(tmp_path, jars, java, "17.0.1")
    assert ClassArchive.locate(tmp_path, jars, java, "17.0.1") == archive
    assert ClassArchive.locate(tmp_path, jars, java, "17.0.2") != archive
    assert ClassArchive.locate(tmp_path, jars[:1], java, "17.0.1") != archive
    os.utime(tmp_path / changed, (1, 1))
    assert ClassArchive.locate(tmp_path, jars, java, "17.0.1") != archive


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


@pytest.mark.parametrize(
    ("options", "env", "allowed"),
    [
        ([], {}, True),
        (["-Da=b"], {DISABLING_VARIABLE: "0", "JAVA_TOOL_OPTIONS": ""}, True),
        ([], {DISABLING_VARIABLE: "1"}, False),
        (["-Da=b", "-XX:ArchiveClassesAtExit=own.jsa"], {}, False),
        (["-Djava.system.class.loader=Own"], {}, False),
        *(([], {name: "-Xshare:on"}, False) for name in JVM_OPTION_VARIABLES),
    ],
)
def test_options_that_may_conflict_disable_the_archive(options, env, allowed):
    assert is_archive_allowed(options, env) == allowed

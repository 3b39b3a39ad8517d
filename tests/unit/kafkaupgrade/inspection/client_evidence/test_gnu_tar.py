"""Archives that GNU tar has packed, whose headers differ from those of ``tarfile``."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from kafkaupgrade import read_client_evidence
from tests.programs import require_gnu_tar
from tests.unit.kafkaupgrade.inspection.client_evidence.logs import build_line, list_ids

pytestmark = pytest.mark.process


@pytest.fixture(autouse=True)
def enter_directory_with_logs(tmp_path, monkeypatch):
    require_gnu_tar()
    monkeypatch.chdir(tmp_path)
    (tmp_path / "logs").mkdir()
    for name in ("a", "b"):
        (tmp_path / "logs" / f"{name}.log").write_text(build_line(name))


def pack_and_read(arguments):
    subprocess.run(["tar", "-c", "-f", "logs.tar", *arguments.split()], check=True)
    return read_client_evidence("logs.tar", "4.4")


def list_unchecked_names(evidence):
    return [file.name.partition(":")[2] for file in evidence.files if file.gaps]


@pytest.mark.parametrize(
    "arguments",
    [
        *(f"--format={name} logs" for name in ("gnu", "oldgnu", "pax", "ustar", "v7")),
        *(f"--format={name} {option} logs" for name in ("gnu", "pax") for option in ("--label=backup", "-g snapshot")),
        "-g snapshot logs/a.log logs/b.log logs/hard logs/symbolic",
        "-g snapshot logs/a.log logs",
        "logs logs/a.log logs/symbolic",
        "--dereference logs",
        "current current/a.log current/b.log logs",
    ],
)
def test_an_archive_with_all_its_files_is_checked(arguments):
    os.link("logs/a.log", "logs/hard")
    Path("logs/symbolic").symlink_to("b.log")
    Path("current").symlink_to("logs")
    # An incremental header has the access time, which must not separate a link from its target.
    os.utime("logs/b.log", (1_700_000_000, 1_700_000_000))

    evidence = pack_and_read(arguments)

    assert list_ids(evidence) == ["a", "b"]
    assert evidence.is_complete


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
def test_a_file_that_an_incremental_archive_only_lists_is_not_checked(tar_format):
    arguments = f"--format={tar_format} -g snapshot logs"
    assert pack_and_read(arguments).is_complete

    evidence = pack_and_read(arguments)

    assert {"logs/a.log", "logs/b.log"} <= set(list_unchecked_names(evidence))


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
@pytest.mark.parametrize("paths", ["logs/old logs", "logs logs", "logs ./logs"])
def test_a_directory_that_is_packed_through_two_arguments_is_checked(tar_format, paths):
    Path("logs/old").mkdir()
    Path("logs/old/c.log").write_text(build_line("c"))

    evidence = pack_and_read(f"--format={tar_format} -g snapshot {paths}")

    assert list_ids(evidence) == ["a", "b", "c"]
    assert evidence.is_complete


def test_a_file_that_was_deleted_from_an_incremental_archive_is_not_checked():
    pack_and_read("-g snapshot logs")
    subprocess.run(["tar", "--delete", "-f", "logs.tar", "logs/b.log"], check=True)

    assert list_unchecked_names(read_client_evidence("logs.tar", "4.4")) == ["logs/b.log"]


@pytest.mark.parametrize("other_options", ["", "-g other-snapshot"])
@pytest.mark.parametrize("archives", [("logs.tar", "other.tar"), ("other.tar", "logs.tar")])
def test_another_file_of_its_name_does_not_hide_a_file_that_is_only_listed(other_options, archives):
    pack_and_read("-g snapshot logs")
    pack_and_read("-g snapshot logs")
    shutil.copytree("logs", "other/logs")
    subprocess.run(["tar", "-c", "-f", "other.tar", *other_options.split(), "-C", "other", "logs"], check=True)
    subprocess.run(["tar", "--concatenate", "-f", *archives], check=True)

    assert {"logs/a.log", "logs/b.log"} <= set(list_unchecked_names(read_client_evidence(archives[0], "4.4")))


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
@pytest.mark.parametrize("other_paths", ["logs", "logs/old logs"])
@pytest.mark.parametrize("archives", [("logs.tar", "other.tar"), ("other.tar", "logs.tar")])
@pytest.mark.parametrize(("arguments", "missing_names"), [("--exclude=old logs", ["logs/old"]), ("logs/old logs", [])])
def test_each_joined_archive_needs_its_own_directory(tar_format, other_paths, archives, arguments, missing_names):
    Path("logs/old").mkdir()
    Path("logs/old/c.log").write_text(build_line("c"))
    shutil.copytree("logs", "other/logs")
    options = f"--format={tar_format} -g snapshot"
    pack_and_read(f"{options} {arguments}")
    subprocess.run(["tar", "-c", "-f", "../other.tar", *options.split(), *other_paths.split()], cwd="other", check=True)
    subprocess.run(["tar", "--concatenate", "-f", *archives], check=True)

    assert list_unchecked_names(read_client_evidence(archives[0], "4.4")) == missing_names


def test_each_listing_of_a_name_needs_a_member_of_its_own():
    shutil.copytree("logs", "other/logs")
    pack_and_read("-g snapshot logs")
    subprocess.run(["tar", "--delete", "-f", "logs.tar", "logs/b.log"], check=True)
    subprocess.run(["tar", "-c", "-f", "other.tar", "-g", "other-snapshot", "-C", "other", "./logs"], check=True)
    subprocess.run(["tar", "--concatenate", "-f", "logs.tar", "other.tar"], check=True)

    assert list_unchecked_names(read_client_evidence("logs.tar", "4.4")) == ["logs/b.log"]


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
def test_a_later_volume_is_read_but_not_checked(tar_format):
    # The volumes then split the log between two lines, which leaves no other trace.
    line = build_line("a" * (1 + -len(build_line("a")) % 512))
    Path("logs/a.log").write_text(line * (30_000 // len(line)))
    pack_and_read(f"--format={tar_format} --multi-volume --tape-length=20 -f later.tar logs/a.log logs/b.log")

    evidence = read_client_evidence("later.tar", "4.4")

    assert "b" in list_ids(evidence)
    (archive,) = (file for file in evidence.files if file.name == "later.tar")
    assert "a later volume" in archive.gaps[0]


@pytest.mark.parametrize("options", ["--format=gnu", "--format=ustar", "--format=pax", "-g snapshot"])
@pytest.mark.parametrize("directory", ["20260304050", "10020030040"])
@pytest.mark.parametrize("name", ["b.log", "b" * 95], ids=["short", "long"])
def test_a_directory_keeps_a_name_that_looks_like_an_access_time(options, directory, name):
    Path("logs/b.log").rename(f"logs/{name}")
    Path("logs").rename(directory)
    Path("current").symlink_to(f"{directory}/a.log")

    evidence = pack_and_read(f"{options} {directory} current")

    assert {file.name for file in evidence.files} == {f"logs.tar:{directory}/a.log", f"logs.tar:{directory}/{name}"}
    assert evidence.is_complete


@pytest.mark.parametrize("access_time", [-1, 0, 2**31, 2**33])
def test_no_access_time_becomes_part_of_a_name(access_time):
    os.utime("logs/a.log", (access_time, 1_700_000_000))

    evidence = pack_and_read("-g snapshot logs")

    assert [file.name for file in evidence.files] == ["logs.tar:logs/a.log", "logs.tar:logs/b.log"]
    assert evidence.is_complete


def test_an_incremental_archive_with_a_long_link_target_is_checked():
    long_name = "b" * 150
    Path("logs/b.log").rename(f"logs/{long_name}")
    Path("logs/current").symlink_to(long_name)

    assert pack_and_read("-g snapshot logs").is_complete


@pytest.mark.parametrize("order", ["logs -C other logs", "-C other logs -C .. logs"])
def test_a_link_does_not_hide_another_of_its_name(order):
    Path("other/logs").mkdir(parents=True)
    Path("logs/current").symlink_to("../missing.log")
    Path("other/logs/current").symlink_to("a.log")

    assert list_unchecked_names(pack_and_read(order)) == ["logs/current"]


def test_a_hard_link_to_a_symbolic_link_is_followed_from_its_own_directory():
    Path("other").mkdir()
    Path("logs/current").symlink_to("a.log")
    os.link("logs/current", "other/current", follow_symlinks=False)

    assert list_unchecked_names(pack_and_read("logs other")) == ["other/current"]

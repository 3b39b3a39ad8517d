"""Archives that GNU tar has packed, whose headers differ from those of ``tarfile``."""

import os
import subprocess
from pathlib import Path

import pytest

from kafkaupgrade import read_client_evidence
from tests.support.programs import require_gnu_tar
from tests.support.upgrade.logs import build_line, list_ids, list_unchecked_names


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


@pytest.mark.parametrize("tar_format", ["gnu", "oldgnu", "pax", "ustar", "v7"])
def test_an_archive_of_files_and_directories_is_checked(tar_format):
    evidence = pack_and_read(f"--format={tar_format} logs")

    assert list_ids(evidence) == ["a", "b"]
    assert evidence.is_complete


def test_symbolic_links_are_not_checked_unless_tar_packs_their_targets():
    os.link("logs/a.log", "logs/hard")
    Path("logs/symbolic").symlink_to("b.log")

    assert list_unchecked_names(pack_and_read("--sort=name logs")) == ["logs/symbolic"]
    assert pack_and_read("-h logs").is_complete


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
def test_an_incremental_archive_is_read_but_not_checked(tar_format):
    evidence = pack_and_read(f"--format={tar_format} -g snapshot logs")

    assert list_ids(evidence) == ["a", "b"]
    assert [Path(name).name for name in list_unchecked_names(evidence)] == ["logs"]


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
def test_a_file_that_is_split_between_volumes_is_not_checked(tar_format):
    # The volumes then split the log between two lines, which leaves no other trace.
    line = build_line("a" * (1 + -len(build_line("a")) % 512))
    Path("logs/a.log").write_text(line * (30_000 // len(line)))
    pack_and_read(f"--format={tar_format} --multi-volume --tape-length=20 -f later.tar logs/a.log logs/b.log")

    assert "logs/a.log" in list_unchecked_names(read_client_evidence("logs.tar", "4.4"))
    assert any("a.log" in name for name in list_unchecked_names(read_client_evidence("later.tar", "4.4")))


@pytest.mark.parametrize("options", ["--format=gnu", "--format=ustar", "--format=pax"])
@pytest.mark.parametrize("name", ["b.log", "b" * 95], ids=["short", "long"])
def test_a_member_keeps_its_name(options, name):
    Path("logs/b.log").rename(f"logs/{name}")
    paths = ["logs/a.log", f"logs/{name}"]

    evidence = pack_and_read(f"{options} {' '.join(paths)}")

    assert [file.name for file in evidence.files] == [f"logs.tar:{path}" for path in paths]
    assert evidence.is_complete

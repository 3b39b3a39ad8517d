"""``--from`` takes an archive or a single snapshot, and leaves no temporary files."""

import os
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller.node.plan import Plan
from tests.support.kraft.metadata_directories import CLUSTER_ID, write_cluster_directory
from tests.support.programs import require_gnu_tar
from tests.support.user_files.samples import save

REGISTERED_IDS = [1, 2, 3, 9990, 9991]
"""The controllers that `write_cluster_directory` registers."""
TAR_FORMATS = ["tar", "gztar", "bztar", "xztar"]
every_tar_format = pytest.mark.parametrize("archive_format", TAR_FORMATS)
every_format = pytest.mark.parametrize("archive_format", ["zip", *TAR_FORMATS])


@pytest.fixture
def data_directory(tmp_path, monkeypatch):
    """A node's data directory. The fixture also checks that the test leaves no temporary files."""
    temporary = tmp_path / "tmp"
    temporary.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(temporary))
    root = write_cluster_directory(tmp_path / "tree/var/lib/kafka")
    (root / "orders-0").mkdir()
    save(root / "orders-0" / f"{0:020}.log", "a topic")
    yield root
    assert not list(temporary.iterdir())


def load_and_verify(source, **options):
    """Load the source, check that it has the sample's registrations, and return its cluster id."""
    store = Plan.of({"from_": source, **options}).store
    store.close()
    assert sorted(store.raft.image.registrations) == REGISTERED_IDS
    return store.config.cluster_id


def build_hard_link(name, target):
    link = tarfile.TarInfo(name)
    link.type = tarfile.LNKTYPE
    link.linkname = target
    return link


@every_format
def test_data_directory_is_found_at_any_depth_of_an_archive(data_directory, tmp_path, archive_format):
    for archive_root in (tmp_path / "tree", data_directory):
        archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, archive_root))
        assert load_and_verify(archive) == CLUSTER_ID


def test_incremental_tar_keeps_files_with_different_access_times_together(data_directory, tmp_path):
    require_gnu_tar()
    os.utime(data_directory / "meta.properties", (1_700_000_000, 1_700_000_000))
    subprocess.run(["tar", "-c", "-f", "copy.tar", "-g", "state", "tree"], cwd=tmp_path, check=True)
    assert load_and_verify(tmp_path / "copy.tar") == CLUSTER_ID


@every_format
def test_truncated_archive_is_rejected(data_directory, tmp_path, archive_format):
    archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, data_directory))
    save(archive, archive.read_bytes()[: archive.stat().st_size // 3])
    with pytest.raises(DirectoryError, match="archive"):
        load_and_verify(archive)


@every_tar_format
def test_tar_that_is_followed_by_more_metadata_is_rejected(data_directory, tmp_path, archive_format):
    archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, data_directory))
    save(archive, archive.read_bytes() * 2)
    with pytest.raises(DirectoryError, match="joins several archives"):
        load_and_verify(archive)


def test_metadata_is_noticed_after_long_padding_and_another_tar(data_directory, tmp_path):
    archive = Path(shutil.make_archive(tmp_path / "copy", "tar", data_directory))
    topic = Path(shutil.make_archive(tmp_path / "topic", "tar", data_directory, "orders-0"))
    save(archive, archive.read_bytes() + bytes(2 * 1024**2) + topic.read_bytes() + archive.read_bytes())
    with pytest.raises(DirectoryError, match="joins several archives"):
        load_and_verify(archive)


@pytest.mark.parametrize("name", [f"{0:020}.log", "renamed/quorum-state", f"renamed/{9:020}-{1:010}.checkpoint"])
def test_later_metadata_is_noticed_outside_a_directory_of_its_usual_name(data_directory, tmp_path, name):
    archive = Path(shutil.make_archive(tmp_path / "copy", "tar", data_directory))
    save(archive, archive.read_bytes() + tarfile.TarInfo(name).tobuf())
    with pytest.raises(DirectoryError, match="joins several archives"):
        load_and_verify(archive)


@every_tar_format
@pytest.mark.parametrize("packed_directory", [".", METADATA_PARTITION])
def test_tar_that_is_followed_by_a_topic_is_loaded(data_directory, tmp_path, archive_format, packed_directory):
    shutil.copy(data_directory / "meta.properties", data_directory / METADATA_PARTITION)
    archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, data_directory / packed_directory))
    topic = Path(shutil.make_archive(tmp_path / "topic", archive_format, data_directory, "orders-0"))
    save(archive, archive.read_bytes() + topic.read_bytes())
    assert load_and_verify(archive) == CLUSTER_ID


def test_later_tar_that_is_cut_off_inside_a_file_is_rejected(data_directory, tmp_path):
    archive = Path(shutil.make_archive(tmp_path / "copy", "tar", data_directory))
    member = tarfile.TarInfo("server.log")
    member.size = 1_000
    save(archive, archive.read_bytes() + member.tobuf() + b"the first line\n")
    with pytest.raises(DirectoryError, match="truncated"):
        load_and_verify(archive)


def test_text_after_a_tar_is_ignored(data_directory, tmp_path):
    archive = Path(shutil.make_archive(tmp_path / "copy", "tar", data_directory))
    save(archive, archive.read_bytes() + b"the backup is complete\n")
    assert load_and_verify(archive) == CLUSTER_ID


@pytest.fixture
def snapshot(data_directory, tmp_path):
    """The snapshot that the mock writes when it loads the sample into a data directory of its own."""
    load_and_verify(data_directory, data_dir=tmp_path / "copy")
    (path,) = (tmp_path / "copy" / METADATA_PARTITION).glob("*.checkpoint")
    return path


def test_snapshot_in_its_directory_keeps_the_cluster_id(snapshot, caplog):
    assert load_and_verify(snapshot) == CLUSTER_ID
    assert "generated" not in caplog.text
    assert not any("generated" in record.getMessage() for record in caplog.get_records("setup"))


def test_snapshot_outside_its_directory_gets_a_generated_cluster_id(snapshot, tmp_path, caplog):
    generated_id = load_and_verify(shutil.copy(snapshot, tmp_path))
    assert f"{generated_id} was generated" in caplog.text


def test_parent_path_in_an_archive_is_not_followed(data_directory, tmp_path):
    """A file extracted to ../outside would remain in the temporary directory, which the fixture checks."""
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data_directory, "../outside")
    assert load_and_verify(tmp_path / "copy.tar") == CLUSTER_ID


def test_symbolic_link_in_an_archive_is_rejected(data_directory, tmp_path):
    (data_directory / METADATA_PARTITION / f"{9:020}.log").symlink_to(data_directory / "meta.properties")
    with pytest.raises(DirectoryError, match="is a link"):
        load_and_verify(shutil.make_archive(tmp_path / "link", "tar", data_directory))


def test_archive_with_several_logs_is_rejected(data_directory, tmp_path):
    shutil.copytree(data_directory, data_directory.with_name("other"))
    with pytest.raises(DirectoryError, match=r"more than one log.*other"):
        load_and_verify(shutil.make_archive(tmp_path / "copy", "zip", data_directory.parent))


def test_hard_links_in_a_tar_are_read(data_directory, tmp_path):
    """One file is listed twice, and another has an earlier name outside the log directory."""
    segment = next((data_directory / METADATA_PARTITION).glob("*.log"))
    (tmp_path / "backup").hardlink_to(segment)
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(tmp_path / "backup", "./backup")
        tar.add(data_directory, "data")
        tar.addfile(build_hard_link("data/meta.properties", "./data/meta.properties"))
        assert sum(member.islnk() for member in tar.getmembers()) == 2
    assert load_and_verify(tmp_path / "copy.tar") == CLUSTER_ID


def test_hard_link_to_a_file_outside_the_tar_is_not_followed(data_directory, tmp_path):
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data_directory, "data")
        tar.addfile(build_hard_link("data/meta.properties", str(data_directory / "meta.properties")))
    with pytest.raises(DirectoryError, match="is a link"):
        load_and_verify(tmp_path / "copy.tar")

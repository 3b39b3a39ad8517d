"""``--from`` takes an archive or a single snapshot, and leaves no temporary files."""

import shutil
import tarfile
import tempfile
from pathlib import Path

import pytest

from kafkaproto.constants import METADATA_PARTITION
from mockcontroller.node.plan import Plan
from mockcontroller.storage.errors import DirectoryError
from tests.unit.storage.samples import CLUSTER_ID, cluster_directory

from .samples import save


@pytest.fixture
def data(tmp_path, monkeypatch):
    temporary = tmp_path / "tmp"
    temporary.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(temporary))
    root = cluster_directory(tmp_path / "tree/var/lib/kafka")
    (root / "orders-0").mkdir()
    save(root / "orders-0" / f"{0:020}.log", "a topic")
    yield root
    assert not list(temporary.iterdir())


def load(source, **options):
    store = Plan.of({"from_": source, **options}).store
    store.close()
    assert sorted(store.raft.image.registrations) == [1, 2, 3, 9990, 9991]
    return store.config.cluster_id


@pytest.mark.parametrize("form", ["zip", "tar", "gztar", "bztar", "xztar"])
def test_archives(data, tmp_path, form):
    for top in (tmp_path / "tree", data):
        archive = Path(shutil.make_archive(tmp_path / "copy", form, top))
        assert load(archive) == CLUSTER_ID
    with pytest.raises(DirectoryError, match="archive"):
        load(save(archive, archive.read_bytes()[: archive.stat().st_size // 3]))


def test_a_snapshot(data, tmp_path, caplog):
    load(data, data_dir=tmp_path / "copy")
    (snapshot,) = (tmp_path / "copy" / METADATA_PARTITION).glob("*.checkpoint")
    assert load(snapshot) == CLUSTER_ID
    assert "generated" not in caplog.text
    assert f"{load(shutil.copy(snapshot, tmp_path))} was generated" in caplog.text


def test_paths_and_links_in_an_archive_are_not_followed(data, tmp_path):
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data, "../outside")
    assert load(tmp_path / "copy.tar") == CLUSTER_ID
    (data / METADATA_PARTITION / f"{9:020}.log").symlink_to(data / "meta.properties")
    with pytest.raises(DirectoryError, match="is a link"):
        load(shutil.make_archive(tmp_path / "link", "tar", data))


def test_several_logs(data, tmp_path):
    shutil.copytree(data, data.with_name("other"))
    with pytest.raises(DirectoryError, match=r"more than one log.*other"):
        load(shutil.make_archive(tmp_path / "copy", "zip", data.parent))


def test_hard_links_in_a_tar_are_read(data, tmp_path):
    """One file is listed twice, and another has an earlier name outside the log directory."""
    segment = next((data / METADATA_PARTITION).glob("*.log"))
    (tmp_path / "backup").hardlink_to(segment)
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(tmp_path / "backup", "./backup")
        tar.add(data, "data")
        tar.addfile(build_hard_link("data/meta.properties", "./data/meta.properties"))
        assert sum(member.islnk() for member in tar.getmembers()) == 2
    assert load(tmp_path / "copy.tar") == CLUSTER_ID


def test_a_hard_link_to_a_file_outside_the_tar_is_not_followed(data, tmp_path):
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data, "data")
        tar.addfile(build_hard_link("data/meta.properties", str(data / "meta.properties")))
    with pytest.raises(DirectoryError, match="is a link"):
        load(tmp_path / "copy.tar")


def build_hard_link(name, target):
    link = tarfile.TarInfo(name)
    link.type = tarfile.LNKTYPE
    link.linkname = target
    return link

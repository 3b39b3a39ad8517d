"""``--from`` takes an archive or a single snapshot, and leaves no temporary files."""

import gzip
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller.node.plan import Plan
from tests.support.kraft.metadata_directories import CLUSTER_ID, write_cluster_directory
from tests.support.programs import require_gnu_tar, require_program
from tests.support.user_files.samples import save

REGISTERED_IDS = [1, 2, 3, 9990, 9991]
"""The controllers that `write_cluster_directory` registers."""
TAR_FORMATS = ["tar", "gztar", "bztar", "xztar"]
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


def pack_with_shell(command, directory):
    """Run a command in the directory, and return the file with its output, which has passed through a pipe."""
    output = subprocess.run(["sh", "-c", command], cwd=directory, check=True, stdout=subprocess.PIPE).stdout
    return save(directory / "copy", output)


@pytest.mark.parametrize(
    "command",
    [
        *(f"tar -c --format={tar_format} tree" for tar_format in ("gnu", "oldgnu", "pax", "ustar", "v7")),
        pytest.param('tar cf - "$PWD/tree/var/lib/kafka"', id="as kubectl cp runs it"),
        "tar -c --blocking-factor=1 tree",
        "tar -c --blocking-factor=2048 tree",
        "tar -c --label=backup tree",
        "tar -c tree tree/var/lib/kafka/meta.properties",
        "tar -cz tree | dd bs=10240 conv=sync",
        "tar -c tree | split -b 4096 --filter=gzip",
        "tar -cf a.tar --exclude=meta.properties tree; tar -rf a.tar tree/var/lib/kafka/meta.properties; cat a.tar",
        f"truncate -s 10M tree/var/lib/kafka/{METADATA_PARTITION}/{0:020}.index; tar -c --sparse tree",
    ],
)
def test_archive_of_gnu_tar_is_loaded(data_directory, tmp_path, command):
    require_gnu_tar()
    assert load_and_verify(pack_with_shell(command, tmp_path)) == CLUSTER_ID


@pytest.mark.parametrize(
    "command", ["zip -qr - tree", "zip -qr -fz a.zip tree; cat a.zip", "echo backup | zip -qrz a.zip tree; cat a.zip"]
)
def test_archive_of_the_program_zip_is_loaded(data_directory, tmp_path, command):
    require_program("zip")
    assert load_and_verify(pack_with_shell(command, tmp_path)) == CLUSTER_ID


@pytest.mark.parametrize("tar_format", ["gnu", "pax"])
def test_incremental_tar_is_rejected(data_directory, tmp_path, tar_format):
    require_gnu_tar()
    with pytest.raises(DirectoryError, match="is an incremental or split archive"):
        load_and_verify(pack_with_shell(f"tar -c --format={tar_format} -g state tree", tmp_path))


@every_format
def test_archive_without_meta_properties_is_rejected(data_directory, tmp_path, archive_format):
    archive = shutil.make_archive(tmp_path / "copy", archive_format, data_directory, METADATA_PARTITION)
    with pytest.raises(DirectoryError, match=r"has no meta\.properties"):
        load_and_verify(archive)


@pytest.mark.parametrize("compress", [bytes, gzip.compress])
def test_file_that_is_no_archive_is_rejected(tmp_path, compress):
    with pytest.raises(DirectoryError, match="expected a log directory"):
        load_and_verify(save(tmp_path / "copy", compress(b"node.id=1")))


@every_format
def test_truncated_archive_is_rejected(data_directory, tmp_path, archive_format):
    archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, data_directory))
    save(archive, archive.read_bytes()[: archive.stat().st_size // 3])
    with pytest.raises(DirectoryError, match="archive"):
        load_and_verify(archive)


@pytest.mark.parametrize("compress", [bytes, gzip.compress])
@pytest.mark.parametrize("ending", [b"", bytes(512), b"x" * 512 + bytes(1_024)], ids=["none", "half", "damaged"])
def test_tar_without_its_end_marker_is_rejected(data_directory, tmp_path, compress, ending):
    with tarfile.open(tmp_path / "whole.tar", "w") as tar:
        tar.add(data_directory, "data")
        members_size = tar.fileobj.tell()
    members = (tmp_path / "whole.tar").read_bytes()[:members_size]

    assert load_and_verify(save(tmp_path / "copy", compress(members + bytes(1_024)))) == CLUSTER_ID
    with pytest.raises(DirectoryError, match="end marker is missing"):
        load_and_verify(save(tmp_path / "copy", compress(members + ending)))


@every_format
def test_archive_that_is_joined_to_another_file_is_rejected(data_directory, tmp_path, archive_format):
    def pack(form):
        return Path(shutil.make_archive(tmp_path / "part", form, data_directory)).read_bytes()

    archive = pack(archive_format)
    for other in (b"the backup is complete\n", *map(pack, ["zip", *TAR_FORMATS])):
        for joined in (archive + other, archive + bytes(2**20) + other, other + archive):
            with pytest.raises(DirectoryError):
                load_and_verify(save(tmp_path / "copy", joined))


def test_tar_member_with_a_negative_size_is_rejected(tmp_path):
    member = tarfile.TarInfo("meta.properties")
    member.size = -tarfile.BLOCKSIZE
    with pytest.raises(DirectoryError, match="archive"):
        load_and_verify(save(tmp_path / "copy", member.tobuf(tarfile.GNU_FORMAT) * 2 + bytes(1_024)))


def test_archive_with_too_many_files_is_rejected(data_directory, tmp_path, monkeypatch):
    monkeypatch.setattr("kafkaproto.kraft.log_reading.archives.MAX_MEMBERS", 2)
    with pytest.raises(DirectoryError, match="more than 2 files"):
        load_and_verify(shutil.make_archive(tmp_path / "copy", "tar", data_directory))


@every_format
def test_nuls_after_an_archive_are_padding(data_directory, tmp_path, archive_format):
    archive = Path(shutil.make_archive(tmp_path / "copy", archive_format, data_directory))
    save(archive, archive.read_bytes() + bytes(10_240))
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


def test_archive_of_a_single_snapshot_needs_no_meta_properties(snapshot, tmp_path, caplog):
    generated_id = load_and_verify(shutil.make_archive(tmp_path / "single", "zip", snapshot.parent, snapshot.name))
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


def test_each_name_of_a_hard_link_is_unpacked(data_directory, tmp_path):
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data_directory, "data")
        tar.addfile(build_hard_link("data/bootstrap.checkpoint", "data/meta.properties"))
    directory = MetadataDirectory.find(tmp_path / "copy.tar")
    assert directory.bootstrap_file.read_bytes() == (data_directory / "meta.properties").read_bytes()
    assert directory.meta is not None
    directory.unpacked.remove()


def test_hard_link_to_a_file_outside_the_tar_is_not_followed(data_directory, tmp_path):
    with tarfile.open(tmp_path / "copy.tar", "w") as tar:
        tar.add(data_directory, "data")
        tar.addfile(build_hard_link("data/meta.properties", str(data_directory / "meta.properties")))
    with pytest.raises(DirectoryError, match="is a link"):
        load_and_verify(tmp_path / "copy.tar")

"""Tests finding the metadata directory at a path that the user gives."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from tests.support.kraft.metadata_directories import CLUSTER_ID, PARTITION, QUORUM_STATE_EPOCH, write_cluster_directory


def test_directory_is_found_from_itself_its_partition_or_its_parent(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "data" / "kraft")
    for path in (root, root / PARTITION, root.parent):
        directory = MetadataDirectory.find(path)
        assert directory.root == root
        assert directory.partition == root / PARTITION
        assert directory.meta is not None
        assert directory.meta.cluster_id == CLUSTER_ID
        assert directory.quorum_state is not None
        assert directory.quorum_state.leader_epoch == QUORUM_STATE_EPOCH


def test_parent_of_two_metadata_directories_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "kraft")
    write_cluster_directory(root.parent / "other")
    with pytest.raises(DirectoryError, match=r"more than one metadata directory; name one of them: .*kraft, .*other"):
        MetadataDirectory.find(root.parent)


def test_missing_path_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(DirectoryError, match="nowhere: there is no such directory"):
        MetadataDirectory.find(tmp_path / "nowhere")


def test_regular_file_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(DirectoryError, match="file: expected a log directory"):
        MetadataDirectory.find(tmp_path / "file")


def test_empty_directory_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "empty").mkdir()
    with pytest.raises(DirectoryError, match="is not a metadata directory: it has no __cluster_metadata-0"):
        MetadataDirectory.find(tmp_path / "empty")


def test_directory_that_was_only_formatted_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "bootstrap.checkpoint").touch()
    with pytest.raises(DirectoryError, match="was formatted, but no node has run on it"):
        MetadataDirectory.find(tmp_path)


def test_invalid_meta_properties_is_rejected(tmp_path: Path) -> None:
    (tmp_path / PARTITION).mkdir()
    (tmp_path / "meta.properties").write_text("version=1\nnode.id=x\ncluster.id=c\n")
    with pytest.raises(DirectoryError, match=r"meta\.properties: .*node\.id is 'x'"):
        MetadataDirectory.find(tmp_path)

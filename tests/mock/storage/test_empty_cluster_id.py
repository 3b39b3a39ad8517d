"""Tests a directory whose ``cluster.id`` is empty, as Kafka formats it if a start script's variable is unset."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.records.state_files import MetaProperties, read_meta_properties, write_meta_properties
from kafkaproto.tools.kafka import kafka_storage
from mockcontroller import running
from mockcontroller.storage.options import StorageOptions
from mockcontroller.storage.startup import open_store
from tests.support.kraft.metadata_directories import build_directory_id, fingerprint_files, write_cluster_directory

META = MetaProperties("", node_id=1, directory_id=build_directory_id(1))


@pytest.fixture
def source(tmp_path: Path) -> Path:
    root = write_cluster_directory(tmp_path / "source")
    write_meta_properties(root / "meta.properties", META)
    return root


def test_empty_cluster_id_is_read(source: Path) -> None:
    assert MetadataDirectory.find(source).meta == META


def test_storage_info_finds_no_problem(source: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    config = tmp_path / "server.properties"
    config.write_text(
        "node.id=1\nprocess.roles=controller\ncontroller.quorum.voters=1@localhost:9093\n"
        f"listeners=CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs={source.as_posix()}\n"
    )
    assert kafka_storage.main(["info", "-c", str(config)]) == 0
    assert "Found metadata: {cluster.id=, directory.id=" in capsys.readouterr().out


def test_copy_keeps_a_generated_id(source: Path, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    with running(from_=source, data_dir=tmp_path / "copy") as mock:
        cluster_id = mock.cluster_id
    assert f"has an empty cluster id, so {cluster_id} was generated" in caplog.text
    assert read_meta_properties(tmp_path / "copy" / "meta.properties").cluster_id == cluster_id


def test_copy_takes_the_given_id(source: Path) -> None:
    with running(from_=source, cluster_id="chosen") as mock:
        assert mock.cluster_id == "chosen"


def test_mock_does_not_continue_the_directory_itself(source: Path) -> None:
    before = fingerprint_files(source)
    with pytest.raises(DirectoryError, match=r"cluster\.id is empty, and a mock needs one; start a copy with --from"):
        open_store({}, StorageOptions(source))
    assert before.items() <= fingerprint_files(source).items()

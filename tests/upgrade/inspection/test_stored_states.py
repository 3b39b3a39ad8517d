"""Tests where an inspection finds each node's directory id and last voter list."""

import shutil

import pytest

from kafkaupgrade import inspect_directory
from tests.support.kraft.metadata_directories import PARTITION, build_directory_id, write_cluster_directory


@pytest.fixture
def peer(tmp_path):
    """The directory of node 2."""
    return write_cluster_directory(tmp_path / "peer", dynamic=False, node_id=2)


def read_states(tmp_path, *files, settings=""):
    """Inspect the directory of node 1, with these settings of node 2."""
    config = tmp_path / "server.properties"
    config.write_text(f"node.id=2\nprocess.roles=controller\n{settings}\n")
    directory = write_cluster_directory(tmp_path / "own", dynamic=False)
    return inspect_directory(directory, server_properties=[config, *files]).stored_states


@pytest.mark.parametrize("settings", ["log.dirs={peer},/missing", "log.dirs=/missing\nmetadata.log.dir={peer}"])
def test_states_come_from_the_copy_and_from_the_metadata_directory_of_a_file(tmp_path, peer, settings):
    states = read_states(tmp_path, settings=settings.format(peer=peer))
    for node_id in (1, 2):
        assert states[node_id].directory_id == build_directory_id(node_id)
        assert states[node_id].voter_ids == {1, 2, 3}


def test_directory_of_another_node_is_ignored(tmp_path):
    assert 2 not in read_states(tmp_path, settings=f"log.dirs={tmp_path / 'own'}")


def test_meta_properties_leads_to_its_quorum_state(tmp_path, peer):
    assert read_states(tmp_path, peer / "meta.properties")[2].voter_ids == {1, 2, 3}


def test_invalid_quorum_state_leaves_the_voters_unknown(tmp_path, peer):
    (peer / PARTITION / "quorum-state").write_text("{")
    assert read_states(tmp_path, peer / "meta.properties")[2].voter_ids is None


@pytest.mark.parametrize(("directories", "is_certain"), [("/missing", True), ("/missing/a,/missing/b", False)])
def test_lone_meta_properties_is_certain_only_with_one_directory(tmp_path, peer, directories, is_certain):
    copy = shutil.copy(peer / "meta.properties", tmp_path)
    assert read_states(tmp_path, copy, settings=f"log.dirs={directories}")[2].is_certain is is_certain

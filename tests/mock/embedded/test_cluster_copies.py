"""An embedded cluster runs on a copy of the metadata directory that ``from_`` names.

A node is given as ``ID=RELEASE[/BEHAVIOUR]``. Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from mockcontroller.testing.plugin import MakeMockCluster
from tests.mock.embedded.cluster_requests import read_leader_id
from tests.support.kraft.metadata_directories import CLUSTER_ID, fingerprint_files, write_cluster_directory

NO_LEADER = -1
COPIED_IDS = {1, 2, 3, 9990, 9991}
"""The controllers that `write_cluster_directory` registers: three voters, of which 2 leads, and two former ones."""


@pytest.mark.parametrize("dynamic", [True, False], ids=["dynamic quorum", "static quorum"])
def test_nodes_run_on_a_copy_without_changing_its_directory(
    make_mock_cluster: MakeMockCluster, tmp_path: Path, dynamic: bool
) -> None:
    """Requirements S3 and D16."""
    root = write_cluster_directory(tmp_path, dynamic=dynamic)
    before = fingerprint_files(root)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2/vanilla", from_=root)
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == 2
    cluster.elect(3)
    assert set(cluster.registrations) == COPIED_IDS
    assert fingerprint_files(root) == before


def test_copy_without_a_majority_is_readable(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """Requirements S3 and S4."""
    cluster = make_mock_cluster(nodes="2=4.2", from_=write_cluster_directory(tmp_path), absent_voters="down")
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == NO_LEADER
    assert read_leader_id(cluster.bootstrap) == NO_LEADER
    assert set(cluster.registrations) == COPIED_IDS


def test_a_copy_is_reset_and_forked_without_its_directory(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """Requirements P2 and S3."""
    root = write_cluster_directory(tmp_path)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2", from_=root)
    shutil.rmtree(root)
    initial_ids = set(cluster.registrations)
    cluster.elect(3)
    assert set(cluster.fork().registrations) == initial_ids
    cluster.reset()
    assert set(cluster.registrations) == initial_ids
    assert cluster.active_id == 2

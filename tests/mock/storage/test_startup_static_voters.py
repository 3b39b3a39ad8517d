"""Tests where a starting node finds the voters of a static quorum.

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
"""

from __future__ import annotations

import logging
from pathlib import Path

import pytest

from tests.mock.storage.store_opening import expect_open_error, using_store
from tests.support.kraft.metadata_directories import LOG_EPOCH, PARTITION, write_cluster_directory


def test_existing_static_quorum_keeps_its_voters(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    with using_store(root) as store:
        assert store.config.quorum == "static"
        assert store.config.voters == (1, 2, 3)
        assert store.config.static_voters == (1, 2, 3)
        # The other voters' addresses come from their registrations.
        assert [(registration.node_id, registration.port) for registration in store.config.registrations] == [
            (2, 9002),
            (3, 9003),
        ]


def test_static_voters_and_epoch_come_from_the_log_without_a_quorum_state(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    (root / PARTITION / "quorum-state").unlink()
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3)
        assert store.raft.epoch == LOG_EPOCH


@pytest.mark.parametrize("options", [{"static_voters": "1,9990"}, {"voters": "1,9990", "quorum": "static"}])
def test_static_quorums_voters_are_the_nodes_own_list(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, options: dict[str, object]
) -> None:
    """At kraft.version 0 the configuration is the voter set, whatever the last leader named in the log."""
    root = write_cluster_directory(tmp_path, dynamic=False)
    with caplog.at_level(logging.INFO), using_store(root, **options) as store:
        assert store.config.voters == (1, 9990)
        assert store.config.static_voters == (1, 9990)
        assert [registration.node_id for registration in store.config.registrations] == [9990]
    assert "--voters" not in caplog.text


def test_static_voter_list_must_include_the_node(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    error = expect_open_error(root, static_voters="2,3")
    assert error == "--static-voters 2,3: this node (1) leads, so it must be one of the voters"
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3), "the rejected list must not be stored"


@pytest.mark.parametrize("options", [{"static_voters": "1,9990"}, {"voters": "1,9990", "quorum": "static"}])
def test_static_voter_list_is_not_stored_before_an_election(tmp_path: Path, options) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    with using_store(root, **options):
        pass
    with using_store(root) as store:
        assert store.config.voters == (1, 2, 3)


@pytest.mark.parametrize(
    ("options", "node_id"),
    [
        pytest.param({"static_voters": "1"}, 1, id="owner"),
        pytest.param({"voters": [3, 2]}, 2, id="last leader"),
        pytest.param({"static_voters": "0,3"}, 0, id="lowest id"),
        pytest.param({"static_voters": "2,3", "node_id": 3}, 3, id="requested id"),
    ],
)
def test_copy_of_a_static_quorum_runs_as_a_listed_voter(tmp_path: Path, options, node_id) -> None:
    """The default is the directory's owner, then the last leader, then the lowest id."""
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    with using_store(source=root, **options) as store:
        assert store.config.node_id == node_id
        assert store.config.voters == store.config.static_voters
        assert node_id in store.config.voters


def test_copy_cannot_run_as_a_node_outside_its_static_voter_list(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    error = expect_open_error(source=root, static_voters="2,3", node_id=1)
    assert error.startswith("--static-voters 2,3: this node (1) leads")


def test_copy_rejects_the_quorum_option_even_if_it_matches(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, dynamic=False)
    assert expect_open_error(source=root, quorum="static", static_voters="1") == (
        "--quorum: with --from, the copied log determines this"
    )


def test_copy_keeps_its_static_voter_list_after_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    with using_store(data_dir=tmp_path / "copy", source=root, static_voters="1"):
        pass
    # A snapshot has no election in it, and no node has led yet.
    with using_store(tmp_path / "copy") as store:
        assert store.config.quorum == "static"
        assert store.config.voters == (1,)

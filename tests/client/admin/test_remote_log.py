"""Tests reading the metadata of a running cluster over the wire, from a mock in another thread (N6).

A single mock is node 3000, and the first node of a cluster leads, in epoch 1.
Ids such as N6 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.client import (
    AdminError,
    ClientConfig,
    DeadlineError,
    NodeUnreachableError,
    NotReadyError,
    UnsupportedByServerError,
    observer,
)
from kafkaproto.client.remote_log import read_cluster
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.log_reading.replay import Progress
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller import MockController, arunning, running, running_cluster

TOPICS = [f"topic-{number}:20" for number in range(30)]
SHORT_TIMEOUTS = ClientConfig(request_timeout_ms=50, default_api_timeout_ms=50)


@pytest.fixture
def small_fetches(monkeypatch: pytest.MonkeyPatch) -> None:
    """Limit each response to one batch of the log, or a small piece of a snapshot."""
    monkeypatch.setattr(observer, "FETCH_BYTES", 2_000)


class ReadInterrupter:
    """A progress callback that runs an action once during the read, and counts how often the read started."""

    def __init__(self, action: Callable[[], object], *, after_records: int) -> None:
        self._action: Callable[[], object] | None = action
        self._after_records = after_records
        self._starts: set[float] = set()

    def __call__(self, progress: Progress) -> None:
        self._starts.add(progress.started)
        if self._action is not None and progress.records >= self._after_records:
            action = self._action
            self._action = None
            action()

    @property
    def attempts(self) -> int:
        return len(self._starts)


@contextmanager
def running_with_snapshot(data_dir: Path, **options: Any) -> Iterator[MockController]:
    with running(data_dir=data_dir, topic=TOPICS, register=["9990=4.0"], **options) as mock:
        assert mock.snapshot() is not None
        yield mock


@pytest.mark.extended
@pytest.mark.usefixtures("small_fetches")
@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_remote_read_equals_the_directory(tmp_path: Path, quorum: str) -> None:
    with running_with_snapshot(tmp_path, release="4.2", quorum=quorum, voters=[3000, 3001]) as mock:
        remote = read_cluster(mock.bootstrap)
        directory = MetadataDirectory.find(tmp_path)
        on_disk = load(directory)
        assert remote.loaded.image == on_disk.image
        assert remote.loaded.snapshot == on_disk.snapshot
        assert on_disk.snapshot is not None
        assert remote.loaded.epoch == on_disk.epoch
        assert remote.loaded.timestamp == on_disk.timestamp
        assert remote.directory.meta is not None
        assert remote.directory.meta.cluster_id == mock.cluster_id
        assert [voter.voter_id for voter in remote.directory.quorum_state.current_voters] == [3000, 3001]


@pytest.mark.extended
@pytest.mark.usefixtures("small_fetches")
@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_remote_read_leaves_no_record_or_observer(tmp_path: Path, quorum: str) -> None:
    with running_with_snapshot(tmp_path, release="4.2", quorum=quorum, voters=[3000, 3001]) as mock:
        mock.clear()
        record_count = len(mock.records)
        read_cluster(mock.bootstrap)
        assert len(mock.records) == record_count
        assert {request.api_key for request in mock.received} <= {
            ApiKey.FETCH,
            ApiKey.API_VERSIONS,
            ApiKey.DESCRIBE_QUORUM,
            ApiKey.FETCH_SNAPSHOT,
            ApiKey.DESCRIBE_CLUSTER,
        }
        second_read = read_cluster(mock.bootstrap)
        assert second_read.quorum is not None
        assert second_read.quorum.observers == ()


@pytest.mark.usefixtures("small_fetches")
def test_leader_change_during_a_snapshot_restarts_the_read(tmp_path: Path) -> None:
    with running_with_snapshot(tmp_path, voters=[3000, 3001]):
        pass
    with running_cluster(nodes="3000=4.4,3001=4.4", from_=tmp_path) as cluster:
        interrupter = ReadInterrupter(lambda: cluster.elect(3001), after_records=1)
        remote = read_cluster(cluster.bootstrap, report=interrupter)
        assert remote.loaded.snapshot is not None
        assert len(remote.loaded.image.topics) == len(TOPICS)
        assert interrupter.attempts == 2


@pytest.mark.extended
@pytest.mark.usefixtures("small_fetches")
@pytest.mark.parametrize(
    "change_leader", [lambda cluster: cluster.elect(3001), lambda cluster: cluster.kill(3000)], ids=["elect", "kill"]
)
def test_leader_change_during_the_log_continues_at_the_new_leader(change_leader) -> None:
    """Only the first leader's address is given."""
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", topic=TOPICS) as cluster:
        interrupter = ReadInterrupter(lambda: change_leader(cluster), after_records=10)
        remote = read_cluster(cluster.nodes[3000].bootstrap, report=interrupter)
        assert interrupter.attempts == 1
        assert len(remote.loaded.image.topics) == len(TOPICS)
        assert remote.loaded.epoch == 2
        assert remote.directory.quorum_state is not None
        assert remote.directory.quorum_state.leader_id == 3001


def test_only_nodes_that_fetched_recently_count_as_running() -> None:
    """3001 runs as an observer. The voter 3002 is down, and the stale 9990 is only registered."""
    nodes = "3000=4.4,3001=4.4,3002=4.4,3003=4.4"
    with running_cluster(nodes=nodes, voters="3000,3002,3003", killed=[3002], register=["9990=4.0"]) as cluster:
        quorum = read_cluster(cluster.bootstrap).quorum
        assert quorum is not None
        assert quorum.leader_id == 3000
        assert [node_id for node_id in (3001, 3002, 9990) if quorum.is_fetching(node_id)] == [3001]


def test_broker_given_as_a_controller_is_rejected() -> None:
    with (
        running(broker_listen="127.0.0.1:0") as mock,
        pytest.raises(UnsupportedByServerError, match="it is a broker"),
    ):
        read_cluster(mock.bootstrap_server)


def test_copy_of_a_running_cluster_survives_a_restart(tmp_path: Path) -> None:
    with running(register=["9990=4.0"]) as mock, running(from_controller=mock.bootstrap, data_dir=tmp_path) as copy:
        assert copy.cluster_id == mock.cluster_id
    with running(data_dir=tmp_path) as restarted:
        assert restarted.cluster_id == mock.cluster_id
        assert 9990 in restarted.registrations


async def test_mock_in_the_same_event_loop_can_be_copied() -> None:
    async with arunning(metadata_version="3.9", register=["9990=4.0"]) as mock:
        async with arunning(from_controller=mock.bootstrap) as copy:
            assert copy.cluster_id == mock.cluster_id
            assert copy.node_id == mock.node_id
            assert copy.registrations[9990].end_points[0].host == "copied-cluster.invalid"
            mock.clear()
            assert copy.registrations.keys() == mock.registrations.keys()
        assert not mock.received, "the source gets no request after the read"


def test_copy_below_metadata_version_15_gets_the_given_or_a_new_cluster_id() -> None:
    """Controllers do not report their cluster id at those levels."""
    with running(metadata_version=14) as mock:
        with running(from_controller=mock.bootstrap, cluster_id=mock.cluster_id) as copy:
            assert copy.cluster_id == mock.cluster_id
        with running(from_controller=mock.bootstrap) as copy:
            assert copy.cluster_id != mock.cluster_id


def test_missing_cluster_action_permission_is_reported() -> None:
    with (
        running(authorizer="standard") as mock,
        pytest.raises(AdminError, match="the permission CLUSTER_ACTION on the cluster"),
    ):
        read_cluster(mock.bootstrap)


def test_stopped_cluster_is_reported_with_at_most_one_notice() -> None:
    with running() as mock:
        pass
    notices: list[str] = []
    with pytest.raises((DeadlineError, NodeUnreachableError), match="can't reach"):
        read_cluster(mock.bootstrap, config=SHORT_TIMEOUTS, say=notices.append)
    assert len(notices) <= 1


@pytest.mark.extended
def test_cluster_without_a_leader_cannot_be_read() -> None:
    # A node without a leader responds only after the fetch's wait of half a second.
    long_timeouts = ClientConfig(request_timeout_ms=5_000, default_api_timeout_ms=5_000)
    with (
        running(voters="3000,3001,3002", absent_voters="down") as leaderless,
        pytest.raises((DeadlineError, NotReadyError), match="no controller leads"),
    ):
        read_cluster(leaderless.bootstrap, config=long_timeouts)

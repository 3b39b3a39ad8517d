"""N6: the metadata of a running cluster is read over the wire, from a mock that runs in another thread."""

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
from kafkaproto.messages import DescribeClusterResponse, DescribeQuorumResponse
from kafkaproto.messages.describe_quorum_response import Listener, Node, PartitionData, TopicData
from kafkaproto.records.state_files import MetaProperties
from mockcontroller import MockController, arunning, running, running_cluster
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from mockcontroller.storage.remote_log import read_cluster
from mockcontroller.storage.replay import Progress
from tests.unit.client.scripted import BROKER_APIS, ScriptedNode, tcp_nodes

TOPICS = [f"topic-{one}:20" for one in range(30)]
IMPATIENT = ClientConfig(request_timeout_ms=50, default_api_timeout_ms=50)


@pytest.fixture
def small_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each answer has one batch of the log, or a small piece of a snapshot."""
    monkeypatch.setattr(observer, "FETCH_BYTES", 2_000)


class Watched:
    """For ``report``: lets something happen in the middle of the read, and counts how often the read began."""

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
    def begun(self) -> int:
        return len(self._starts)


@contextmanager
def with_a_snapshot(folder: Path, **options: Any) -> Iterator[MockController]:
    with running(data_dir=folder, topic=TOPICS, register=["9990=4.0"], **options) as mock:
        assert mock.snapshot() is not None
        yield mock


@pytest.mark.usefixtures("small_answers")
@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_the_same_as_from_its_directory(tmp_path: Path, quorum: str) -> None:
    """A snapshot and the log after it. Nobody sees that it was read."""
    with with_a_snapshot(tmp_path, release="4.2", quorum=quorum, voters=[3000, 3001]) as mock:
        mock.clear()
        records = len(mock.records)
        found = read_cluster(mock.bootstrap)
        directory = MetadataDirectory.find(tmp_path)
        on_disk = load(directory)
        assert found.loaded.image == on_disk.image
        assert found.loaded.snapshot == on_disk.snapshot is not None
        assert found.loaded.epoch == on_disk.epoch
        assert found.loaded.timestamp == on_disk.timestamp
        assert found.directory.meta is not None
        assert found.directory.meta.cluster_id == mock.cluster_id
        assert [one.voter_id for one in found.directory.quorum_state.current_voters or ()] == [3000, 3001]  # type: ignore[union-attr]
        assert len(mock.records) == records
        assert {request.api_key for request in mock.received} <= {1, 18, 55, 59, 60}
        again = read_cluster(mock.bootstrap)
        assert again.quorum is not None
        assert again.quorum.observers == ()


@pytest.mark.usefixtures("small_answers")
def test_a_snapshot_of_which_there_is_no_more(tmp_path: Path) -> None:
    """Its leader leads no more. The read begins anew with the snapshot that the next one has."""
    with with_a_snapshot(tmp_path, voters=[3000, 3001]):
        pass
    with running_cluster(nodes="3000=4.4,3001=4.4", from_=tmp_path) as cluster:
        reading = Watched(lambda: cluster.elect(3001), after_records=1)
        found = read_cluster(cluster.bootstrap, report=reading)
        assert found.loaded.snapshot is not None
        assert len(found.loaded.image.topics) == len(TOPICS)
        assert reading.begun == 2


@pytest.mark.usefixtures("small_answers")
@pytest.mark.parametrize("how", ["elect", "kill"])
def test_another_controller_leads_in_the_middle(how: str) -> None:
    """It is asked for the rest, though only the first one was named, and what was read stays."""
    with running_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", topic=TOPICS) as cluster:
        reading = Watched(lambda: cluster.kill(3000) if how == "kill" else cluster.elect(3001), after_records=10)
        found = read_cluster(cluster.nodes[3000].bootstrap, report=reading)
        assert reading.begun == 1
        assert len(found.loaded.image.topics) == len(TOPICS)
        assert found.loaded.epoch == 2
        assert found.directory.quorum_state is not None
        assert found.directory.quorum_state.leader_id == 3001


def test_who_runs() -> None:
    """Voters and observers that have just fetched do."""
    with running_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002", register=["9990=4.0", "3002=4.4"]) as cluster:
        found = read_cluster(cluster.bootstrap)
        assert {one: found.runs(one) for one in (3000, 3001, 3002, 9990)} == {
            3000: True, 3001: True, 3002: False, 9990: False,
        }  # fmt: skip


def test_a_broker_names_the_controllers() -> None:
    """The leader is asked, wherever it is in the list. Where the broker names none or may not, the error says so."""

    def answer(*controllers: tuple[int, str, int], code: int = 0) -> DescribeQuorumResponse:
        partition = PartitionData(leader_id=3000, error_code=code)
        nodes = [Node(node_id=one, listeners=[Listener(host=host, port=port)]) for one, host, port in controllers]
        return DescribeQuorumResponse(topics=[TopicData(partitions=[partition])], nodes=nodes)

    with running() as mock:
        answers = [answer((2999, "nowhere.invalid", 1), (3000, mock.host, mock.port)), answer(), answer(code=31)]
        broker = ScriptedNode(
            apis={**BROKER_APIS, 55: (0, 2)},
            handlers={55: list(answers), 60: [DescribeClusterResponse(cluster_id=mock.cluster_id)]},
        )
        with tcp_nodes(broker) as [address]:
            assert read_cluster(str(address), brokers=True).directory.meta == MetaProperties(mock.cluster_id, 3000)
            with pytest.raises(NotReadyError, match="doesn't report the addresses of the controllers"):
                read_cluster(str(address), brokers=True)
            with pytest.raises(AdminError, match="DESCRIBE permission on the cluster"):
                read_cluster(str(address), brokers=True)
            with pytest.raises(UnsupportedByServerError, match="it is a broker"):
                read_cluster(str(address))


def test_a_rehearsal_that_goes_on(tmp_path: Path) -> None:
    """The copy of a running cluster is kept in a directory."""
    with running(register=["9990=4.0"]) as mock, running(from_controller=mock.bootstrap, data_dir=tmp_path) as copy:
        assert copy.cluster_id == mock.cluster_id
    with running(data_dir=tmp_path) as again:
        assert again.cluster_id == mock.cluster_id
        assert 9990 in again.registrations


async def test_a_rehearsal_of_a_mock_in_the_same_run() -> None:
    async with arunning(metadata_version="3.9", register=["9990=4.0"]) as mock:
        async with arunning(from_controller=mock.bootstrap) as copy:
            assert copy.cluster_id == mock.cluster_id
            assert copy.node_id == mock.node_id
            assert copy.registrations[9990].end_points[0].host == "copied-cluster.invalid"
            mock.clear()
            assert copy.registrations.keys() == mock.registrations.keys()
        assert not mock.received, "it was asked nothing after it was read"


def test_a_cluster_that_doesnt_tell_its_id() -> None:
    """Below metadata.version 15 controllers don't."""
    with running(metadata_version=14) as mock:
        with running(from_controller=mock.bootstrap, cluster_id=mock.cluster_id) as copy:
            assert copy.cluster_id == mock.cluster_id
        with running(from_controller=mock.bootstrap) as copy:
            assert copy.cluster_id != mock.cluster_id


def test_what_is_told_of_a_cluster_that_cant_be_read() -> None:
    with running(authorizer="standard") as mock:
        with pytest.raises(AdminError, match="the permission CLUSTER_ACTION on the cluster"):
            read_cluster(mock.bootstrap)
        with pytest.raises(UnsupportedByServerError, match="it is a controller"):
            read_cluster(mock.bootstrap, brokers=True)
    said: list[str] = []
    with pytest.raises((DeadlineError, NodeUnreachableError), match="can't reach"):
        read_cluster(mock.bootstrap, config=IMPATIENT, say=said.append)
    assert len(said) <= 1
    # A node that doesn't know who leads answers only after the half second that it is given.
    patient = ClientConfig(request_timeout_ms=5_000, default_api_timeout_ms=5_000)
    with (
        running(voters="3000,3001,3002", absent_voters="down") as leaderless,
        pytest.raises((DeadlineError, NotReadyError), match="no controller leads"),
    ):
        read_cluster(leaderless.bootstrap, config=patient)

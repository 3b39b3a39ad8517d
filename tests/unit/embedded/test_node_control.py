"""Tests ``kill``, ``stop`` and ``start`` on mock nodes. tests/interop has real brokers."""

import pytest
import trio

from mockcontroller import running, running_cluster


def test_the_handle_of_a_single_mock_follows_its_restart():
    with running(node_id=7) as mock:
        first_incarnation_id = mock.registrations[7].incarnation_id
        assert mock.kill(7) == -1
        mock.start(7)
        assert mock.registrations[7].incarnation_id != first_incarnation_id


def test_the_state_follows_the_log_after_the_last_node_is_killed():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4") as cluster:
        cluster.kill(3)
        cluster.elect(2)
        assert cluster.cluster.state.committed.end_offset == cluster.cluster.raft.high_watermark


def test_only_a_real_broker_can_be_stopped():
    with running(node_id=7) as mock, pytest.raises(ValueError, match=r"node 7 is not one of the real brokers \(none"):
        mock.stop(7)


def test_a_call_after_the_end_is_rejected():
    with running(node_id=7) as mock:
        pass
    with pytest.raises(trio.RunFinishedError):
        mock.start(7)

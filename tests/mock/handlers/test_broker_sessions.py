"""The leader fences a broker whose session expires. The tests run on a virtual clock.

The expected results were measured on real 4.4.0 and 4.2.1 controllers.
"""

import pytest
import trio

from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.state.broker_sessions import BrokerSessions
from tests.mock.handlers.broker_lifecycle import FENCE, is_fenced, register, register_and_unfence, try_register
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS, UNFENCED, send_heartbeat
from tests.support.mocks.controller_harness import NOW_S, running_controller

SESSION_S = 9
"""Kafka's default broker.session.timeout.ms, in seconds."""


async def test_broker_is_fenced_one_session_after_its_last_heartbeat(autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register_and_unfence(peer, broker_id=1)
        epoch_2 = await register_and_unfence(peer, broker_id=2)
        await trio.sleep(SESSION_S - 0.1)
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch_2) == UNFENCED
        assert not is_fenced(peer, broker_id=1)

        # Only broker 1's session expires, which frees its id for a new incarnation.
        await trio.sleep(0.2)
        assert is_fenced(peer, broker_id=1)
        assert not is_fenced(peer, broker_id=2)
        record = peer.records[-1]
        assert isinstance(record, BrokerRegistrationChangeRecord)
        assert record.broker_id == 1
        assert record.fenced == FENCE
        assert await try_register(peer, broker_id=1) == ErrorCode.NONE
        assert await try_register(peer, broker_id=2) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        # Broker 2's renewed session expires too, and its next heartbeat unfences it.
        await trio.sleep(SESSION_S)
        assert is_fenced(peer, broker_id=1)
        assert is_fenced(peer, broker_id=2)
        assert await send_heartbeat(peer, broker_id=2, epoch=epoch_2) == UNFENCED


async def test_session_timeout_option_sets_when_a_broker_is_fenced(autojump_clock):
    """The timeout is one of the limits of requirement S4 in docs/dev/requirements.md."""
    async with running_controller(CLUSTER_OPTIONS, broker_session_timeout_ms=250) as peer:
        await register_and_unfence(peer)

        await trio.sleep(0.24)
        assert not is_fenced(peer)

        await trio.sleep(0.02)
        assert is_fenced(peer)


@pytest.mark.parametrize("jump_s", [3600, -3600])
async def test_jump_of_the_wall_clock_neither_shortens_nor_extends_a_session(jump_s, autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register_and_unfence(peer)
        peer.controller.state.clock = lambda: NOW_S + jump_s
        # Any commit makes the controller check the sessions.
        await register(peer, broker_id=2)

        await trio.sleep(SESSION_S - 0.1)
        assert not is_fenced(peer)
        assert await try_register(peer) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        await trio.sleep(0.2)
        assert is_fenced(peer)


async def test_new_leader_gives_every_unfenced_broker_a_new_session(autojump_clock):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await register_and_unfence(peer)
        peer.controller.resign()
        await trio.sleep(100)
        # Only a leader fences brokers.
        assert not is_fenced(peer)

        await peer.controller.lead()
        assert await try_register(peer) == ErrorCode.DUPLICATE_BROKER_REGISTRATION

        await trio.sleep(2 * SESSION_S)
        assert is_fenced(peer)
        assert await try_register(peer) == ErrorCode.NONE


@pytest.mark.parametrize(("release", "new_record_count"), [("3.9", 0), ("4.0", 1)])
async def test_fenced_broker_is_fenced_again_only_from_4_0(release, new_record_count, autojump_clock):
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        epoch = await register_and_unfence(peer)
        await send_heartbeat(peer, broker_id=1, epoch=epoch, want_fence=True)
        record_count = len(peer.records)

        await trio.sleep(2 * SESSION_S)

        assert len(peer.records) - record_count == new_record_count


async def test_start_of_a_cluster_scans_the_sessions_only_at_the_leader(monkeypatch):
    """If each follower scanned all sessions after each commit, the work would be cubic in the number of nodes."""
    scanned = set()
    seconds_left = BrokerSessions.seconds_left

    def record_scan(sessions, *arguments):
        scanned.add(sessions)
        return seconds_left(sessions, *arguments)

    monkeypatch.setattr(BrokerSessions, "seconds_left", record_scan)
    async with arunning_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0") as cluster:
        assert scanned == {cluster.cluster.nodes[cluster.active_id].controller.state.sessions}


async def test_former_follower_fences_a_broker_one_session_after_its_election(autojump_clock):
    async with arunning_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0") as cluster:
        state = cluster.cluster.nodes[2].controller.state
        await cluster.kill(3)
        await trio.sleep(SESSION_S / 2)

        await cluster.elect(2)

        await trio.sleep(SESSION_S - 0.1)
        assert not state.committed.brokers[3].fenced
        await trio.sleep(0.2)
        assert state.committed.brokers[3].fenced

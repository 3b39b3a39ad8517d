"""Tests controllers with controller.quorum.auto.join.enable (kafka-behaviour, §6). The clock jumps."""

from __future__ import annotations

import pytest
import trio

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.quorums import get_directory_id, list_voter_ids, remove_voter, running_quorum

THREE_NODES = "1=4.4,2=4.4,3=4.4"
ATTEMPT_S = 2.01
"""Just over the default fetch timeout, after which a node makes its next attempt."""


@pytest.mark.parametrize(
    ("release", "kind", "voter_ids"), [("4.2", "dynamic", [1, 2]), ("4.1", "dynamic", [1]), ("4.4", "static", [1])]
)
async def test_observer_with_the_option_joins_a_dynamic_quorum_from_4_2_on(autojump_clock, release, kind, voter_ids):
    nodes = f"1=4.4,2={release}/controller-quorum-auto-join-enable=on,3=4.4"
    async with running_quorum(nodes, voters="1", quorum=kind) as quorum:
        assert list_voter_ids(quorum[1]) == [1]
        await trio.sleep(ATTEMPT_S)
        assert list_voter_ids(quorum[1]) == voter_ids


@pytest.mark.parametrize("node_id", [1, 3], ids=["leader", "follower"])
async def test_removed_voter_joins_again_as_it_was(autojump_clock, node_id):
    async with running_quorum(THREE_NODES, controller_quorum_auto_join_enable=True) as quorum:
        voters = set(quorum[2].controller.state.live_voters())
        assert await remove_voter(quorum[1], node_id) == ErrorCode.NONE
        await trio.sleep(1.9)
        assert node_id not in list_voter_ids(quorum[2])
        await trio.sleep(0.2)
        assert set(quorum[2].controller.state.live_voters()) == voters


async def test_node_with_a_new_directory_first_removes_its_old_voter(autojump_clock):
    async with running_quorum(THREE_NODES, controller_quorum_auto_join_enable=True) as quorum:
        old_directory_id = get_directory_id(quorum[1], 3)
        await quorum.kill(3)
        quorum.raft.replace_directory(3)
        await quorum.start(3)

        await trio.sleep(ATTEMPT_S)
        assert list_voter_ids(quorum[1]) == [1, 2]
        await trio.sleep(ATTEMPT_S)
        assert get_directory_id(quorum[1], 3) == quorum.raft.members[3].directory_id != old_directory_id


async def test_paused_node_joins_only_after_it_is_resumed(autojump_clock):
    async with running_quorum(THREE_NODES, voters="1,2", controller_quorum_auto_join_enable=True) as quorum:
        quorum.raft.pause(3)
        await trio.sleep(3 * ATTEMPT_S)
        assert list_voter_ids(quorum[1]) == [1, 2]
        quorum.raft.resume(3)
        await trio.sleep(ATTEMPT_S)
        assert list_voter_ids(quorum[1]) == [1, 2, 3]


async def test_second_observer_joins_only_after_the_commit_of_the_first(autojump_clock):
    committer = HeldCommitter(holding=False)
    async with running_quorum(
        THREE_NODES, voters="1", committers={1: committer}, controller_quorum_auto_join_enable=True
    ) as quorum:
        committer.hold()
        await trio.sleep(3 * ATTEMPT_S)
        assert len(list_voter_ids(quorum[1])) == 2
        committer.release()
        await trio.sleep(ATTEMPT_S)
        assert sorted(list_voter_ids(quorum[1])) == [1, 2, 3]

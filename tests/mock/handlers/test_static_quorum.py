"""What the leader of a static quorum knows about its voters and observers."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.controller.quorums import describe_quorum, running_quorum
from tests.support.mocks.feature_requests import update_features


async def test_node_outside_the_voter_list_is_an_observer():
    async with running_quorum("1=4.4,2=4.4,3=4.4", quorum="static", voters="1,2") as quorum:
        partition, _ = await describe_quorum(quorum.active)

    assert [voter.replica_id for voter in partition.current_voters] == [1, 2]
    assert [observer.replica_id for observer in partition.observers] == [3]


@pytest.mark.parametrize(("release", "code"), [("4.0", ErrorCode.INVALID_UPDATE_VERSION), ("4.1", ErrorCode.NONE)])
async def test_conversion_to_a_dynamic_quorum_needs_every_voter_on_4_1(release, code):
    async with running_quorum(f"1=4.4,2=4.4,3={release}", quorum="static", metadata_version="4.0") as quorum:
        assert await update_features(quorum.active, ("kraft.version", 1)) == code

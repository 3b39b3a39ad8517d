"""The advice in the log when a request needs a real broker."""

import pytest

from kafkaproto.messages import HeartbeatRequest, InitProducerIdRequest
from tests.mock.handlers.partitions import Cluster
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller


async def test_mock_without_a_real_broker_says_once_how_to_start_one(caplog):
    async with running_controller() as peer:
        await peer.reply(HeartbeatRequest(), kind="broker")
        await peer.reply(HeartbeatRequest(), kind="broker")

    assert caplog.text.count("--real-brokers 1") == 1


@pytest.mark.parametrize("body", [HeartbeatRequest(), InitProducerIdRequest()])
@pytest.mark.parametrize("is_up", [True, False])
async def test_mock_with_a_real_broker_points_to_it(body, is_up, caplog):
    async with running_controller(CLUSTER_OPTIONS) as peer:
        if is_up:
            await Cluster(peer).start(1)
        else:
            peer.controller.state.raft.broker_state.is_replaced = True
        await peer.reply(body, kind="broker")

    assert "must go to the real broker" in caplog.text
    assert "--real-brokers" not in caplog.text

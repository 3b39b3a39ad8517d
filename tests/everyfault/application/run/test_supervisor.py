"""Tests how the supervisor waits for the requests of an ended process."""

from unittest.mock import MagicMock

import trio

from everyfault.application.run.supervisor import Supervisor
from kafkaproto.messages import MetadataRequest
from mockcontroller.exchange.received import ReceivedRequest


async def test_request_of_another_client_from_before_the_trial_is_not_awaited(autojump_clock):
    early_request = ReceivedRequest(3, 12, "other", MetadataRequest(), "127.0.0.1:40123", "User:ANONYMOUS", node_id=1)
    mock = MagicMock()
    mock.cluster.real_brokers = [1]
    mock.received.__iter__.return_value = [early_request]

    await Supervisor(mock).drain()

    assert trio.current_time() < 1

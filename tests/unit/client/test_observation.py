"""Tests the read of the cluster's state that precedes a change."""

from unittest.mock import AsyncMock

import pytest

from kafkaproto.client import ClientConfig, NotReadyError
from kafkaproto.client.observation import Observation
from tests.unit.client.scripted_cluster import LEADER, NO_DEADLINE

MAX_READS = 5


async def test_state_is_read_only_once():
    observation = Observation(AsyncMock(side_effect=["before", "after"]), ClientConfig())
    assert await observation.read(NO_DEADLINE) is True
    assert await observation.read(NO_DEADLINE) is False
    assert observation.state == "before"


async def test_read_gets_its_share_of_the_remaining_time(mock_clock):
    mock_clock.jump(100)
    observe = AsyncMock()
    await Observation(observe, ClientConfig()).read(deadline=150)
    observe.assert_called_once_with(100 + 50 / MAX_READS)


async def test_retriable_error_is_raised_until_the_last_read_stores_it():
    error = NotReadyError(LEADER, "no controller is active")
    observation = Observation(AsyncMock(side_effect=error), ClientConfig(retries=MAX_READS))
    for _ in range(MAX_READS - 1):
        with pytest.raises(NotReadyError):
            await observation.read(NO_DEADLINE)
    await observation.read(NO_DEADLINE)
    assert observation.state is error

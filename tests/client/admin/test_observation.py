"""Tests the read of the cluster's state that precedes a change."""

from unittest.mock import AsyncMock

import pytest

from kafkaproto.client import ClientConfig, NotReadyError
from kafkaproto.client.observation import Observation
from tests.support.client.scripted_cluster import LEADER, NO_DEADLINE

MAX_READS = 5
"""The number of failed reads after which `Observation` gives up. Each read gets that fraction of the time left."""


async def test_state_is_read_only_once():
    observation = Observation(AsyncMock(side_effect=["before", "after"]), ClientConfig())
    first_call_has_read = await observation.read(NO_DEADLINE)
    second_call_has_read = await observation.read(NO_DEADLINE)
    assert first_call_has_read is True
    assert second_call_has_read is False
    assert observation.state == "before"


async def test_read_gets_its_share_of_the_remaining_time(mock_clock):
    now = 100
    remaining_s = 50
    mock_clock.jump(now)
    observe = AsyncMock()
    await Observation(observe, ClientConfig()).read(deadline=now + remaining_s)
    observe.assert_called_once_with(now + remaining_s / MAX_READS)


async def test_retriable_error_is_raised_until_the_last_read_stores_it():
    error = NotReadyError(LEADER, "no controller is active")
    observation = Observation(AsyncMock(side_effect=error), ClientConfig(retries=MAX_READS))
    for _ in range(MAX_READS - 1):
        with pytest.raises(NotReadyError):
            await observation.read(NO_DEADLINE)
    await observation.read(NO_DEADLINE)
    assert observation.state is error

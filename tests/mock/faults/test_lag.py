"""The fault action ``lag`` makes a broker respond from the metadata that it had when the fault was added."""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import running
from tests.mock.faults.json_requests import count_partitions, run_two_brokers, send_request


@pytest.fixture
async def cluster():
    """The nodes 3000 and 3001, with the topics a (3 partitions) and b (1). Requests go to node 3000."""
    async with run_two_brokers() as running_cluster:
        yield running_cluster


async def test_only_the_named_node_lags_until_it_is_released(cluster):
    cluster.fault("lag node=3001 optional")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["b"], timeoutMs=1000)
    lag = cluster.fault("lag node=3000")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["a"], timeoutMs=1000)
    assert await count_partitions(cluster) == {"a": 3}
    lag.release()
    assert await count_partitions(cluster) == {}


async def test_an_edit_applies_once_to_lagging_metadata(cluster):
    cluster.fault("lag node=3000")
    await send_request(cluster, "DeleteTopics", version=5, topicNames=["a"], timeoutMs=1000)
    cluster.fault("Metadata", edit={"topics": {"where": {"name": "a"}, "name": "edited"}})
    assert await count_partitions(cluster) == {"edited": 3, "b": 1}
    assert await count_partitions(cluster) == {"a": 3, "b": 1}


def test_lag_with_an_error_is_rejected():
    with pytest.raises(OptionError, match="error: has no effect with lag"), running(fault="lag error=1"):
        pytest.fail("the mock started")

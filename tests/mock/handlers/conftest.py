"""Fixtures for the handlers of the broker listener."""

import logging

import pytest

from mockcontroller.state.node import authorizer_logger
from tests.mock.handlers.combined_node import NODE_ID, OTHER_NODE_ID, CombinedNode


@pytest.fixture
async def combined_node(make_mock_cluster):
    """The only node of a cluster, and so the coordinator of every group. The topic ``orders`` has two partitions."""
    cluster = await make_mock_cluster(nodes=f"{NODE_ID}=4.4", broker_listen="127.0.0.1:0", topic=["orders:2"])
    return CombinedNode(cluster)


@pytest.fixture
async def node_with_peer(make_mock_cluster):
    """The active one of two combined nodes, in a cluster without topics."""
    cluster = await make_mock_cluster(nodes=f"{NODE_ID}=4.4,{OTHER_NODE_ID}=4.4", broker_listen="127.0.0.1:0")
    return CombinedNode(cluster)


@pytest.fixture
def list_denials(caplog):
    """A function that returns the denials that the authorizer has logged."""
    caplog.set_level(logging.INFO, authorizer_logger.name)
    return lambda: [record.getMessage() for record in caplog.records if record.name == authorizer_logger.name]

"""Tests that the server batches responses even when its controller commits a record for each request."""

from __future__ import annotations

import pytest
import trio

from kafkaproto.kraft.metadata.registrations import Endpoint
from mockcontroller.node.node import Node
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.committer import HeldCommitter
from tests.mock.listener.clients import open_client
from tests.mock.listener.frames import build_responses, build_unregister


@pytest.mark.parametrize(
    "committer", [None, HeldCommitter(holding=False)], ids=["default committer", "custom committer"]
)
async def test_responses_to_a_burst_of_writes_go_out_in_one_send(committer: HeldCommitter | None) -> None:
    """Each write waits for its commit, but not long enough to flush the earlier responses."""
    stale_ids = range(9_000, 9_032)
    register = [f"{node_id}=4.0" for node_id in stale_ids]
    burst = b"".join(build_unregister(node_id, correlation_id=index) for index, node_id in enumerate(stale_ids))
    node = Node(NodeConfig.of(register=register), committer=committer)
    async with trio.open_nursery() as nursery:
        await nursery.start(node.controller.run)
        await node.controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", port=1))
        async with open_client(node.server) as client:
            await client.send(burst)
            await client.expect(build_responses(*range(len(stale_ids))))
            assert len(client.served.sent) == 1
        nursery.cancel_scope.cancel()
    assert list(node.controller.state.committed.registrations) == [node.controller.node_id]

"""Tests that a broker's response is the same whether it is built at once or in several time slices."""

import pytest
import trio.testing

from kafkaproto.messages import DeleteGroupsRequest
from mockcontroller.exchange.requests import Reply
from tests.support.mocks.controller_harness import running_controller

GROUP_IDS = ["a", "b", "c"]


@pytest.mark.parametrize(("slice_s", "is_immediate"), [(float("inf"), True), (0, False)], ids=["one slice", "several"])
async def test_response_waits_only_if_it_needs_several_slices_and_has_every_result(monkeypatch, slice_s, is_immediate):
    monkeypatch.setattr("mockcontroller.exchange.pacing._SLICE_S", slice_s)
    async with running_controller() as peer:
        await trio.testing.wait_all_tasks_blocked()
        reply = peer.controller.answer(peer.context(DeleteGroupsRequest(groups_names=GROUP_IDS), 2, kind="broker"))
        assert isinstance(reply, Reply) == is_immediate
        if not is_immediate:
            reply = await reply
    assert [result.group_id for result in reply.body.results] == GROUP_IDS

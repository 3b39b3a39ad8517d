"""A situation holds the calls of one instance, and lets those of the other pass."""

from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest
import trio
import trio.testing

from everyfault.application.faults.situations.holds import hold_writes
from everyfault.application.model.calls import Call, CallProfile, Phase
from everyfault.application.model.sources import Outputs
from everyfault.application.run.dependencies.endpoint import Endpoint


@pytest.mark.parametrize(("discards", "end"), [(False, "forwarded"), (True, "discarded")])
async def test_only_the_selected_calls_wait_for_the_end_of_the_hold(nursery, discards, end):
    endpoint = Endpoint(None, CallProfile(), nursery)
    lookups = Endpoint(None, CallProfile(), nursery)
    run = SimpleNamespace(
        endpoints={"Dependency": lookups, "Http": endpoint},
        outputs=Outputs(has_http=True),
        reference=SimpleNamespace(apis=()),
        client=MagicMock(),
    )
    ends = {}

    async def call(peer):
        try:
            await endpoint.triggers[0].pass_request(Call(1, 0.0, Phase.WORK, peer=peer))
            ends[peer] = "forwarded"
        except trio.BrokenResourceError:
            ends[peer] = "discarded"

    with hold_writes(run, ["Produce"], lambda peer: peer == "second", discards=discards) as is_held:
        await call("first")
        assert (is_held(), lookups.triggers) == (False, [])
        nursery.start_soon(call, "second")
        await trio.testing.wait_all_tasks_blocked()
        assert (is_held(), ends) == (True, {"first": "forwarded"})
    await trio.testing.wait_all_tasks_blocked()

    assert (ends["second"], endpoint.triggers) == (end, [])

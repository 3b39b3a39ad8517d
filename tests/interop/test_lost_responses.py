"""A response lost on the way from a real controller: only a target that existed counts as unregistered."""

import pytest

from kafkaproto.client import AdminClient, AdminError, Connection, ConnectionLostError

from .real_kafka import RealBroker, stale_registration


async def test_the_state_decides(real_controller, controller_id, monkeypatch):
    stale_registration(real_controller, controller_id)
    with RealBroker(real_controller, 41) as broker:
        broker.kill()
    request = Connection.request
    sent = []

    async def lose_every_first_response(self, message, *arguments):
        response = await request(self, message, *arguments)
        if message.NAME.startswith("Unregister"):
            sent.append(message)
            if len(sent) % 2:
                await self.aclose()
                raise ConnectionLostError(self.address, message.NAME.removesuffix("Request"), "dropped")
        return response

    monkeypatch.setattr(Connection, "request", lose_every_first_response)
    async with AdminClient(bootstrap_controllers=real_controller.bootstrap) as admin:
        for unregister, target in ((admin.unregister_broker, 41), (admin.unregister_controller, controller_id)):
            await unregister(target)
            with pytest.raises(AdminError, match="NOT_REGISTERED") as caught:
                await unregister(target)
            assert not caught.value.outcome_unknown
    assert len(sent) == 8

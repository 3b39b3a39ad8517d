"""A response lost on the way from a real controller: only a target that existed counts as unregistered."""

import pytest

from kafkaproto.client import AdminClient, AdminError, Connection, ConnectionLostError

from .real_kafka import RealBroker, add_stale_registration

BROKER_ID = 41


async def test_retry_after_lost_response_succeeds_only_if_the_target_existed(
    real_controller, controller_id, monkeypatch
):
    add_stale_registration(real_controller, controller_id)
    with RealBroker(real_controller, BROKER_ID) as broker:
        broker.kill()
    request = Connection.request
    sent = []

    async def lose_every_first_response(self, message, *arguments):
        response = await request(self, message, *arguments)
        if message.NAME.startswith("Unregister"):
            sent.append(message)
            is_first_attempt = len(sent) % 2 == 1
            if is_first_attempt:
                await self.aclose()
                raise ConnectionLostError(self.address, message.NAME.removesuffix("Request"), "dropped")
        return response

    monkeypatch.setattr(Connection, "request", lose_every_first_response)
    async with AdminClient(bootstrap_controllers=real_controller.bootstrap) as admin:
        for unregister, target in ((admin.unregister_broker, BROKER_ID), (admin.unregister_controller, controller_id)):
            await unregister(target)
            with pytest.raises(AdminError, match="NOT_REGISTERED") as caught:
                await unregister(target)
            assert not caught.value.outcome_unknown
    # Each of the four calls took two attempts.
    assert len(sent) == 8

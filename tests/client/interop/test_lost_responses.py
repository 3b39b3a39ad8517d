"""Tests our admin client's retry after a real controller's response to an unregistration is lost.

The retry gets a NOT_REGISTERED error whether or not the first attempt removed the node. The call must succeed only if
the node was registered before.
"""

from contextlib import contextmanager

import pytest

from kafkaproto.client import AdminClient, AdminError, Connection, ConnectionLostError
from tests.support.real_kafka.nodes import RealBroker, add_stale_registration

BROKER_ID = 41


@contextmanager
def losing_first_response():
    """Drop the response to the first unregistration in the block, and check that the client retries exactly once."""
    send_request = Connection.request
    attempts = []

    async def send_and_lose_first_response(connection, message, *arguments, **options):
        response = await send_request(connection, message, *arguments, **options)
        if not message.NAME.startswith("Unregister"):
            return response
        attempts.append(message)
        if len(attempts) == 1:
            await connection.aclose()
            raise ConnectionLostError(connection.address, message.NAME.removesuffix("Request"), "dropped")
        return response

    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(Connection, "request", send_and_lose_first_response)
        yield
    assert len(attempts) == 2


async def assert_only_first_call_succeeds(unregister, node_id):
    with losing_first_response():
        await unregister(node_id)

    with losing_first_response(), pytest.raises(AdminError, match="NOT_REGISTERED") as caught:
        await unregister(node_id)
    assert not caught.value.outcome_unknown


async def test_retry_succeeds_only_if_the_broker_was_registered(real_controller):
    with RealBroker(real_controller, BROKER_ID) as broker:
        broker.kill()
    async with AdminClient(bootstrap_controllers=real_controller.bootstrap) as admin:
        await assert_only_first_call_succeeds(admin.unregister_broker, BROKER_ID)


async def test_retry_succeeds_only_if_the_controller_was_registered(real_controller, controller_id):
    add_stale_registration(real_controller, controller_id)
    async with AdminClient(bootstrap_controllers=real_controller.bootstrap) as admin:
        await assert_only_first_call_succeeds(admin.unregister_controller, controller_id)

"""Takes a broker through its states at a controller. The broker has id 1 unless another is given."""

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.broker_requests import (
    RANGES_4_4,
    UNFENCED,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)

# The values of the field `fenced` in a BrokerRegistrationChangeRecord.
FENCE = 1
UNFENCE = -1


async def try_register(peer, broker_id=1, ranges=RANGES_4_4, **fields):
    """Register a new incarnation of a broker, and return the error code."""
    error_code, _ = await register_broker(peer, build_broker_registration(broker_id, ranges, **fields))
    return error_code


async def register(peer, broker_id=1, **fields):
    """Register a new incarnation of a broker, which must succeed, and return its epoch."""
    error_code, epoch = await register_broker(peer, build_broker_registration(broker_id, **fields))
    assert error_code == ErrorCode.NONE
    return epoch


async def register_and_unfence(peer, broker_id=1, **fields):
    """Register and unfence a broker, and return its epoch."""
    epoch = await register(peer, broker_id, **fields)
    assert await send_heartbeat(peer, broker_id, epoch) == UNFENCED
    return epoch


def is_fenced(peer, broker_id=1):
    return peer.controller.state.committed.brokers[broker_id].fenced

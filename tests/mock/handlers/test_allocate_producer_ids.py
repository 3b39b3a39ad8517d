"""AllocateProducerIds gives a registered broker, here broker 1, a block of producer ids.

The expected results were measured on real 4.4.0 and 4.2.1 controllers.
"""

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    AllocateProducerIdsRequest,
    AllocateProducerIdsResponse,
    ProducerIdsRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.broker_lifecycle import register
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

PRODUCER_ID_BLOCK = 1000


async def allocate_producer_ids(peer, epoch):
    return await peer.send(AllocateProducerIdsResponse, AllocateProducerIdsRequest(broker_id=1, broker_epoch=epoch))


async def test_producer_ids_are_allocated_in_consecutive_blocks():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)

        for first_id in (0, PRODUCER_ID_BLOCK):
            response = await allocate_producer_ids(peer, epoch)

            assert response.error_code == ErrorCode.NONE
            assert response.producer_id_start == first_id
            assert response.producer_id_len == PRODUCER_ID_BLOCK
            next_id = first_id + PRODUCER_ID_BLOCK
            assert peer.records[-1] == ProducerIdsRecord(broker_id=1, broker_epoch=epoch, next_producer_id=next_id)


async def test_stale_broker_gets_no_producer_ids():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)

        response = await allocate_producer_ids(peer, epoch - 1)

    assert response.error_code == ErrorCode.STALE_BROKER_EPOCH


async def test_allocation_fails_when_producer_ids_are_exhausted():
    async with running_controller(CLUSTER_OPTIONS) as peer:
        epoch = await register(peer)
        await peer.controller.append(PendingBatch.data(ProducerIdsRecord(next_producer_id=2**63 - PRODUCER_ID_BLOCK)))

        response = await allocate_producer_ids(peer, epoch)

    assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR

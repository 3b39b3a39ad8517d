"""AlterClientQuotas validates and stores quotas (N5 in docs/dev/requirements.md).

``tests/interop/differential/user_steps.py`` sends these and more requests to a real controller.
"""

from __future__ import annotations

import pytest

from kafkaproto.messages import (
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    ClientQuotaRecord,
    DescribeClientQuotasRequest,
    DescribeClientQuotasResponse,
)
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import Peer, running_controller

ALICE = ("user", "alice")
DEFAULT_CLIENT = ("client-id", None)


async def alter_quotas(peer: Peer, *entity: tuple[str, str | None], **quotas: float | None) -> int:
    """Set an entity's quotas, or remove those that are ``None``, and return the error code."""
    ops = [OpData(key=name, value=value or 0.0, remove=value is None) for name, value in quotas.items()]
    entry = EntryData(entity=[EntityData(entity_type=kind, entity_name=name) for kind, name in entity], ops=ops)
    response = await peer.send(AlterClientQuotasResponse, AlterClientQuotasRequest(entries=[entry]), version=1)
    return response.entries[0].error_code


async def test_only_quota_operations_that_change_something_write_a_record():
    async with running_controller() as peer:
        assert await alter_quotas(peer, ALICE, producer_byte_rate=1024.0) == ErrorCode.NONE
        assert await alter_quotas(peer, ALICE, producer_byte_rate=1024.0) == ErrorCode.NONE
        assert await alter_quotas(peer, ALICE, DEFAULT_CLIENT, request_percentage=0.5) == ErrorCode.NONE
        assert await alter_quotas(peer, ALICE, producer_byte_rate=None, consumer_byte_rate=None) == ErrorCode.NONE

    records = [record for record in peer.records if isinstance(record, ClientQuotaRecord)]
    assert [(record.key, record.value, record.remove) for record in records] == [
        ("producer_byte_rate", 1024.0, False),
        ("request_percentage", 0.5, False),
        ("producer_byte_rate", 0.0, True),
    ]
    assert len(peer.controller.state.committed.quotas) == 1


async def test_unchanged_quota_writes_no_record_whatever_the_order_of_its_entity():
    async with running_controller() as peer:
        await alter_quotas(peer, ALICE, DEFAULT_CLIENT, request_percentage=0.5)
        record_count = len(peer.records)

        assert await alter_quotas(peer, DEFAULT_CLIENT, ALICE, request_percentage=0.5) == ErrorCode.NONE

        assert len(peer.records) == record_count


@pytest.mark.parametrize(
    ("entity", "quotas"),
    [
        pytest.param([], {}, id="empty entity"),
        pytest.param([("team", "x")], {}, id="unknown entity type"),
        pytest.param([("user", "")], {}, id="empty name"),
        pytest.param([("ip", "127.0.0.1"), ALICE], {}, id="IP with a user"),
        pytest.param([ALICE], {"connection_creation_rate": 1.0}, id="IP quota for a user"),
        pytest.param([ALICE], {"producer_byte_rate": 0.5}, id="fraction"),
        pytest.param([ALICE], {"producer_byte_rate": 0.0}, id="zero"),
        pytest.param([ALICE], {"producer_byte_rate": 1e300}, id="too large"),
    ],
)
async def test_invalid_quota_is_rejected_without_a_record(entity, quotas):
    async with running_controller() as peer:
        record_count = len(peer.records)

        assert await alter_quotas(peer, *entity, **quotas) == ErrorCode.INVALID_REQUEST

        assert len(peer.records) == record_count


@pytest.mark.parametrize(
    ("release", "key", "value", "expected_error"),
    [
        ("4.4", "producer_byte_rate", "nan", ErrorCode.INVALID_REQUEST),
        ("4.4", "request_percentage", "nan", ErrorCode.INVALID_REQUEST),
        ("4.4", "request_percentage", "inf", ErrorCode.INVALID_REQUEST),
        ("4.3", "producer_byte_rate", "nan", ErrorCode.NONE),
        ("4.3", "producer_byte_rate", "inf", ErrorCode.INVALID_REQUEST),
        ("4.3", "request_percentage", "nan", ErrorCode.NONE),
        ("4.3", "request_percentage", "inf", ErrorCode.NONE),
        ("4.4", "producer_byte_rate", "1.0000005", ErrorCode.NONE),
        ("4.4", "producer_byte_rate", "1.9999995", ErrorCode.INVALID_REQUEST),
    ],
)
async def test_borderline_quota_gets_the_error_of_the_real_release(release, key, value, expected_error):
    """Only 4.4 rejects every non-finite value. An integer quota may be slightly above an integer, but not below."""
    async with running_controller(release=release) as peer:
        assert await alter_quotas(peer, ALICE, **{key: float(value)}) == expected_error


async def test_components_and_keys_are_described_in_kafkas_order():
    keys = ["producer_byte_rate", "consumer_byte_rate", "controller_mutation_rate", "request_percentage"]
    async with running_controller() as peer:
        await alter_quotas(peer, ALICE, DEFAULT_CLIENT, **dict.fromkeys(reversed(keys), 1.0))
        response = await peer.send(DescribeClientQuotasResponse, DescribeClientQuotasRequest(), kind="broker")

    (entry,) = response.entries
    assert [component.entity_type for component in entry.entity] == ["client-id", "user"]
    assert [value.key for value in entry.values] == keys

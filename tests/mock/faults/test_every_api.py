"""Every fault action has its intended effect on every API that a mock advertises (P1 in docs/dev/requirements.md)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import aclosing, contextmanager
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from mockcontroller import AsyncMockCluster, arunning_cluster
from mockcontroller.options.faults import ACTIONS
from mockcontroller.options.listener_config import LISTENER_KINDS
from tests.mock.faults.action_checks import CHECKS_BY_ACTION, select_check
from tests.mock.faults.sample_requests import SampleExchange, connect, iter_sample_exchanges
from tests.support.mocks.controller_harness import NOW_S

CODEC = SchemaSet.bundled()
OPTIONS = {"register": "9990=4.0", "broker_listen": "127.0.0.1:0", "seed": 1}
"""With controller 9990 registered, the sample of UnregisterController writes a record."""
FIRST_LEADER_ID = 3000


def describe(sample: SampleExchange) -> str:
    return f"{ApiKey(sample.key).name} v{sample.version} at a {sample.listener}'s listener"


async def collect_samples(cluster: AsyncMockCluster) -> list[SampleExchange]:
    return [sample async for sample in iter_sample_exchanges(cluster)]


async def check_action_and_restore(cluster: AsyncMockCluster, action: str, sample: SampleExchange) -> None:
    """Send the sample request with a fault, check the effect, and restore the cluster."""
    check = select_check(action, sample)
    fault = cluster.fault(f"{sample.key} {action}")
    cluster.clear()
    async with connect(cluster, sample.listener, fault) as client:
        await client.send(sample.frame)
        await check(sample, client)
    assert fault.hits == 1
    assert cluster.received[0].api_key == sample.key

    fault.remove()
    # A reset is slow, so it is skipped if nothing has changed.
    if client.written_record_types or cluster.active_id != FIRST_LEADER_ID:
        await cluster.reset()


@contextmanager
def name_on_failure(sample: SampleExchange) -> Iterator[None]:
    try:
        yield
    except AssertionError as error:
        error.add_note(describe(sample))
        raise


@pytest.fixture(autouse=True)
def fixed_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stop the wall clock, so that responses with timestamps can be compared."""
    monkeypatch.setattr("mockcontroller.node.node.time", SimpleNamespace(time=lambda: NOW_S))


def find_first_item(sample: SampleExchange) -> object:
    """Return the request's first array element as JSON, or ``None`` unless it is a name or a struct."""
    form = CODEC.to_json(CODEC.decode_request(sample.frame).body, sample.version)
    first_elements = (value[0] for value in form.values() if isinstance(value, list) and value)
    item = next(first_elements, None)
    return item if isinstance(item, str | dict) else None


async def send_for_errors(cluster: AsyncMockCluster, sample: SampleExchange) -> list[int]:
    """Send the sample request, and return the error codes of its response."""
    async with connect(cluster, sample.listener) as client:
        await client.send(sample.frame)
        return errors_of(sample.decode(await client.receive()))


@pytest.mark.extended
@pytest.mark.parametrize("action", CHECKS_BY_ACTION)
async def test_action_has_its_effect_on_every_api(action: str, autojump_clock: trio.testing.MockClock) -> None:
    checked_samples = []
    async with (
        arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", **OPTIONS) as cluster,
        aclosing(iter_sample_exchanges(cluster)) as samples,
    ):
        cluster.received.with_polling = True
        async for sample in samples:
            with name_on_failure(sample):
                await check_action_and_restore(cluster, action, sample)
            checked_samples.append(sample)
    listeners_with_writes = {sample.listener for sample in checked_samples if sample.written_record_types}
    assert listeners_with_writes == set(LISTENER_KINDS)


@pytest.mark.extended
async def test_every_batched_api_can_fail_one_item_even_with_lag(autojump_clock: trio.testing.MockClock) -> None:
    async with arunning_cluster(nodes="3000=4.4", **OPTIONS) as cluster:
        batched_samples = [sample for sample in await collect_samples(cluster) if find_first_item(sample) is not None]
        assert batched_samples
        for sample in batched_samples:
            cluster.fault("lag optional")
            cluster.fault(sample.key, item=find_first_item(sample), error="POLICY_VIOLATION")
            assert ErrorCode.POLICY_VIOLATION in await send_for_errors(cluster, sample), describe(sample)
            await cluster.reset()


@pytest.mark.extended
async def test_lag_triggers_on_every_broker_api_and_changes_no_error(autojump_clock: trio.testing.MockClock) -> None:
    """test_lag.py checks that the metadata is stale."""
    hits_by_listener = {"broker": 1, "controller": 0}
    async with arunning_cluster(nodes="3000=4.4", **OPTIONS) as cluster:
        for sample in await collect_samples(cluster):
            usual_errors = errors_of(sample.decode(sample.response))
            lag = cluster.fault("lag optional")
            assert await send_for_errors(cluster, sample) == usual_errors, describe(sample)
            assert lag.hits == hits_by_listener[sample.listener], describe(sample)
            await cluster.reset()


def test_every_action_but_lag_is_in_the_table_of_checks() -> None:
    assert {action.partition("=")[0] for action in CHECKS_BY_ACTION} == ACTIONS - {"lag", "stale_read"}

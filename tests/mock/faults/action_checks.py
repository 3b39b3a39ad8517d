"""The expected effect of each fault action on a sample request.

The request goes to node 3000, which leads the nodes 3000 to 3002. The sample holds its result without a fault.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from kafkaproto import SchemaSet
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from tests.mock.faults.sample_requests import Client, SampleExchange

Check = Callable[[SampleExchange, Client], Awaitable[None]]
"""Receives and checks the response to a sample request, which was sent with a fault."""

CODEC = SchemaSet.bundled()
DELAY_S = 5
THROTTLE_S = 7
THROTTLE_MS = 1000 * THROTTLE_S
TRUNCATED_BYTES = 2
CORRUPTED_BYTES = 3
CORRELATION_ID_END = 8
"""The offset in a response frame after the length and the correlation id."""
NEXT_LEADER_ID = 3001
NO_LEADER = -1


async def check_delayed(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response
    assert DELAY_S <= client.elapsed_s < DELAY_S + 1


async def check_held(sample: SampleExchange, client: Client) -> None:
    assert await client.receives_nothing()
    assert client.written_record_types == []
    await check_released(sample, client)


async def check_released(sample: SampleExchange, client: Client) -> None:
    assert client.fault is not None
    client.fault.release()
    assert await client.receive() == sample.response
    assert client.written_record_types == sample.written_record_types


async def check_not_controller(sample: SampleExchange, client: Client) -> None:
    response = sample.decode(await client.receive())
    assert errors_of(response) == [ErrorCode.NOT_CONTROLLER]
    assert client.written_record_types == []


async def check_rejected_by_old_leader(sample: SampleExchange, client: Client) -> None:
    await check_not_controller(sample, client)
    assert client.cluster.active_id == NEXT_LEADER_ID


async def check_handled_after_election(sample: SampleExchange, client: Client) -> None:
    """The response may change with the leader, but it must decode."""
    sample.decode(await client.receive())
    assert client.cluster.active_id == NEXT_LEADER_ID
    assert client.written_record_types == sample.written_record_types


async def check_leader_killed(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.cluster.active_id == NO_LEADER
    assert client.written_record_types == []
    assert await client.cluster.wait_for(lambda: client.cluster.active_id == NEXT_LEADER_ID)


async def check_rejected(sample: SampleExchange, client: Client) -> None:
    response = sample.decode(await client.receive())
    assert errors_of(response) == [ErrorCode.POLICY_VIOLATION]
    assert client.written_record_types == []


async def check_dropped_before(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.written_record_types == []


async def check_dropped_after(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == b""
    assert client.written_record_types == sample.written_record_types


async def check_dropped_within(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response[: len(sample.response) // 2]
    assert client.written_record_types == sample.written_record_types


async def check_throttled(sample: SampleExchange, client: Client) -> None:
    """The response reports the throttle time if it has that field, and the next request waits as long."""
    unthrottled = CODEC.to_json(sample.decode(sample.response), sample.version)
    expected = {name: THROTTLE_MS if name == "throttleTimeMs" else value for name, value in unthrottled.items()}
    response = sample.decode(await client.receive())
    assert CODEC.to_json(response, sample.version) == expected
    assert client.elapsed_s < 1

    await client.send(sample.frame)
    assert await client.receive()
    assert THROTTLE_S <= client.elapsed_s < THROTTLE_S + 1


async def check_corrupted(sample: SampleExchange, client: Client) -> None:
    response = await client.receive()
    changed_offsets = [offset for offset, byte in enumerate(sample.response) if response[offset] != byte]
    assert changed_offsets == list(range(CORRELATION_ID_END, CORRELATION_ID_END + CORRUPTED_BYTES))
    assert len(response) == len(sample.response)


async def check_truncated(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == with_length(sample.response[LENGTH_BYTES:-TRUNCATED_BYTES])


async def check_unchanged(sample: SampleExchange, client: Client) -> None:
    assert await client.receive() == sample.response
    assert client.written_record_types == sample.written_record_types


CHECKS_BY_ACTION: dict[str, Check] = {
    'edit={"where":{}}': check_unchanged,
    f"delay={DELAY_S}": check_delayed,
    "hold": check_held,
    "elect": check_handled_after_election,
    f"elect={NEXT_LEADER_ID}": check_handled_after_election,
    "kill": check_leader_killed,
    "commit=hold": check_unchanged,
    "commit=fail": check_unchanged,
    "error=POLICY_VIOLATION": check_rejected,
    "drop=before": check_dropped_before,
    "drop=after": check_dropped_after,
    "drop=within": check_dropped_within,
    f"throttle_time_ms={THROTTLE_MS}": check_throttled,
    f"corrupt={CORRUPTED_BYTES}": check_corrupted,
    f"truncate={TRUNCATED_BYTES}": check_truncated,
}
WRITE_CHECKS_BY_LISTENER: dict[str, dict[str, Check]] = {
    "controller": CHECKS_BY_ACTION
    | {
        "elect": check_rejected_by_old_leader,
        f"elect={NEXT_LEADER_ID}": check_rejected_by_old_leader,
        "commit=hold": check_held,
        "commit=fail": check_not_controller,
    },
    # A broker retries at the new leader, so its client notices neither an election nor a failed commit.
    "broker": CHECKS_BY_ACTION | {"commit=hold": check_held},
}
"""The checks for the requests that write records."""


def select_check(action: str, sample: SampleExchange) -> Check:
    """Return the check for an action, which depends on whether the request writes records, and at which listener."""
    checks = WRITE_CHECKS_BY_LISTENER[sample.listener] if sample.written_record_types else CHECKS_BY_ACTION
    return checks[action]

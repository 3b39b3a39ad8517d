"""Support for calls about several items, such as topics, where each item has its own result.

Only the items without a final result are retried. If the call then fails, those items get the call's error, and the
other items keep their results. The call raises the error only if no item has a result.
"""

from __future__ import annotations

import copy
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, Protocol, TypeVar, cast

from kafkaproto.client.concurrency import gather_outcomes
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AdminError, ClientError, ConnectionLostError, ProtocolError
from kafkaproto.client.observation import Observation
from kafkaproto.client.router import RequestRouter, is_retriable, may_have_written, require_trio_client
from kafkaproto.protocol.error_codes import ErrorCode

K = TypeVar("K")
V = TypeVar("V")

Connect = Callable[[float], Awaitable[Connection]]
"""A function that takes a deadline, and connects to the node that handles some items."""

_FINAL_ERRORS = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,)
"""Kafka counts this error as retriable for the sake of producers and consumers."""


class ItemResult(Protocol):
    """The part of a response that holds the result of one item."""

    @property
    def error_code(self) -> int: ...

    @property
    def error_message(self) -> str | None: ...


def find_error(api: str, result: ItemResult, connection: Connection) -> AdminError | None:
    """Return the error of one item, or ``None`` if it succeeded."""
    if not result.error_code:
        return None
    return AdminError(api, result.error_code, result.error_message, connection.address)


@dataclass(slots=True)
class ItemResults(Generic[K, V]):
    """The results of a call about several items."""

    by_item: dict[K, V | ClientError]
    """The final result or error of each item."""
    in_doubt: set[K] = field(default_factory=set)
    """The items that an attempt with an unknown outcome may have changed."""


async def call_for_items(
    router: RequestRouter,
    api: str,
    items: Iterable[K],
    send: Callable[[Connection, Sequence[K], float], Awaitable[Sequence[V | ClientError]]],
    *,
    writes: bool,
    observation: Observation[Any] | None = None,
    connect: Connect | None = None,
) -> ItemResults[K, V]:
    """Call ``send`` with the pending items until each item has a result. It returns their results in order.

    ``writes`` says whether the request changes state. ``observation`` is read before the first attempt. ``connect``
    chooses the node, by default the one that accepts changes.
    """
    # The placeholders fix the order of the results. Each is replaced before the call returns.
    results: ItemResults[K, V] = ItemResults(cast("dict[K, V | ClientError]", dict.fromkeys(items)))
    pending = list(results.by_item)
    if not pending:
        return results

    connect_to_node = connect or router.connect_for_writing
    written_api = api if writes else None
    has_lost_response = False

    async def attempt(deadline: float) -> None:
        nonlocal pending, has_lost_response
        if observation is not None:
            await observation.read(deadline)
        connection = await connect_to_node(deadline)
        if writes:
            router.require_verified(connection)

        try:
            received = await send(connection, pending, deadline)
            if len(received) != len(pending):
                reason = f"{api} has {len(received)} results for {len(pending)} items"
                raise _build_protocol_error(api, reason, connection)
        except ClientError as error:
            if may_have_written(error, written_api):
                results.in_doubt.update(pending)
                if isinstance(error, ConnectionLostError):
                    has_lost_response = True
            raise

        retriable = _record_results(results, pending, received, written_api, has_lost_response=has_lost_response)
        pending = list(retriable)
        if retriable:
            # The router must see an error that leaves the outcome open, if there is one.
            raise max(retriable.values(), key=lambda error: may_have_written(error, written_api))

    try:
        await router.call_with_retries(attempt, final=_FINAL_ERRORS, writes=written_api)
    except ClientError as error:
        if len(pending) == len(results.by_item):
            raise
        for item in pending:
            # Each item needs its own copy, since ``outcome_unknown`` may differ between items.
            item_error = results.by_item[item] = copy.copy(error)
            item_error.outcome_unknown = item in results.in_doubt
    return results


async def call_for_groups(
    router: RequestRouter,
    api: str,
    groups: Sequence[tuple[Connect, Sequence[K]]],
    send: Callable[[Connection, Sequence[K], float], Awaitable[Sequence[V | ClientError]]],
    *,
    writes: bool,
) -> dict[K, V | ClientError]:
    """Run `call_for_items` for several groups of items at once, each at its own node, and return all results."""

    async def call(group: tuple[Connect, Sequence[K]]) -> ItemResults[K, V]:
        connect, items = group
        return await call_for_items(router, api, items, send, writes=writes, connect=connect)

    require_trio_client()
    outcomes = await gather_outcomes(call, groups)
    failures = [outcome for outcome in outcomes if isinstance(outcome, ClientError)]
    if failures and len(failures) == len(outcomes):
        # The caller must learn of a change that may have been made.
        raise max(failures, key=lambda error: error.outcome_unknown)

    results: dict[K, V | ClientError] = {}
    for (_, items), outcome in zip(groups, outcomes, strict=True):
        results |= dict.fromkeys(items, outcome) if isinstance(outcome, ClientError) else outcome.by_item
    return results


def order_by_name(
    api: str, names: Sequence[K], by_name: Mapping[K, V], connection: Connection
) -> list[V | ClientError]:
    """Return the result of each name in order. A name that the response has left out gets a ``ProtocolError``."""
    missing_error = _build_protocol_error(api, f"{api} has no result for an item of the request", connection)
    return [by_name.get(name, missing_error) for name in names]


def _build_protocol_error(api: str, reason: str, connection: Connection) -> ProtocolError:
    error = ProtocolError(connection.address, reason)
    error.api = api
    return error


def _record_results(
    results: ItemResults[K, V],
    items: Sequence[K],
    received: Sequence[V | ClientError],
    written_api: str | None,
    *,
    has_lost_response: bool,
) -> dict[K, ClientError]:
    """Record the results of one response, and return the retriable errors among them."""
    retriable = {}
    for item, result in zip(items, received, strict=True):
        results.by_item[item] = result
        if not isinstance(result, ClientError):
            continue
        if isinstance(result, AdminError):
            result.after_lost_connection = has_lost_response
        if may_have_written(result, written_api):
            results.in_doubt.add(item)
        result.outcome_unknown = item in results.in_doubt
        if is_retriable(result, _FINAL_ERRORS):
            retriable[item] = result
    return retriable


def find_rejected_repeats(results: ItemResults[K, V], rejection: ErrorCode) -> dict[K, AdminError]:
    """Return the errors of the items in doubt that got ``rejection``, as a repeat of a successful change would."""
    return {
        item: result
        for item in results.in_doubt
        if isinstance(result := results.by_item[item], AdminError) and result.code == rejection
    }


def get_only_result(results: Mapping[K, V | ClientError]) -> V:
    """Return the result of a call about a single item, or raise the item's error."""
    (result,) = results.values()
    if isinstance(result, ClientError):
        raise result
    return result

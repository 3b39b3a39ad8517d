"""Support for calls about several items, such as topics, where each item has its own result.

Only the items without a final result are retried. If the call then fails, those items get the call's error, and the
other items keep their results. The call raises the error only if no item has a result.
"""

from __future__ import annotations

import copy
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, Protocol, TypeVar

from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AdminError, ClientError, ConnectionLostError, ProtocolError
from kafkaproto.client.observation import Observation
from kafkaproto.client.router import is_retriable, may_have_written
from kafkaproto.protocol.error_codes import ErrorCode

K = TypeVar("K")
V = TypeVar("V")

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

    by_item: dict[K, V | ClientError] = field(default_factory=dict)
    """The final result or error of each item."""
    in_doubt: set[K] = field(default_factory=set)
    """The items that an attempt with an unknown outcome may have changed."""


class ItemAdmin(ClusterAdmin):
    """The base class of the topic and ACL calls."""

    async def _call_for_items(
        self,
        api: str,
        items: Iterable[K],
        send: Callable[[Connection, Sequence[K], float], Awaitable[Mapping[K, V | AdminError]]],
        *,
        writes: bool,
        observation: Observation[Any] | None = None,
        connect: Callable[[float], Awaitable[Connection]] | None = None,
    ) -> ItemResults[K, V]:
        """Call ``send`` with the pending items until each item has a result.

        ``writes`` says whether the request changes state. ``observation`` is read before the first attempt. ``connect``
        chooses the node, by default the one that accepts changes.
        """
        distinct_items = list(dict.fromkeys(items))
        results: ItemResults[K, V] = ItemResults()
        if not distinct_items:
            return results

        connect_to_node = connect or self._connect_for_writing
        written_api = api if writes else None
        has_lost_response = False

        async def attempt(deadline: float) -> None:
            nonlocal has_lost_response
            if observation is not None:
                await observation.read(deadline)
            connection = await connect_to_node(deadline)
            if writes:
                self._require_verified(connection)

            pending = [item for item in distinct_items if item not in results.by_item]
            try:
                received = await send(connection, pending, deadline)
            except ClientError as error:
                if may_have_written(error, written_api):
                    results.in_doubt.update(pending)
                    if isinstance(error, ConnectionLostError):
                        has_lost_response = True
                raise

            for result in received.values():
                if isinstance(result, AdminError):
                    result.after_lost_connection = has_lost_response
            missing_error = ProtocolError(connection.address, f"{api} has no result for an item of the request")
            missing_error.api = api
            _record_results(results, {item: received.get(item, missing_error) for item in pending}, written_api)

        try:
            await self._call_with_retries(attempt, final=_FINAL_ERRORS, writes=written_api)
        except ClientError as error:
            if not results.by_item:
                raise
            _fail_pending_items(results, distinct_items, error)
        _finalize_results(results, distinct_items)
        return results


def _record_results(results: ItemResults[K, V], received: Mapping[K, V | ClientError], written_api: str | None) -> None:
    """Record the final results of one response, and raise one of its retriable errors if there are any."""
    retriable: list[ClientError] = []
    for item, result in received.items():
        if isinstance(result, ClientError) and may_have_written(result, written_api):
            results.in_doubt.add(item)
        if isinstance(result, ClientError) and is_retriable(result, _FINAL_ERRORS):
            retriable.append(result)
        else:
            results.by_item[item] = result

    if retriable:
        # The router must see an error that leaves the outcome open, if there is one.
        raise max(retriable, key=lambda error: may_have_written(error, written_api))


def _fail_pending_items(results: ItemResults[K, V], items: Sequence[K], error: ClientError) -> None:
    """Give the call's error to each item that has no result."""
    for item in items:
        if item not in results.by_item:
            # Each item needs its own copy, since ``outcome_unknown`` may differ between items.
            results.by_item[item] = copy.copy(error)


def _finalize_results(results: ItemResults[K, V], items: Sequence[K]) -> None:
    """Put the results in the order of ``items``, and mark the errors of the items whose outcome is unknown."""
    results.by_item = {item: results.by_item[item] for item in items}
    for item, result in results.by_item.items():
        if isinstance(result, ClientError):
            result.outcome_unknown = item in results.in_doubt


def find_rejected_repeats(results: ItemResults[K, V], rejection: ErrorCode) -> dict[K, AdminError]:
    """Return the errors of the items in doubt that got ``rejection``, as a repeat of a successful change would."""
    return {
        item: result
        for item, result in results.by_item.items()
        if item in results.in_doubt and isinstance(result, AdminError) and result.code == rejection
    }

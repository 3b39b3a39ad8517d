"""Calls about several items, such as topics, each of which has its own result.

Only the items without a final result are retried. If the call then fails, those items get its error, and the others
keep their results. It raises the error only if no item has a result.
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

_FINAL = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,)
"""Kafka counts this error as retriable for the sake of producers and consumers."""


class ItemResult(Protocol):
    """One item's part of a response."""

    @property
    def error_code(self) -> int: ...

    @property
    def error_message(self) -> str | None: ...


def find_error(api: str, result: ItemResult, connection: Connection) -> AdminError | None:
    """The item's error, if it has one."""
    if not result.error_code:
        return None
    return AdminError(api, result.error_code, result.error_message, connection.address)


@dataclass(slots=True)
class ItemResults(Generic[K, V]):
    """The final result of each item. ``in_doubt`` has the items that an attempt without a result may have changed."""

    by_item: dict[K, V | ClientError] = field(default_factory=dict)
    in_doubt: set[K] = field(default_factory=set)


class ItemAdmin(ClusterAdmin):
    """The base of the calls about topics and ACLs."""

    async def _call_for_items(
        self,
        api: str,
        items: Iterable[K],
        send: Callable[[Connection, Sequence[K], float], Awaitable[Mapping[K, V | AdminError]]],
        *,
        writes: bool,
        before: Observation[Any] | None = None,
        connect: Callable[[float], Awaitable[Connection]] | None = None,
    ) -> ItemResults[K, V]:
        """Call ``send`` with the pending items until each has a result. ``before`` is read before the first attempt."""
        distinct = list(dict.fromkeys(items))
        results: ItemResults[K, V] = ItemResults()
        written_api = api if writes else None
        was_lost = False

        def list_pending() -> list[K]:
            return [item for item in distinct if item not in results.by_item]

        async def attempt(deadline: float) -> None:
            nonlocal was_lost
            if before is not None:
                await before.read(deadline)
            connection = await (connect or self._for_writing)(deadline)
            if writes:
                self._require_verified(connection)
            pending = list_pending()
            try:
                received = await send(connection, pending, deadline)
            except ClientError as error:
                if may_have_written(error, written_api):
                    results.in_doubt.update(pending)
                    was_lost = was_lost or isinstance(error, ConnectionLostError)
                raise
            for result in received.values():
                if isinstance(result, AdminError):
                    result.after_lost_connection = was_lost
            missing = ProtocolError(connection.address, f"{api} has no result for an item of the request")
            missing.api = api
            _record(results, {item: received.get(item, missing) for item in pending}, written_api)

        if not distinct:
            return results
        try:
            await self._call(attempt, _FINAL, written_api)
        except ClientError as error:
            if not results.by_item:
                raise
            for item in list_pending():
                results.by_item[item] = copy.copy(error)
        results.by_item = {item: results.by_item[item] for item in distinct}
        for item, result in results.by_item.items():
            if isinstance(result, ClientError):
                result.outcome_unknown = item in results.in_doubt
        return results


def _record(results: ItemResults[K, V], received: Mapping[K, V | ClientError], written_api: str | None) -> None:
    """Keep the final results of one response, and raise one of the retriable errors."""
    retriable: list[ClientError] = []
    for item, result in received.items():
        if isinstance(result, ClientError) and may_have_written(result, written_api):
            results.in_doubt.add(item)
        if isinstance(result, ClientError) and is_retriable(result, _FINAL):
            retriable.append(result)
        else:
            results.by_item[item] = result
    if retriable:
        # The router must see an error that leaves the outcome open, if there is one.
        raise max(retriable, key=lambda error: may_have_written(error, written_api))


def find_rejected_repeats(results: ItemResults[K, V], rejection: ErrorCode) -> dict[K, AdminError]:
    """The items in doubt that got ``rejection``, as a repeat of a successful change does."""
    return {
        item: result
        for item, result in results.by_item.items()
        if item in results.in_doubt and isinstance(result, AdminError) and result.code == rejection
    }

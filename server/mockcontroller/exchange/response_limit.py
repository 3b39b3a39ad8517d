"""The limit on the size of a response.

The listener rejects any encoded response beyond the limit. That is too late if a request can multiply its response, as
by naming a resource a million times. So the handler of such a request passes its results to a `ResponseBudget` while it
builds them, which ends the request before the response exists.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message, Struct
    from kafkaproto.schema.model import MessageSchema
    from kafkaproto.sets import SchemaSet
    from mockcontroller.exchange.requests import RequestContext

_BATCH_SIZE = 512
"""Results are measured in batches of this size, so that an ordinary request measures none."""


class ResponseTooLargeError(Exception):
    """A response exceeds the limit, so its connection must be closed. The message is the reason, for the log."""

    def __init__(self, response_name: str, limit: int) -> None:
        api_name = response_name.removesuffix("Response")
        super().__init__(f"the response to {api_name} is over the limit of {limit} bytes (--max-response-bytes)")


class ResponseBudget:
    """Adds up the encoded size of one response's results, and raises `ResponseTooLargeError` beyond the limit.

    A result is an element of an array at any depth of the response. The sum is a lower bound, since it lacks the
    structs around the results, so a response within the limit always passes.
    """

    def __init__(self, schema_set: SchemaSet, context: RequestContext) -> None:
        self._schema_set = schema_set
        self._context = context
        self._limit = context.client.max_response_bytes
        self._size = 0
        self._unmeasured: list[Struct] = []
        self._shared: dict[int, tuple[Sequence[Struct], int]] = {}
        """Each shared list and its size, by the id of the list. The reference keeps that id from being reused."""

    def add(self, results: Sequence[Struct]) -> None:
        """Count new results. All calls must pass results of the same class."""
        self._unmeasured += results
        if len(self._unmeasured) >= _BATCH_SIZE:
            self._count(self._unmeasured)
            self._unmeasured = []

    def add_shared(self, results: Sequence[Struct]) -> None:
        """Count a list that the response may hold many times. It is measured once, so it must not change."""
        known = self._shared.get(id(results))
        if known is None:
            self._shared[id(results)] = (results, self._count(results))
        else:
            self._spend(known[1])

    def _count(self, results: Sequence[Struct]) -> int:
        """Add the size of the results to the sum, one batch at a time, and return that size."""
        size_before = self._size
        for start in range(0, len(results), _BATCH_SIZE):
            self._spend(self._measure(results[start : start + _BATCH_SIZE]))
        return self._size - size_before

    def _spend(self, size: int) -> None:
        self._size += size
        if self._size > self._limit:
            raise ResponseTooLargeError(self._context.api_name, self._limit)

    def _measure(self, results: Sequence[Struct]) -> int:
        """Return the bytes that the results add to an otherwise empty response, without the count of their array."""
        request = self._context.request
        response_class = self._schema_set.response(request.api_key)
        path = _find_path(response_class.schema(), response_class.NAME, type(results[0]).__name__)
        full = self._schema_set.encode(_nest(response_class, path, results), request.api_version)
        empty = self._schema_set.encode(_nest(response_class, path, []), request.api_version)
        # The count of a batch takes at most one byte more than that of an empty array.
        return len(full) - len(empty) - 1


_Path = tuple[tuple[str, str], ...]
"""The arrays that lead from a response to its results, each as its attribute and the name of its elements' struct."""


@cache
def _find_path(schema: MessageSchema, outer_name: str, result_name: str) -> _Path:
    """Return the path from one struct to another inside it, or an empty path if there is none."""
    for field in schema.struct(outer_name).fields:
        child = schema.struct_of(field)
        if child is None:
            continue
        rest = _find_path(schema, child.name, result_name)
        if rest or child.name == result_name:
            return ((field.attribute, child.name), *rest)
    return ()


def _nest(response_class: type[Message], path: _Path, results: Sequence[Struct]) -> Message:
    """Build a response that has only these results."""
    response = response_class()
    outer: Struct = response
    for attribute, struct_name in path[:-1]:
        inner = response_class.STRUCTS[struct_name]()
        setattr(outer, attribute, [inner])
        outer = inner
    attribute, _ = path[-1]
    setattr(outer, attribute, results)
    return response

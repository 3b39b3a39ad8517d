"""Fails some items of a batched request. They are removed before it is handled, so they change nothing.

Messages are edited in their *form*: the JSON object that Kafka's converters write for them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from mockcontroller.faults.error_responses import InjectedErrorBuilder
from mockcontroller.faults.patterns import (
    TopicLookup,
    add_topic_names,
    find_batch,
    find_no_topic,
    matches,
    matches_item,
)
from mockcontroller.faults.remainders import adapt_remainder

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.error_codes import ErrorCode
    from kafkaproto.protocol.frames import Request
    from kafkaproto.sets import SchemaSet

_JsonObject = dict[str, Any]


class _FailedResult(NamedTuple):
    """The result of a failed item, and its place in the response."""

    array_name: str
    position: int
    form: _JsonObject

    @property
    def is_partial(self) -> bool:
        """Whether only children, such as partitions, fail. An item with its own error code fails as a whole."""
        return not self.form.get("errorCode")


class ItemErrors:
    """A request, split into the ``results`` of its failed items and the ``remainder`` to handle.

    ``pattern`` selects the items, and ``find_topic`` supplies the names of topics that the request gives by id.

    There are no results if the response has no error per item, or if no item matches. The caller then fails
    the whole request.
    """

    def __init__(
        self,
        codec: SchemaSet,
        request: Request,
        pattern: object,
        code: ErrorCode,
        message: str,
        find_topic: TopicLookup = find_no_topic,
    ) -> None:
        self._codec = codec
        self._request = request
        self._version = request.api_version
        self._request_form: _JsonObject = codec.to_json(request.body, self._version)
        self._code = code
        self._message = message
        self.results: list[_FailedResult] = []
        self.remainder = request
        self._nothing_remains = False

        named_form = add_topic_names(self._request_form, find_topic)
        batch_name = find_batch(named_form, pattern)
        # No batch matches if the topic was deleted while the request was delayed, since its id has no name any more.
        if batch_name is not None:
            remaining_items = self._fail_matching_items(batch_name, named_form[batch_name], pattern)
            self._set_remainder({**self._request_form, batch_name: remaining_items})

    def _fail_matching_items(self, batch_name: str, named_items: list[object], pattern: object) -> list[object]:
        """Add the matching items of an array to `results`, and return the items and parts of items that remain."""
        remaining_items = []
        for position, item in enumerate(self._request_form[batch_name]):
            named_item = named_items[position]
            if not matches_item(named_item, pattern):
                remaining_items.append(item)
                continue
            failed_part, rest = _split_nested(item, named_item, pattern)
            item_results = self._build_results(batch_name, failed_part, position)
            self.results += item_results
            fails_in_part = bool(item_results) and item_results[0].is_partial
            if fails_in_part and rest is not None:
                remaining_items.append(rest)
        return remaining_items

    def _build_results(self, batch_name: str, item: object, position: int) -> list[_FailedResult]:
        """Return the results in the error response to a request that has only this item."""
        empty_arrays: _JsonObject = {name: [] for name, _ in _list_arrays(self._request_form)}
        request = self._build_request({**self._request_form, **empty_arrays, batch_name: [item]})
        builder = InjectedErrorBuilder(self._codec, request, self._code, self._message)
        response_form = self._codec.to_json(builder.build(per_item=True), self._version)
        results = []
        for array_name, forms in _list_arrays(response_form):
            results += [_FailedResult(array_name, position, form) for form in forms]
        return results

    def _set_remainder(self, form: _JsonObject) -> None:
        self.remainder = adapt_remainder(self._request, self._build_request(form))
        self._nothing_remains = not any(items for _, items in _list_arrays(form))

    def _build_request(self, form: _JsonObject) -> Request:
        body = self._codec.from_json(type(self._request.body), self._version, form)
        return replace(self._request, body=body)

    def merge(self, response: Message) -> Message:
        """Return the response to the remainder, with the failed items at their positions in the request."""
        form: _JsonObject = self._codec.to_json(response, self._version)
        if self._nothing_remains:
            # In some APIs an empty array requests all items, so discard those results and their pagination cursor.
            form.update({result.array_name: [] for result in self.results})
            if "nextCursor" in form:
                form["nextCursor"] = None
        for failed in self.results:
            form[failed.array_name] = form[failed.array_name] or []
            _insert_failed_result(form[failed.array_name], failed)
        return self._codec.from_json(type(response), self._version, form)


def _insert_failed_result(results: list[_JsonObject], failed: _FailedResult) -> None:
    """Add a failed item to a response's results. An item that failed in part joins the result of its handled part."""
    handled_part = _find_same_item(results, failed.form) if failed.is_partial else None
    if handled_part is None:
        results.insert(failed.position, failed.form)
        return
    for field, children in _list_arrays(failed.form):
        handled_part[field] = _merge_children(handled_part[field], children)


def _find_same_item(results: list[_JsonObject], result: _JsonObject) -> _JsonObject | None:
    """Return the element of ``results`` that is about the same topic or group, or ``None``."""
    key = {
        field: value
        for field, value in result.items()
        if not isinstance(value, list) and field not in ("errorCode", "errorMessage")
    }
    return next((other for other in results if matches(other, key)), None)


def _merge_children(handled: list[_JsonObject], failed: list[_JsonObject]) -> list[_JsonObject]:
    """Join the handled and the failed partitions' results.

    A share session also reports on the failed partitions, and a client expects one result for each.
    """
    if not failed:
        return handled
    failed_indexes = {child["partitionIndex"] for child in failed if "partitionIndex" in child}
    return [child for child in handled if child.get("partitionIndex") not in failed_indexes] + failed


def _list_arrays(form: Mapping[str, Any]) -> list[tuple[str, list[Any]]]:
    return [(name, value) for name, value in form.items() if isinstance(value, list)]


def _split_nested(item: Any, named_item: Any, pattern: object) -> tuple[object, _JsonObject | None]:
    """Split an item into the selected part, such as some partitions of a topic, and the rest or ``None``.

    ``named_item`` is the item with topic names added, against which the pattern is matched. Only the first array that
    the pattern divides is split, since one item could not describe the rest of two.
    """
    if not isinstance(pattern, Mapping):
        return item, None
    for name, child_patterns in _list_arrays(pattern):
        selected = []
        unselected = []
        for child, named_child in zip(item[name], named_item[name], strict=True):
            if any(matches(named_child, child_pattern) for child_pattern in child_patterns):
                selected.append(child)
            else:
                unselected.append(child)
        if selected and unselected:
            return {**item, name: selected}, {**item, name: unselected}
    return item, None

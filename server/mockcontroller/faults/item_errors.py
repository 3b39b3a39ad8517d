"""Fails some items of a batched request. They are removed before it is handled, so they change nothing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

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


class ItemErrors:
    """A request, split into the results of its failed items and the ``remainder`` to handle.

    ``results`` holds the response array, position and JSON form of each. It is empty if the response has no error per
    item, or if no item matches any more. The caller then fails the whole request. ``proxied`` says that a real broker
    handles the remainder.
    """

    def __init__(
        self,
        codec: SchemaSet,
        request: Request,
        pattern: object,
        code: ErrorCode,
        message: str,
        find_topic: TopicLookup = find_no_topic,
        *,
        proxied: bool = False,
    ) -> None:
        self._codec = codec
        self._version = request.api_version
        form: dict[str, Any] = codec.to_json(request.body, self._version)
        named_form = add_topic_names(form, find_topic)
        batch = find_batch(named_form, pattern)
        self.results: list[tuple[str, int, Any]] = []
        if batch is None:
            # The topic was deleted while the request was delayed, so its id has no name any more.
            return
        without_items = {name: [] if isinstance(value, list) else value for name, value in form.items()}

        def rebuild(fields: Mapping[str, Any], items: list[Any]) -> Request:
            return replace(request, body=codec.from_json(type(request.body), self._version, {**fields, batch: items}))

        remaining_items = []
        for position, item in enumerate(form[batch]):
            named_item = named_form[batch][position]
            if not matches_item(named_item, pattern):
                remaining_items.append(item)
                continue
            failed_part, rest = _split_nested(item, named_item, pattern)
            failed_request = rebuild(without_items, [failed_part])
            builder = InjectedErrorBuilder(codec, failed_request, code, message, proxied=proxied)
            response = builder.build(per_item=True)
            for name, results in _list_arrays(codec.to_json(response, self._version)):
                self.results += [(name, position, result) for result in results]
                # An item with its own error code fails as a whole.
                if rest is not None and results and not results[0].get("errorCode"):
                    remaining_items.append(rest)
        self.remainder = rebuild(form, remaining_items)
        if proxied:
            self.remainder = adapt_remainder(request, self.remainder)
        remaining_arrays = _list_arrays({**form, batch: remaining_items})
        self._nothing_remains = not any(items for _, items in remaining_arrays)

    def merge(self, response: Message) -> Message:
        """Return the response to the remainder, with the failed items at their positions in the request."""
        form: dict[str, Any] = self._codec.to_json(response, self._version)
        if self._nothing_remains:
            # In some APIs an empty array means all items.
            form.update({name: [] for name, _, _ in self.results})
            if "nextCursor" in form:
                form["nextCursor"] = None
        for name, position, result in self.results:
            form[name] = form[name] or []
            # A result without its own error code has failed in part, so the response may have its other part.
            parent = None if result.get("errorCode") else _find_same_item(form[name], result)
            if parent is None:
                form[name].insert(position, result)
            else:
                for field, children in _list_arrays(result):
                    parent[field] = _merge_children(parent[field], children)
        return self._codec.from_json(type(response), self._version, form)


def _find_same_item(results: list[Any], result: Mapping[str, Any]) -> Any:
    """Return the element of ``results`` that is about the same topic or group, or ``None``."""
    key = {
        field: value
        for field, value in result.items()
        if not isinstance(value, list) and field not in ("errorCode", "errorMessage")
    }
    return next((other for other in results if matches(other, key)), None)


def _merge_children(handled: list[Any], failed: list[Any]) -> list[Any]:
    """Join the handled and the failed partitions' results.

    A share session also reports on the failed partitions, and a client expects one result for each.
    """
    if not failed:
        return handled
    failed_indexes = {child["partitionIndex"] for child in failed if "partitionIndex" in child}
    return [child for child in handled if child.get("partitionIndex") not in failed_indexes] + failed


def _list_arrays(form: Mapping[str, Any]) -> list[tuple[str, list[Any]]]:
    return [(name, value) for name, value in form.items() if isinstance(value, list)]


def _split_nested(item: Any, named_item: Any, pattern: object) -> tuple[Any, Any]:
    """Split an item into the selected part, such as some partitions of a topic, and the rest or ``None``."""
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

"""Chooses the requests and the items that the fault ``item-error`` rejects.

The item is chosen while the client runs, and is no part of the case's name. So the fault also reaches a client whose
topics have random names.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from everyfault.cases.item_writes import ITEM_ERROR, ITEM_WRITES
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Point, number_requests

if TYPE_CHECKING:
    from everyfault.report.results import Result
    from mockcontroller.exchange.received import ReceivedRequest

_SECRET_FIELDS = frozenset({"configs", "salt", "saltedPassword"})
"""The fields that a pattern omits, since the mock logs its faults."""


def select_item_writes(requests: Sequence[ReceivedRequest], changed_values: str) -> list[Point]:
    """Return one request for each API of `ITEM_WRITES` that has items to change, in the order of ``requests``.

    An ignored error shows only at an item that changes something. So the first request with an item among the
    ``changed_values`` is preferred, and then the first one without an error.
    """
    candidates = {
        point: request
        for point, request in zip(number_requests(requests), requests, strict=True)
        if request.api in ITEM_WRITES and not only_validates(request) and any(_iter_patterns(request))
    }

    def rank(point: Point) -> tuple[bool, bool]:
        return not _list_changed_items(candidates[point], changed_values), has_error(candidates[point])

    chosen: dict[str, Point] = {}
    for point in sorted(candidates, key=rank):
        chosen.setdefault(point.api, point)
    return [point for point in candidates if chosen[point.api] == point]


def choose_item(request: ReceivedRequest, changed_values: str, misses: int) -> object | None:
    """Return the mock's pattern for one item of a write, or ``None`` if the write has no items.

    Items are preferred whose names are in ``changed_values``, the fields of the records that change without faults.
    The last item is tried first, since some clients check only the first result. ``misses`` is the number of earlier
    runs in which the chosen item made no difference. After a miss, the first item is tried, and then the middle one.
    """
    patterns = _list_changed_items(request, changed_values) or list(_iter_patterns(request))
    positions = (-1, 0, len(patterns) // 2)
    return patterns[positions[misses % len(positions)]] if patterns else None


def warn_of_untested_items(results: Iterable[Result]) -> Iterator[str]:
    """Yield a sentence for each default case whose rejected items would have changed nothing."""
    for result in results:
        if result.outcome is Outcome.NOT_MET and result.case[0].rejects_item:
            yield (
                f"whether the client notices the error of an item of {result.case[0].point.api} was not tested; "
                f"--faults {ITEM_ERROR} tries each of its requests"
            )


def _list_changed_items(request: ReceivedRequest, changed_values: str) -> list[Any]:
    patterns = _iter_patterns(request)
    return [pattern for pattern in patterns if all(json.dumps(name) in changed_values for name in _iter_names(pattern))]


def _iter_names(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for element in value.values() if isinstance(value, dict) else value:
            yield from _iter_names(element)


def only_validates(request: ReceivedRequest) -> bool:
    """Whether a write is a dry run."""
    return bool(getattr(request.body, "validate_only", False))


def has_error(request: ReceivedRequest) -> bool:
    """Whether a request got no response, or an error for any item."""
    return request.completion is None or request.completion.outcome != "NONE"


def _iter_patterns(request: ReceivedRequest) -> Iterator[Any]:
    """Yield a value of the mock's parameter ``item`` for each item of a write."""
    arrays = [value for value in request.json.values() if isinstance(value, list)]
    for element in (element for array in arrays for element in array):
        if not isinstance(element, dict):
            yield element
            continue
        # A topic that is given by its id has a null name, which the mock fills in before it matches a pattern.
        pattern = {name: value for name, value in element.items() if value is not None and name not in _SECRET_FIELDS}
        if ITEM_WRITES[request.api].is_per_partition:
            yield from ({**pattern, "partitions": [partition]} for partition in element["partitions"])
        else:
            yield pattern

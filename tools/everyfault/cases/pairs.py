"""The cases of ``--pairs``, which have two faults each."""

import random
from collections.abc import Sequence

from everyfault.cases.fault_specs import BROKER_FAULTS, UNROUTED_FAULT, select_point
from everyfault.cases.points import INPUT_API, Case, Injection, Point, format_case
from mockcontroller.options.api_names import api_keys


def sample_pairs(singles: Sequence[Case], count: int, seed: int | None) -> list[Case]:
    """Return up to ``count`` random cases with two faults each, combined from the cases ``singles`` with one fault.

    The second fault of a pair may also be moved to the retry of the request that the first fault hits.
    """
    injections = [case[0] for case in singles if len(case) == 1 and case[0].point.api != INPUT_API]
    pairs_by_name: dict[str, Case] = {}
    for first in injections:
        retry_injections = [_move_to_retry(first, other) for other in injections if _fits_retry(first, other)]
        for second in injections + retry_injections:
            if first.point != second.point:
                pair = (first, second)
                pairs_by_name[format_case(pair)] = pair
    pairs = list(pairs_by_name.values())
    return random.Random(seed).sample(pairs, min(count, len(pairs)))


def _fits_retry(first: Injection, other: Injection) -> bool:
    """Whether the fault of ``other`` can be injected at the retry of the request that ``first`` hits.

    For example, an error can be injected only at an API that returns this error.
    """
    is_at_kafka = first.point.api in api_keys() and other.point.api in api_keys()
    is_unrouted_error = (other.fault, other.point.api) == (UNROUTED_FAULT, "InitProducerId")
    needs_write = other.is_stale_read or other.rejects_item
    is_bound = other.is_follower_error or is_unrouted_error or other.reaches_application or needs_write
    if is_bound or not is_at_kafka:
        return other.point.api == first.point.api
    return other.fault not in BROKER_FAULTS.values() or other.fault == BROKER_FAULTS.get(first.point.api)


def _move_to_retry(first: Injection, other: Injection) -> Injection:
    """Return a copy of the injection ``other`` that hits the retry of the request that ``first`` hits.

    The retry is taken to be the next request of the same API.
    """
    retry = Point(first.point.api, first.point.nth + 1)
    return other._replace(point=retry, words={**other.words, **select_point(retry)})

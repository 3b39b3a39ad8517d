"""Divides a change among requests, since Kafka rejects a whole request that would write too many records."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from kafkaproto.common.constants import RECORDS_MAX

T = TypeVar("T")


def split_by_records(items: Iterable[T], count_records: Callable[[T], int]) -> list[list[T]]:
    """Return the items of each request, in order. An item that alone exceeds the limit gets a request of its own."""
    requests: list[list[T]] = []
    total = 0
    for item in items:
        record_count = count_records(item)
        total += record_count
        if not requests or total > RECORDS_MAX:
            requests.append([])
            total = record_count
        requests[-1].append(item)
    return requests

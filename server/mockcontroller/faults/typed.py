"""The types of the fault parameters, written by ``make generate``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypedDict

from mockcontroller.exchange.received import ReceivedRequest


class FaultOptions(TypedDict, total=False):
    """The keyword parameters of a fault, which ``docs/reference/faults.md`` describes."""

    version: int
    client_id: str
    principal: str
    node: int
    where: Mapping[str, object] | Callable[[ReceivedRequest], object]
    skip: int
    times: int | None
    optional: bool
    lag: bool
    delay: float
    hold: bool
    elect: int | bool
    kill: int | bool
    commit: str
    error: str | int
    message: str
    item: str | Mapping[str, object]
    edit: Mapping[str, object] | Callable[[Any], object]
    drop: str
    throttle_time_ms: int
    corrupt: int
    truncate: int
    stale_read: float | bool

"""The active faults.

Every matching fault counts a request, and the oldest one that is due triggers.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from mockcontroller.exchange.received import ReceivedRequest
from mockcontroller.faults.failures import attribute_failure
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.routes import Route
from mockcontroller.options.fault_syntax import check_nodes


class Layer(NamedTuple):
    """A request, or the one that it forwards. ``can_apply`` says whether a fault's action is possible on it."""

    request: ReceivedRequest
    route: Route = Route.DIRECT
    can_apply: Callable[[Fault], bool] = lambda _: True

    def matches(self, fault: Fault) -> bool:
        """Whether the fault counts this request."""
        with attribute_failure(fault):
            return self.route.admits(fault) and fault.matches(self.request) and self.can_apply(fault)


class Trigger(NamedTuple):
    """A fault that is due, and the request that it matched."""

    fault: Fault
    request: ReceivedRequest


class FaultRegistry(Mapping[int, Fault]):
    """The active faults by id, oldest first.

    ``changed`` is called when a fault is added or removed, and ``hit`` when one triggers. ``prepare`` gets each new
    fault, and may reject it.
    """

    def __init__(
        self,
        node_ids: Collection[int],
        *,
        changed: Callable[[], None],
        hit: Callable[[], None],
        prepare: Callable[[Fault], None] = lambda _: None,
    ) -> None:
        self._node_ids = node_ids
        self._prepare = prepare
        self._on_change = changed
        self._on_hit = hit
        self._by_id: dict[int, Fault] = {}
        self._forwarding_ids: set[int] = set()
        self._failed: list[Fault] = []

    def __getitem__(self, fault_id: int) -> Fault:
        return self._by_id[fault_id]

    def __iter__(self) -> Iterator[int]:
        return iter(self._by_id)

    def __len__(self) -> int:
        return len(self._by_id)

    @property
    def hits_forwarding(self) -> bool:
        """Whether any fault may match a request that a mock broker forwards to another node."""
        return bool(self._forwarding_ids)

    def add(self, fault: Fault) -> None:
        """Activate the fault. Raises `OptionError` if it names an unknown node."""
        check_nodes(fault.parameters, self._node_ids)
        self._prepare(fault)

        def unregister() -> None:
            if self._by_id.pop(fault.id, None) is not None:
                self._forwarding_ids.discard(fault.id)
                self._on_change()

        fault.on_hit = self._on_hit
        fault.on_end = unregister
        if not fault["optional"]:
            fault.on_failure = lambda: self._failed.append(fault)
        self._by_id[fault.id] = fault
        if Route.FROM_OTHER_NODE.admits(fault):
            self._forwarding_ids.add(fault.id)
        self._on_change()

    def find_due_fault(self, request: ReceivedRequest, *, lag: bool = False) -> Fault | None:
        """Return the fault that this request triggers, if any. Faults with ``lag`` apply in addition to the others."""
        trigger = self.find_trigger([Layer(request)], lag=lag)
        return None if trigger is None else trigger.fault

    def find_trigger(self, layers: Sequence[Layer], *, lag: bool = False) -> Trigger | None:
        """Count the request, and return the oldest fault that is due. A fault counts only its first matching layer."""
        due = []
        for fault in self._by_id.values():
            if fault["lag"] != lag or fault["stale_read"]:
                continue
            matched = next((layer for layer in layers if layer.matches(fault)), None)
            if matched is not None and fault.count_match():
                due.append(Trigger(fault, matched.request))
        return due[0] if due else None

    def list_due_stale_reads(self, request: ReceivedRequest) -> list[Fault]:
        """Count the request, and return each ``stale_read`` that is due. All apply, since their brokers may differ."""
        matching = [fault for fault in self._by_id.values() if fault["stale_read"] and Layer(request).matches(fault)]
        return [fault for fault in matching if fault.count_match()]

    def clear(self) -> None:
        """Remove all faults."""
        for fault in list(self._by_id.values()):
            fault.remove()

    def take_unmet(self) -> list[Fault]:
        """Remove and return the required faults that never triggered."""
        untriggered = [fault for fault in self._by_id.values() if fault.must_trigger and not fault.hits]
        for fault in untriggered:
            fault.remove()
        return untriggered

    def take_failed(self) -> list[Fault]:
        """Return the required faults that failed since the last call, including those that have been removed."""
        failed = self._failed
        self._failed = []
        return failed

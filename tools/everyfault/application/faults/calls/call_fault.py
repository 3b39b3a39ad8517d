"""The base class of the faults at dependency calls.

By default, these faults are placed at the first call, and at the calls for a later record.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, ClassVar

from everyfault.application.faults.delivery_fault import DeliveryFault
from everyfault.cases.points import CALL_APIS, BaselineRequest, Point

if TYPE_CHECKING:
    from everyfault.application.model.calls import CallProfile
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline

MAX_CALLS_OF_RECORD = 6
"""The maximum number of dependency calls for a single record that each get a case of their own."""


class CallFault(DeliveryFault):
    """A fault at the nth call to a dependency.

    Only calls that process records are numbered. Health checks and calls during startup, for example, are not.
    """

    default_apis: ClassVar[Collection[str]] = CALL_APIS
    only_apis: ClassVar[Sequence[str]] = CALL_APIS
    is_named_if_omitted = False

    @classmethod
    def select_calls(cls, profile: CallProfile) -> Iterable[int]:
        """Return the numbers of the dependency calls that get this fault by default, in addition to the first call.

        Several calls are chosen, because the application may handle the errors of each call differently.
        """
        half = MAX_CALLS_OF_RECORD // 2
        return [*profile.later_record[:half], *profile.later_record[-half:], *profile.unusual_calls]

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterator[BaselineRequest]:
        for api, profile in baseline.call_profiles.items():
            if api in cls.only_apis and profile.work_count:
                for nth in sorted({1, *cls.select_calls(profile)}):
                    yield BaselineRequest(Point(api, nth), refusal=None)

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return [f"{cls.name}@{request.point}" for request in cls.list_own_points(baseline)]

    @classmethod
    def concerns(cls, baseline: Baseline) -> bool:
        return bool(baseline.call_profiles)

    @property
    def reaches_application(self) -> bool:
        return True

    @property
    def is_fatal_error(self) -> bool:
        return True

    def announce(self, run: RunContext, action: str) -> None:
        """Record that the fault has triggered. The timeline shows ``action``, followed by the dependency's address."""
        address = run.endpoints[self.point.api].port.dependency.listen
        run.state.record_failed_call(f"{action} {address}  <- {self.fault}", is_held=not self.is_fatal_error)

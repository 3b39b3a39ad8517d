"""The base class of the faults for applications. It has all that the rest of ``delivery`` may ask of a fault."""

from __future__ import annotations

import enum
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Self

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.cases.broker_apis import DELIVERY_APIS
from mockcontroller.failure_points.cases.fault_specs import select_point
from mockcontroller.failure_points.cases.points import DEPENDENCY_APIS, HTTP_API, BaselineRequest, Injection, Point
from mockcontroller.failure_points.delivery.model.arrival import Arrival
from mockcontroller.failure_points.delivery.model.omissions import Omission
from mockcontroller.options.fault_values import parse_seconds

if TYPE_CHECKING:
    import trio

    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.run.run_context import RunContext
    from mockcontroller.failure_points.delivery.run.run_state import Trigger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.node.plan import Plan

_WITH_DELAY = re.compile(r"(?P<action>\S+)\s+delay=(?P<seconds>\S*)")
_POINT_FORMS = {
    "Produce": "write {}",
    "Fetch": "fetch {}",
    "ShareFetch": "fetch {}",
    "OffsetCommit": "commit {}",
    "TxnOffsetCommit": "offset commit {} in a transaction",
    "EndTxn": "the end of transaction {}",
    "ShareAcknowledge": "acknowledgement {}",
    HTTP_API: "HTTP request {}",
    DEPENDENCY_APIS[0]: "call {}",
    **{api: f"call {{}} to dependency {number}" for number, api in enumerate(DEPENDENCY_APIS[1:], start=2)},
}


class Place(enum.Enum):
    """Which request of an API gets a fault."""

    FIRST = 0
    MIDDLE = 1
    LAST = 2
    FURTHER_TOPICS = None
    """The first write to each further judged topic."""


class Rank(NamedTuple):
    """A default case of a service. Of those that apply to it, the ones with the lowest ``order`` are run.

    ``fault`` is the variant, if the class has several.
    """

    order: int
    api: str
    place: Place
    fault: str | None = None


class FaultCoverage(NamedTuple):
    """What a trial has done with the faults of one class."""

    baseline: Baseline
    faults: Sequence[DeliveryFault]
    """Those of the selected cases."""


class DeliveryFault(Injection):
    """The class describes a fault, and an instance is that fault at one point.

    A subclass needs `name`, `effect` and `arm`. An instance serves several runs, so it keeps no state.

    It may also override two properties of `Injection`. ``reaches_application`` says that no retry of the client
    overcomes it, so that exiting is right. ``is_fatal_error`` says that a service may stall after it.
    """

    # Its name

    name: ClassVar[str]
    """Its name in ``--faults``."""
    variants: ClassVar[Sequence[str]] = ()
    """The faults that its name stands for, if there are several. Each can be named too."""
    delayed_form: ClassVar[str | None] = None
    """The name or variant that takes ``delay=SECONDS``. An instance has that in ``words``."""
    default_delay_s: ClassVar[float | None] = None
    usage: ClassVar[str | None] = None
    """How the help of ``--faults`` lists it, if not by its name."""

    @classmethod
    def recognizes(cls, fault: str) -> bool:
        """Whether an entry of ``--faults``, without its request, means this class."""
        return cls._remove_delay(fault) in (cls.name, *cls.variants)

    @classmethod
    def list_forms(cls) -> list[str]:
        """Return what an entry may look like, for the error about an invalid one."""
        delayed_forms = [] if cls.delayed_form is None else [f"{cls.delayed_form} delay=SECONDS"]
        return [cls.name, *cls.variants, *delayed_forms]

    @classmethod
    def check_parameters(cls, fault: str) -> None:
        """Raise `OptionError` if an entry that this class recognizes has an invalid value."""
        cls.read_delay(fault)

    @classmethod
    def read_delay(cls, fault: str) -> float | None:
        """Return the delay of such an entry, or else the default. Raises `OptionError`."""
        match = cls._match_delay(fault)
        try:
            return cls.default_delay_s if match is None else parse_seconds(match["seconds"])
        except ValueError as error:
            raise OptionError(f"--faults {fault}: delay: {error}") from None

    @classmethod
    def _match_delay(cls, fault: str) -> re.Match[str] | None:
        match = _WITH_DELAY.fullmatch(fault)
        return match if match is not None and match["action"] == cls.delayed_form else None

    @classmethod
    def _remove_delay(cls, fault: str) -> str:
        match = cls._match_delay(fault)
        return fault if match is None else match["action"]

    @property
    def action(self) -> str:
        """The fault without its delay."""
        return self._remove_delay(self.fault)

    # Its description

    effect: ClassVar[str]
    """What it does, in plain words. ``{request}`` stands for its point, and "it" for the application."""

    def describe(self) -> str:
        """Return what it does at its point."""
        return self.effect.format(request=self.describe_point())

    def describe_point(self) -> str:
        """Return its point in plain words, such as "write 3"."""
        return _POINT_FORMS.get(self.point.api, f"{self.point.api} request {{}}").format(self.point.nth)

    # Where it applies

    default_apis: ClassVar[Collection[str]] = DELIVERY_APIS
    """The APIs at which it is injected, unless ``--faults`` names one."""
    only_apis: ClassVar[Sequence[str]] = ()
    """The names that may follow its ``@``, if not each API of Kafka. They include those of `list_own_points`."""
    is_sampled: ClassVar[bool] = True
    """Whether its name selects each sampled point of those APIs. A costly fault goes only to its own points."""
    needs_service: ClassVar[bool] = False
    needs_second_instance: ClassVar[bool] = False
    without_replicas: ClassVar[str | None] = None
    """If it needs a second replica, a clause on what a trial without one has not done."""

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterable[BaselineRequest]:
        """Return its points that are no requests to Kafka, such as the calls on another connection."""
        return ()

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        """Yield the instances that an entry of ``--faults`` stands for at a request, or none if it does not apply."""
        words = select_point(request.point)
        if (delay := cls.read_delay(fault)) is not None:
            words["delay"] = delay
        for variant in cls.variants if cls.variants and fault == cls.name else [fault]:
            yield cls(variant, request.point, words)

    def locate(self, ledger: Ledger) -> Point | None:
        """Return its request as the timeline of a run numbers it, if that is known."""
        return self.point

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        """Return a clause on why this application cannot have it, if the runs without faults show that."""
        return None

    def find_own_obstacle(self, baseline: Baseline) -> str | None:
        """Return a clause on why this application cannot have the fault with the parameters of this instance."""
        return self.find_obstacle(baseline)

    def check(self, plan: Plan) -> None:
        """Raise `OptionError` if this cluster cannot have it."""

    def adapt(self, apis: Collection[str]) -> Self:
        """Return it with the parameters that suit an application which uses these APIs."""
        return self

    # Its rank among the defaults

    is_default: ClassVar[bool] = False
    """Whether a command gets it without ``--faults``, and a service with ``--faults all``."""
    ranks: ClassVar[Sequence[Rank]] = ()
    """Those of these cases that a service gets without ``--faults``, if there is room."""
    runs_last: ClassVar[bool] = False
    """Whether its cases take so long that they follow all others, and are in no pair of ``--pairs``."""

    @classmethod
    def list_default_entries(cls) -> Sequence[str]:
        """Return its entries in the default of ``--faults``."""
        return [cls.name] if cls.is_default else []

    @classmethod
    def can_affect(cls, apis: Collection[str]) -> bool:
        """Whether those entries can have an effect on an application that uses these APIs."""
        return True

    @classmethod
    def list_service_entries(cls, apis: Collection[str]) -> Sequence[str]:
        """Return its further default entries for a service that uses these APIs."""
        return []

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        """Return the names of this application's further default cases. They come on top of a service's limit."""
        return []

    @classmethod
    def rank_required_cases(cls, baseline: Baseline) -> Iterable[tuple[int, str]]:
        """Return an order as in `Rank` for those of them that count against the limit nevertheless."""
        return ()

    # How it is carried out

    @property
    def arrival(self) -> Arrival:
        """How the input of its case arrives."""
        return Arrival()

    @property
    def crash_delay_s(self) -> float:
        """The seconds for which it holds a request before a crash. They do not count against the timeout."""
        return 0.0

    def earns_restart(self, *, is_named: bool) -> bool:
        """Whether exiting is a right response, so that the application gets a restart even with ``--restarts 0``."""
        return self.reaches_application

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Trigger:
        """Prepare it before the run's first process starts. The tasks in ``nursery`` are cancelled after the last.

        If it triggers and has no effect, it must call ``run.state.add_obstacle``. If it is to kill a process, it must
        call ``run.state.expect_crash`` now, since that process may exit first.
        """
        raise NotImplementedError

    # Its usual cause

    disturbs_request: ClassVar[bool] = True
    """Whether a client may send its request again because of it."""
    exit_remark: ClassVar[str | None] = None
    """The warning for an application that exits with an error in its case, and is restarted."""

    def explain_stall(self) -> str | None:
        """Return the usual cause and remedy if a service makes no progress. A loss has its cause from its history."""
        return None

    def explain_unstored(self, ledger: Ledger) -> str | None:
        """Return the usual cause and remedy if records are missing although they were acknowledged."""
        return None

    # Its text under "not tried"

    is_named_if_omitted: ClassVar[bool] = True
    """False if its absence needs no mention, since the count of further cases or another line covers it."""

    trigger: ClassVar[str | None] = None
    """The known cause of losses that it provokes. The report names that unless a case with the same has counted."""

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        """Return the option that would provoke its trigger, or why none would. None means that there is no need."""
        return "--service" if cls.needs_service and not baseline.settings.service else f"--faults {cls.name}"

    @classmethod
    def concerns(cls, baseline: Baseline) -> bool:
        """Return whether its trigger is known to apply to this application, so that the text report names it."""
        return baseline.settings.service or not cls.needs_service

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        """Yield what the default cases have left out."""
        if cls.is_named_if_omitted and not coverage.faults:
            yield Omission(cls.name, f"the fault {cls.name} (--faults {cls.name})")

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterable[str]:
        """Return what its cases cannot show for any application. The text report leaves that to the reference."""
        return ()

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        """Return what a run of its case has left open for this application, although the case has passed."""
        return None

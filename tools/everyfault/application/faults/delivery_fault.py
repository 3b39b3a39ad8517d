"""The base class of the faults for applications, which defines all that the rest of ``delivery`` asks of a fault."""

from __future__ import annotations

import enum
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, ClassVar, NamedTuple, Self

from everyfault.application.model.arrival import Arrival
from everyfault.application.model.omissions import Omission
from everyfault.cases.broker_apis import DELIVERY_APIS
from everyfault.cases.fault_specs import select_point
from everyfault.cases.points import DEPENDENCY_APIS, HTTP_API, BaselineRequest, Injection, Point
from kafkaproto.common.command_options import OptionError
from mockcontroller.options.fault_values import parse_seconds

if TYPE_CHECKING:
    import trio

    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.run.run_state import Trigger
    from everyfault.application.verdict.comparison.compared_runs import Baseline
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
    """Which of the application's requests of one API gets a fault."""

    FIRST = 0
    MIDDLE = 1
    LAST = 2
    FURTHER_TOPICS = None
    """The first write to each judged topic that the other sampled requests do not cover."""


class Rank(NamedTuple):
    """The priority of one candidate for the default cases of a service.

    A service gets a limited number of default cases. Among the candidates that apply to the service, those with the
    lowest ``order`` are run. ``fault`` names the variant, if the fault class has several variants.
    """

    order: int
    api: str
    place: Place
    fault: str | None = None


class FaultCoverage(NamedTuple):
    """Which faults of one class a trial has selected, from which the report derives what was not tried."""

    baseline: Baseline
    faults: Sequence[DeliveryFault]
    """The faults of this class in the selected cases."""


class DeliveryFault(Injection):
    """A kind of fault for applications. An instance is that fault at one point, such as the third Produce request.

    A subclass must define `name`, `effect` and `arm`. An instance is used in several runs, so it must keep no state.

    A subclass may also override two properties of `Injection`. ``reaches_application`` says that the client's retries
    cannot overcome the fault, so that the application is right to exit. ``is_fatal_error`` says that a service is
    allowed to stall after the fault.
    """

    # The name of the fault

    name: ClassVar[str]
    """The name of the fault in ``--faults``."""
    variants: ClassVar[Sequence[str]] = ()
    """The variants that `name` stands for, if there are several. ``--faults`` also accepts each variant by itself."""
    delayed_form: ClassVar[str | None] = None
    """The name or variant that accepts ``delay=SECONDS``. An instance has the delay in ``words["delay"]``."""
    default_delay_s: ClassVar[float | None] = None
    usage: ClassVar[str | None] = None
    """How the help of ``--faults`` lists the fault, or ``None`` to list just its name."""

    @classmethod
    def recognizes(cls, fault: str) -> bool:
        """Whether this class implements ``fault``, an entry of ``--faults`` without the ``@`` and the point."""
        return cls._remove_delay(fault) in (cls.name, *cls.variants)

    @classmethod
    def list_forms(cls) -> list[str]:
        """Return the valid ways to write this fault in ``--faults``, for the error message about an invalid entry."""
        delayed_forms = [] if cls.delayed_form is None else [f"{cls.delayed_form} delay=SECONDS"]
        return [cls.name, *cls.variants, *delayed_forms]

    @classmethod
    def check_parameters(cls, fault: str) -> None:
        """Raise `OptionError` if an entry that this class recognizes has an invalid value."""
        cls.read_delay(fault)

    @classmethod
    def read_delay(cls, fault: str) -> float | None:
        """Return the ``delay=`` of an entry of ``--faults``, or else the default. Raises `OptionError` if invalid."""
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
        """The text of the fault without ``delay=SECONDS``, such as ``crash=before``."""
        return self._remove_delay(self.fault)

    # The description of the fault

    effect: ClassVar[str]
    """What the fault does, in plain words for the report.

    In the text, ``{request}`` stands for the fault's point, and "it" means the application.
    """

    def describe(self) -> str:
        """Return what the fault does at its point, in plain words for the report."""
        return self.effect.format(request=self.describe_point())

    def describe_point(self) -> str:
        """Return the fault's point in plain words, such as "write 3" for the third Produce request."""
        return _POINT_FORMS.get(self.point.api, f"{self.point.api} request {{}}").format(self.point.nth)

    # Where the fault applies

    default_apis: ClassVar[Collection[str]] = DELIVERY_APIS
    """The APIs at whose requests the fault is injected, unless the entry of ``--faults`` names an API."""
    only_apis: ClassVar[Sequence[str]] = ()
    """The only API names that may follow the fault's ``@`` in ``--faults``. If empty, any Kafka API may follow.

    The names must include those of the points from `list_own_points`.
    """
    is_sampled: ClassVar[bool] = True
    """Whether naming the fault in ``--faults`` injects it at every sampled point of its APIs.

    A fault that takes long sets this to False, and is then injected only at the points from `list_own_points`.
    """
    needs_service: ClassVar[bool] = False
    needs_second_instance: ClassVar[bool] = False
    without_replicas: ClassVar[str | None] = None
    """For a fault that needs a second replica, the clause with which a trial without one warns of the omission."""

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterable[BaselineRequest]:
        """Return the fault's points that are not Kafka requests, such as dependency calls or input records."""
        return ()

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        """Yield the instances that the ``--faults`` entry ``fault`` stands for at a request of the baseline.

        Nothing is yielded if the fault does not apply to that request.
        """
        words = select_point(request.point)
        if (delay := cls.read_delay(fault)) is not None:
            words["delay"] = delay
        for variant in cls.variants if cls.variants and fault == cls.name else [fault]:
            yield cls(variant, request.point, words)

    def locate(self, ledger: Ledger) -> Point | None:
        """Return the request that the fault hit, numbered as in the run's timeline, or ``None`` if that is unknown."""
        return self.point

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        """Return a clause on why the baseline rules out this fault for the application, or ``None`` if it does not."""
        return None

    def find_own_obstacle(self, baseline: Baseline) -> str | None:
        """Return a clause on why the fault, with this instance's parameters, cannot be tried on the application.

        Returns ``None`` if the fault can be tried.
        """
        return self.find_obstacle(baseline)

    def check(self, plan: Plan) -> None:
        """Raise `OptionError` if the fault cannot be injected in the cluster that ``plan`` describes."""

    def adapt(self, apis: Collection[str]) -> Self:
        """Return this fault with its parameters adjusted for an application that uses these APIs."""
        return self

    # The rank of the fault among the default cases

    is_default: ClassVar[bool] = False
    """Whether the fault is tried on a command without ``--faults``, and on a service with ``--faults all``."""
    ranks: ClassVar[Sequence[Rank]] = ()
    """The cases of this fault that a service gets without ``--faults``, as far as its limit on cases allows."""
    runs_last: ClassVar[bool] = False
    """Whether the fault's cases are so slow that they run after all others, and ``--pairs`` leaves them out."""

    @classmethod
    def list_default_entries(cls) -> Sequence[str]:
        """Return the entries that this class contributes to the default value of ``--faults``."""
        return [cls.name] if cls.is_default else []

    @classmethod
    def can_affect(cls, apis: Collection[str]) -> bool:
        """Whether the default entries of this fault can have any effect on an application that uses these APIs."""
        return True

    @classmethod
    def list_service_entries(cls, apis: Collection[str]) -> Sequence[str]:
        """Return the additional default entries of ``--faults`` for a service that uses these APIs."""
        return []

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        """Return the names of additional default cases of this fault, chosen from the application's baseline.

        These cases do not count against a service's limit on cases, unless `rank_required_cases` ranks them.
        """
        return []

    @classmethod
    def rank_required_cases(cls, baseline: Baseline) -> Iterable[tuple[int, str]]:
        """Return an order and a name for each case of `list_required_cases` that counts against a service's limit.

        As in `Rank`, the cases with the lowest order are run.
        """
        return ()

    # How the fault is carried out

    @property
    def arrival(self) -> Arrival:
        """The plan by which the runner writes the input in a case with this fault."""
        return Arrival()

    @property
    def crash_delay_s(self) -> float:
        """The seconds for which the fault holds a request before a crash. They do not count against the timeout."""
        return 0.0

    def earns_restart(self, *, is_named: bool) -> bool:
        """Whether the application is right to exit on this fault, and so gets a restart even with ``--restarts 0``.

        ``is_named`` says whether the user has chosen the faults with ``--faults``.
        """
        return self.reaches_application

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Trigger:
        """Arm the fault before the run's first process starts, and return its trigger.

        Tasks started in ``nursery`` are cancelled after the last process has ended.

        A fault that triggers but has no effect must invoke ``run.state.add_obstacle``. A fault that will kill a process
        must invoke ``run.state.expect_crash`` in this method, since the process may exit before it is killed.
        """
        raise NotImplementedError

    # The likely cause of a wrong result

    disturbs_request: ClassVar[bool] = True
    """Whether the fault may make a client send the affected request again."""
    exit_remark: ClassVar[str | None] = None
    """The warning to report if the application exits with an error under this fault, and is restarted."""

    def explain_stall(self) -> str | None:
        """Return the likely cause and the remedy if a service stalls under this fault, or ``None`` if none is known.

        Losses need no such method, because their cause is derived from the history of the lost records.
        """
        return None

    def explain_unstored(self, ledger: Ledger) -> str | None:
        """Return the likely cause and the remedy if acknowledged records are missing under this fault, or ``None``."""
        return None

    # The text about the fault under "not tried" in the report

    is_named_if_omitted: ClassVar[bool] = True
    """Whether the report lists the fault under "not tried" if no selected case has the fault.

    This is False where the count of further cases, or another line of the report, already covers the omission.
    """

    trigger: ClassVar[str | None] = None
    """The known cause of losses that this fault provokes, such as "a crash".

    The report lists the cause as not tried, unless a case with the same cause has counted.
    """

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        """Return the option that would try this fault's `trigger`, or the reason why no option can.

        ``None`` means that the report need not mention the trigger for this application.
        """
        return "--service" if cls.needs_service and not baseline.settings.service else f"--faults {cls.name}"

    @classmethod
    def is_withheld(cls, baseline: Baseline) -> bool:
        """Return whether the fault suits the application, but is a default case only with ``--invent-records``."""
        return False

    @classmethod
    def concerns(cls, baseline: Baseline) -> bool:
        """Return whether the fault's `trigger` is known to apply to this application, so the text report names it."""
        return baseline.settings.service or not cls.needs_service

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        """Yield the report's "not tried" entries for what the default cases have left out of this fault."""
        if cls.is_named_if_omitted and not coverage.faults:
            yield Omission(cls.name, f"the fault {cls.name} (--faults {cls.name})")

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterable[str]:
        """Return what the cases of this fault cannot show for any application.

        The text report omits these limits, since the reference documentation has them.
        """
        return ()

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        """Return what a passed run of this fault has left untested in this application, or ``None`` if nothing."""
        return None

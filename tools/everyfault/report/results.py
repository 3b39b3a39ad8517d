"""The results of all cases, and their JSON form.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test.
"""

from __future__ import annotations

import io
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Case, Point, format_case
from everyfault.cases.risks import UNTESTED_RISKS
from everyfault.process.client_output import label_last_lines, label_lines
from everyfault.report.reruns import list_case_arguments
from kafkaproto.common.wording import format_count

if TYPE_CHECKING:
    from rich.console import Console

    from everyfault.cases.risks import NamedInput, Risk
    from everyfault.report.coverage import Coverage
    from everyfault.report.events import Event
    from mockcontroller.embedded.json_views import RequestShape

WIDE = 1000
"""The console width in columns when the output is not a terminal. The width is large, so that nothing is truncated."""
MAX_SHOWN_ITEMS = 3

OFFLINE = "offline"
OFFLINE_MEANING = "the fault left a partition that the client uses without a replica"


class Delivery(NamedTuple):
    """The details of one run of an application on real brokers.

    ``lost``, ``duplicated`` and ``unexpected`` are numbers of records. They are counted even if the application has
    failed or hung.
    """

    lost: int
    duplicated: int
    unexpected: int
    restarts: int
    """How often the application ran again, after a crash, an error or an early end."""
    seconds: float
    """The time of the run, including its preparation and its verdict."""
    timeline: Sequence[str]
    """Lines that describe the requests around the fault."""
    cause: str
    """The most common cause of the wrong outcome, with its remedy. The text is empty for a correct run."""
    reordered: int = 0
    """With ``--ordered``, the number of keys whose order has changed."""
    diverted: int = 0
    """The number of missing records that are in another topic, and so are not lost."""
    triggered: bool = True
    """Whether all faults of the case took effect. A wrong run counts as wrong even if some fault did not."""
    ended_early: bool = False
    """Whether the application left input unread, and so ran once more without faults."""
    stalled: bool = False
    """Whether a service stayed alive without progress, and so was restarted."""
    fates: Mapping[str, int] | None = None
    """The number of inputs with each fate, or ``None`` after a failure or hang, when the fates are still open."""
    lost_inputs: Sequence[NamedInput] = ()
    obstacle: str | None = None
    """Why a situation (a case that changes how the input arrives) could not be judged. Such a case is not repeated."""
    rules: Mapping[str, int] | None = None
    """By the name of a rule, the number of missing records that the rule has excused from making the case wrong."""


class Result(NamedTuple):
    """The result of a case.

    A case may run several times. The fields that describe a single run, such as ``exit`` and ``output``, are taken from
    the first incorrect run, or with real brokers from the worst run. If no run was incorrect, a run for which
    `is_counted` is true is preferred.

    A case is *offline* if its fault left a partition that the client uses without a replica. In JSON, such a case keeps
    its outcome, is ``right``, and lists the partitions under ``offline``.

    The lines of ``difference`` name each field that differs, but omit string values, which may be secret. With real
    brokers, JSON has the fields of `Delivery` under ``delivery``, and ``difference`` under ``delivery.examples``.
    """

    case: Case
    outcome: Outcome
    wrong: int
    """The number of runs in which the client behaved incorrectly."""
    tries: int
    """The number of runs that count, because they were wrong or all their faults triggered.

    If no run counts, the value is the number of all runs.
    """
    exit: int | None
    """The client's exit code, or ``None`` if it timed out."""
    output: str
    requests: Sequence[RequestShape]
    difference: Sequence[str]
    """Lines that describe how the state or the output differs from the expected one."""
    rerun: bool | None = None
    """Whether a further run without faults reached the expected state, or ``None`` if none was needed."""
    rerun_exit: int | None = None
    offline: Sequence[str] = ()
    """The partitions, such as ``orders-0``, that the fault left without a replica. The client is then not blamed."""
    delivery: Delivery | None = None
    """The details of a run with real brokers."""
    stale_count: int = 0
    """The number of responses in which a broker returned outdated metadata because of the fault ``stale-read``."""
    description: str = ""
    """With real brokers, what the case does, in plain words."""
    events: Sequence[Event] = ()
    """With real brokers, the events of the run that the HTML report shows. The type of an event is not a public API."""
    cause_key: str = ""
    """With real brokers, a value that is equal for the wrong cases of one trial that have the same cause."""
    printed_lines: Sequence[str] = ()
    """With real brokers, the first error that a wrong run has printed since the fault, or its lines at the fault."""
    is_warning: bool = False
    """Whether this is a false failure in a default case at an Envelope, which does not fail the trial."""

    @property
    def is_counted(self) -> bool:
        """Whether the case has tested the client. A case that is ``not-met`` or offline has not."""
        return self.outcome is not Outcome.NOT_MET and not self.offline

    @property
    def is_unexplained(self) -> bool:
        """With real brokers, whether the run failed or its output differed, although not all faults triggered."""
        if self.delivery is None or self.delivery.triggered or self.delivery.obstacle:
            return False
        return self.exit != 0 or self.delivery.lost > 0 or self.delivery.unexpected > 0

    @property
    def is_tolerated(self) -> bool:
        """With real brokers, whether the case passes although it differs from a run without faults."""
        return self.delivery is not None and self.right and self.outcome not in (Outcome.SAME, Outcome.NOT_MET)

    @property
    def shown(self) -> str:
        """The short text for this result in a report, such as ``ok``, or ``lost 2/3`` if 2 of 3 runs were wrong."""
        if self.offline:
            return OFFLINE
        if self.wrong:
            return f"{self.outcome.shown} {self.wrong}/{self.tries}"
        return self.outcome.shown

    @property
    def right(self) -> bool:
        """Whether every run passed."""
        return self.wrong == 0

    @property
    def name(self) -> str:
        """The case in ``--faults`` syntax."""
        return format_case(self.case)

    @property
    def explanation(self) -> list[str]:
        """With real brokers, lines with the requests and the output around the fault, and the usual cause."""
        return [*self.timeline_lines, *self.output_lines, *self.cause_lines]

    @property
    def timeline_lines(self) -> list[str]:
        """With real brokers, the lines that list the requests around the fault. They begin the `explanation`."""
        if self.delivery is None:
            return []
        return ["requests around the fault:", *(f"  {line}" for line in self.delivery.timeline)]

    @property
    def output_lines(self) -> list[str]:
        """With real brokers, the labelled `printed_lines`, and the last output if the application has failed."""
        lines = label_lines("its output around the fault:", self.printed_lines)
        return [*lines, *label_last_lines(self.output)] if self.outcome is Outcome.FAILED else lines

    @property
    def cause_lines(self) -> list[str]:
        """With real brokers, the lines with the usual cause of a wrong case and the advice. They end `explanation`."""
        cause, advice = split_cause(self)
        return [f"{label}: {text}" for label, text in (("usual cause", cause), ("advice", advice)) if text]

    def as_json(self) -> dict[str, Any]:
        """Return the JSON form. A second fault of the same run is under ``and``."""
        faults = [
            {"fault": injection.fault, "api": injection.point.api, "nth": injection.point.nth}
            for injection in self.case
        ]
        form: dict[str, Any] = dict(faults[0])
        if len(faults) > 1:
            form["and"] = faults[1:]
        rerun = None
        if self.rerun is not None:
            rerun = "done" if self.rerun else "not-done"
        form.update(
            outcome=self.outcome.value,
            right=self.right,
            exit=self.exit,
            rerun=rerun,
            tries=self.tries,
            wrong=self.wrong,
        )
        if not self.right:
            form["reproduce"] = list_case_arguments(self)
        if self.offline:
            form["offline"] = list(self.offline)
        if self.delivery is not None:
            form["delivery"] = {**self.delivery._asdict(), "examples": list(self.difference)}
            form["delivery"]["lost_inputs"] = [record._asdict() for record in self.delivery.lost_inputs]
        return form


class Report(NamedTuple):
    """The results of all cases. ``points`` are the requests that the client makes without faults.

    If the client changes no state and its output is not compared, ``judged`` in JSON is ``["exit-code"]``.
    """

    points: Sequence[Point]
    results: Sequence[Result]
    seconds: float
    changes_state: bool = True
    """Whether the client changes the cluster when there is no fault."""
    compares_output: bool = False
    has_output: bool = True
    """Whether the client prints or returns anything that can be compared."""
    record_count: int | None = None
    """With real brokers, the number of records or lines of a run without faults."""
    warnings: Sequence[str] = ()
    """Sentences about what the cases do not show."""
    error: str | None = None
    """Why the trial has no valid verdict, or ``None`` if it has one.

    The trial was interrupted, no fault triggered, or with real brokers the cluster failed.
    """
    commands: Mapping[str, str] | None = None
    """By the name of each case, the command that reproduces the case, or ``None`` if the client is a function.

    No report shows these commands, since an argument whose name does not suggest a secret stays in them. A command
    includes any ``--setup``, which may reset a database. So run it only in the environment of the trial.
    """
    coverage: Coverage | None = None
    """With real brokers, the records and topics that were judged, and what was not tried."""
    advisories: Sequence[Result] = ()
    """The results of the default cases of ``stale-read``, and the false failures in those of ``drop=after@Envelope``.

    A failure in one of these is only a warning. These cases are not among ``results``.
    """
    not_run: Sequence[str] = ()
    """The names of the cases that have no result, since the trial has ended early."""
    risks: Sequence[Risk] = ()
    """With real brokers, the observations that may be losses, and that only the user can judge."""
    is_function: bool = False
    """Whether the client is a Python function. The report then gives no command-line options to reproduce a case."""
    output_limits: Sequence[str] = ()
    """Sentences about the parts of an admin client's output that the default comparison has not judged."""
    planned: Sequence[str] = ()
    """For an admin client, the names of all cases in their order, also the advisory ones and those that did not run."""

    @property
    def judged(self) -> list[str]:
        """The criteria that distinguish a correct run from an incorrect one."""
        criteria = ["exit-code"]
        if self.record_count is not None:
            return [*criteria, "records"]
        if self.changes_state:
            criteria.append("state")
        if self.compares_output and self.has_output:
            criteria.append("output")
        return criteria

    @property
    def wrong(self) -> list[Result]:
        """The cases in which the client behaved incorrectly."""
        return [result for result in self.results if not result.right]

    @property
    def failed_advisories(self) -> list[Result]:
        """The advisory cases in which the client has failed. Each is a warning."""
        return [result for result in self.advisories if not result.right]

    @property
    def failing_risks(self) -> list[Risk]:
        """The risks that fail the trial, by default or by ``fail_on``, and that ``accept_risk`` does not name."""
        return [risk for risk in self.risks if risk.fails]

    @property
    def has_failed(self) -> bool:
        """Whether a case is wrong, or a risk fails the trial.

        A trial with an ``error`` has left things untested by itself, so the risks that only say so do not count then.
        """
        risks = [risk for risk in self.failing_risks if self.error is None or risk.code not in UNTESTED_RISKS]
        return bool(self.wrong or risks)

    @property
    def notes(self) -> list[str]:
        """Sentences about what was not judged."""
        notes = [*self.warnings, *self.output_limits]
        if not self.changes_state and not self.compares_output:
            notes.append("the client changes no state, so only the exit code was judged; see --compare-output")
        if not self.changes_state and self.compares_output and not self.has_output:
            notes.append("the client changes no state, and prints or returns nothing, so only the exit code was judged")
        if any(result.offline for result in self.results):
            notes.append(
                f"{OFFLINE}: not counted, since {OFFLINE_MEANING}; --topic NAME:PARTITIONS:REPLICAS adds replicas"
            )
        return notes

    @property
    def coverage_lines(self) -> list[str]:
        """With real brokers, lines that say what the verdict covers."""
        return [] if self.coverage is None else self.coverage.describe()

    def as_json(self) -> dict[str, Any]:
        """Return the JSON form."""
        form: dict[str, Any] = {
            "undisturbed": {"exit": 0, "requests": [point.api for point in self.points]},
            "cases": [result.as_json() for result in self.results],
            "wrong": len(self.wrong),
            "judged": self.judged,
            "warnings": list(self.warnings),
            "not_run": list(self.not_run),
            "error": self.error,
        }
        if self.record_count is not None:
            form["undisturbed"]["records"] = self.record_count
            form["risks"] = [risk.as_json() for risk in self.risks]
        else:
            form["advisories"] = [result.as_json() for result in self.advisories]
        if self.coverage is not None:
            form["coverage"] = self.coverage._asdict()
        return form

    def __repr__(self) -> str:
        """Show all fields except ``commands``, since pytest prints this text when an assertion fails."""
        fields = [f"{name}={value!r}" for name, value in self._asdict().items() if name != "commands"]
        return f"Report({', '.join(fields)})"

    def __str__(self) -> str:
        """Format the report as the command prints it, without colours."""
        from rich.console import Console

        text = io.StringIO()
        self.print_to(Console(file=text, width=WIDE, color_system=None))
        return text.getvalue()

    def print_to(self, console: Console) -> None:
        """Print the text report."""
        from everyfault.report.text import print_report

        print_report(self, console)

    def format_totals(self) -> str:
        """Return the last line of the text report."""
        totals = [f"{len(self.wrong) or 'none'} wrong"]
        untriggered_count = sum(result.outcome is Outcome.NOT_MET for result in self.results)
        if untriggered_count:
            totals.append(f"{untriggered_count} not met")
        offline_count = sum(bool(result.offline) for result in self.results)
        if offline_count:
            totals.append(f"{offline_count} {OFFLINE}")
        if self.failed_advisories:
            totals.append(format_count(len(self.failed_advisories), "warning"))
        if self.not_run:
            totals.append(f"{len(self.not_run)} not run")
        if self.risks:
            failures = f" ({len(self.failing_risks)} failing)" if self.failing_risks else ""
            totals.append(format_count(len(self.risks), "risk") + failures)
        noun = "case" if len(self.results) == 1 else "cases"
        if self.record_count is not None:
            noun += f" with {format_count(self.record_count, 'output record')}"
        return f"{len(self.results)} {noun} in {self.seconds:.1f} s: {', '.join(totals)}"


def split_cause(result: Result) -> tuple[str, str]:
    """Return the usual cause of an application's wrong case, and the advice. Both are empty for any other case."""
    cause, _, advice = ("" if result.delivery is None else result.delivery.cause).partition("; ")
    return cause, advice

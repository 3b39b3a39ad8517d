"""The results of all cases, as JSON and as text."""

from __future__ import annotations

import enum
import io
import os
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from mockcontroller.failure_points.points import Case, Point, format_case

if TYPE_CHECKING:
    from rich.console import Console

    from mockcontroller.embedded.json_views import RequestShape


class Outcome(enum.Enum):
    """The classification of one run."""

    SAME = "same"
    CLEAN_FAILURE = "clean-failure"
    FALSE_FAILURE = "false-failure"
    FALSE_SUCCESS = "false-success"
    HALF_DONE = "half-done"
    HUNG = "hung"
    WRONG_OUTPUT = "wrong-output"
    NOT_MET = "not-met"

    @property
    def shown(self) -> str:
        """How people read it."""
        return "ok" if self is Outcome.SAME else self.value


class Result(NamedTuple):
    """The result of a case.

    ``wrong`` of its ``tries`` runs failed. The other fields describe the first failing run, or else the first: the exit
    code, the requests and the difference from the expected state. After a failure the client runs again: ``rerun`` is
    whether that reached the expected state, and ``rerun_exit`` its exit code.

    ``offline`` has the partitions, such as ``orders-0``, that excuse a failure: the fault left them without a replica.
    """

    case: Case
    outcome: Outcome
    wrong: int
    tries: int
    exit: int | None
    output: str
    requests: Sequence[RequestShape]
    difference: Sequence[str]
    rerun: bool | None = None
    rerun_exit: int | None = None
    offline: Sequence[str] = ()

    @property
    def is_counted(self) -> bool:
        """Whether the case says anything about the client."""
        return self.outcome is not Outcome.NOT_MET and not self.offline

    @property
    def shown(self) -> str:
        """The text of its cell."""
        if self.offline:
            return OFFLINE
        return self.outcome.shown + (f" {self.wrong}/{self.tries}" if self.wrong else "")

    @property
    def right(self) -> bool:
        """Whether every run passed."""
        return self.wrong == 0

    @property
    def name(self) -> str:
        """As ``--faults`` takes it."""
        return format_case(self.case)

    def as_json(self) -> dict[str, Any]:
        """For programs. A second fault of the same run is under ``and``."""
        (first, *others) = (
            {"fault": injection.fault, "api": injection.point.api, "nth": injection.point.nth}
            for injection in self.case
        )
        return {
            **first,
            **({"and": others} if others else {}),
            "outcome": self.outcome.value,
            "right": self.right,
            "exit": self.exit,
            "rerun": None if self.rerun is None else "done" if self.rerun else "not-done",
            "tries": self.tries,
            "wrong": self.wrong,
            **({"offline": list(self.offline)} if self.offline else {}),
        }


class Report(NamedTuple):
    """All cases. ``points`` are the requests that the client makes without faults."""

    points: Sequence[Point]
    results: Sequence[Result]
    seconds: float
    changes_state: bool = True
    compares_output: bool = False
    has_output: bool = True

    @property
    def judged(self) -> list[str]:
        """What tells a correct run from an incorrect one."""
        applies = {"exit-code": True, "state": self.changes_state, "output": self.compares_output and self.has_output}
        return [name for name in applies if applies[name]]

    @property
    def wrong(self) -> list[Result]:
        """The failed cases."""
        return [result for result in self.results if not result.right]

    @property
    def notes(self) -> list[str]:
        """Sentences about what was not judged."""
        notes = []
        if not self.changes_state and not self.compares_output:
            notes.append("the client changes no state, so only the exit code was judged; see --compare-output")
        if not self.changes_state and self.compares_output and not self.has_output:
            notes.append("the client changes no state, and prints or returns nothing, so only the exit code was judged")
        if any(result.offline for result in self.results):
            notes.append(
                f"{OFFLINE}: not counted, since {OFFLINE_MEANING}; --topic NAME:PARTITIONS:REPLICAS adds replicas"
            )
        return notes

    def as_json(self) -> dict[str, Any]:
        """For programs."""
        return {
            "undisturbed": {"exit": 0, "requests": [point.api for point in self.points]},
            "cases": [result.as_json() for result in self.results],
            "wrong": len(self.wrong),
            "judged": self.judged,
        }

    def __str__(self) -> str:
        """The same as a command prints, without colours."""
        from rich.console import Console

        text = io.StringIO()
        self.print_to(Console(file=text, width=WIDE, color_system=None))
        return text.getvalue()

    def print_to(self, console: Console, commands: Mapping[str, str] | None = None) -> None:
        """The table of all cases, and details of the failed ones. ``commands`` has the command that repeats each."""
        from rich.table import Table
        from rich.text import Text

        singles = {
            (result.case[0].point, result.case[0].fault): result for result in self.results if len(result.case) == 1
        }
        faults = list(dict.fromkeys(fault for _, fault in singles))
        if singles:
            table = Table(box=None, pad_edge=False, padding=(0, 2, 0, 0))
            for heading in ("request", *faults):
                table.add_column(heading, no_wrap=True)
            for point in dict.fromkeys(point for point, _ in singles):
                cells = (_cell(singles.get((point, fault))) for fault in faults)
                table.add_row(str(point), *(Text(text, style) for text, style in cells))
            console.print(table)
        for result in self.wrong:
            console.print()
            console.print(Text(f"{result.name}: {describe_result(result)}", "red"), soft_wrap=True)
            for line in (*result.difference[:_SHOWN], *last_lines(result.output)):
                console.print(Text(f"  {line}", "dim"), soft_wrap=True)
            if commands:
                console.print(Text(f"  {commands[result.name]}"), soft_wrap=True)
        for note in self.notes:
            console.print(Text(f"\n{note}", "yellow"), soft_wrap=True)
        cases = f"{len(self.results)} case{'s' * (len(self.results) != 1)} in {self.seconds:.1f} s"
        wrong = f"{len(self.wrong)} wrong" if self.wrong else "none wrong"
        missed = sum(result.outcome is Outcome.NOT_MET for result in self.results)
        reported = f", {missed} not met" if missed else ""
        offline = sum(bool(result.offline) for result in self.results)
        reported += f", {offline} {OFFLINE}" if offline else ""
        console.print(Text(f"\n{cases}: {wrong}{reported}", "bold red" if self.wrong else "bold green"), soft_wrap=True)


WIDE = 1000
"""The width outside a terminal, so that nothing is truncated."""
_SHOWN = 3

OFFLINE = "offline"
OFFLINE_MEANING = "the fault left a partition that the client uses without a replica"

MEANINGS = {
    Outcome.SAME: "same result as without the fault",
    Outcome.CLEAN_FAILURE: "it failed and changed nothing",
    Outcome.FALSE_FAILURE: "it failed although the change was made",
    Outcome.FALSE_SUCCESS: "it succeeded although the cluster is not in the expected state",
    Outcome.HALF_DONE: "it failed, and left the cluster half changed",
    Outcome.HUNG: "it timed out",
    Outcome.WRONG_OUTPUT: "it succeeded, but its output differs from that without the fault",
    Outcome.NOT_MET: "the request was not sent",
}


def describe_result(one: Result) -> str:
    """The result as a sentence."""
    if one.offline:
        more = f" and {len(one.offline) - _SHOWN} more" if len(one.offline) > _SHOWN else ""
        return f"{MEANINGS[one.outcome]}, but {OFFLINE_MEANING}: {', '.join(one.offline[:_SHOWN])}{more}"
    exit_code = f", exit code {one.exit}" if one.exit else ""
    often = f" (in {one.wrong} of {one.tries} tries)" if one.wrong else ""
    return f"{MEANINGS[one.outcome]}{exit_code}{often}{_again(one)}"


def _again(result: Result) -> str:
    if result.rerun is None:
        return ""
    ends = "succeeds" if result.rerun_exit == 0 else "fails"
    if result.rerun:
        return f"; a rerun {ends}{'' if result.rerun_exit == 0 else ' but leaves the expected state'}"
    return f"; a rerun {ends} and does not reach the expected state"


def _cell(result: Result | None) -> tuple[str, str]:
    if result is None:
        return "", ""
    if not result.is_counted:
        return result.shown, "dim"
    return result.shown, "green" if result.right else "red"


def strip_control_codes(output: str) -> str:
    """A client's output without terminal escape sequences and control characters."""
    return re.sub(
        r"\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*(\a|\x1b\\)|\(B)|[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]", "", output
    )


def last_lines(output: str) -> list[str]:
    """The last meaningful lines. Indented ones belong to stack traces."""
    output = strip_control_codes(output)
    lines = [line for line in output.splitlines() if line.strip() and not line.startswith("Traceback ")]
    return [line for line in lines if not line[0].isspace()][-_SHOWN:] or lines[-_SHOWN:]


def write_junit(report: Report, path: str | os.PathLike[str], name: str) -> None:
    """Write the form that CI servers read, a test case for each case."""
    from xml.etree import ElementTree

    missed = [result for result in report.results if not result.is_counted]
    suite = ElementTree.Element(
        "testsuite", name=name, tests=str(len(report.results)), failures=str(len(report.wrong)),
        skipped=str(len(missed)), time=f"{report.seconds:.3f}",
    )  # fmt: skip
    for result in report.results:
        case = ElementTree.SubElement(suite, "testcase", classname=name, name=result.name)
        if not result.is_counted:
            ElementTree.SubElement(case, "skipped", message=describe_result(result))
        elif not result.right:
            failure = ElementTree.SubElement(
                case, "failure", type=result.outcome.value, message=describe_result(result)
            )
            failure.text = _xml_text("\n".join((*result.difference, strip_control_codes(result.output))))
    for element in suite.iter():
        element.attrib = {key: _xml_text(value) for key, value in element.attrib.items()}
    ElementTree.ElementTree(suite).write(path, "utf-8", xml_declaration=True)


def _xml_text(text: str) -> str:
    """XML has no control characters."""
    return "".join(character if character.isprintable() or character in "\n\t" else "�" for character in text)

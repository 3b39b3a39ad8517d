"""The runs that show whether a situation can be judged. They get its input in the same parts, and no fault."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.delivery.explain.remarks import Remark, describe_failure
from mockcontroller.failure_points.delivery.explain.run_reports import report_run
from mockcontroller.failure_points.delivery.faults.situations.instances import SideBySide
from mockcontroller.failure_points.delivery.faults.situations.unusual_input import InParts
from mockcontroller.failure_points.delivery.faults.table import find_class
from mockcontroller.failure_points.process.client_output import last_lines
from mockcontroller.failure_points.report.results import describe_outcome

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case, Point
    from mockcontroller.failure_points.delivery.faults.situations.situation import Situation
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.run.runner import ApplicationRunner
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Controls:
    """The controls of one trial. Each runs at most once, when it is first needed."""

    def __init__(self, runner: ApplicationRunner, baseline: Baseline) -> None:
        self.waits_for_batches = False
        """Whether a control has shown that the service leaves an incomplete batch until more input arrives."""
        self._runner = runner
        self._baseline = baseline
        self._problems: dict[tuple[str, Point], str | None] = {}

    async def check_instances(self, case: Case) -> Remark | None:
        """Return why a case cannot have the second instance that it needs, if it cannot."""
        if not find_class(case[0].fault).needs_second_instance:
            return None
        problem = await self._find_problem(SideBySide, case)
        if problem is None:
            return None
        advice = "{instance} gives each its own port or id"
        return await self.check_arrival(case) or Remark(
            "the second instance cannot run beside the first", f"{advice}; {problem}"
        )

    async def check_arrival(self, case: Case) -> Remark | None:
        """Return why the wrong run of a situation accuses nobody, if its parts alone make a difference."""
        problem = await self._find_problem(InParts, case)
        return None if problem is None else Remark("the order of arrival changes the output", problem)

    async def _find_problem(self, control: type[Situation], case: Case) -> str | None:
        point = case[0].point
        if (control.name, point) not in self._problems:
            ledger = await self._runner.run([control(control.name, point, {})])
            self.waits_for_batches |= ledger.situation.waits_for_batches
            self._problems[control.name, point] = self._describe_problem(case, ledger)
        problem = self._problems[control.name, point]
        return problem and f"no loss was checked there, since without any fault {problem}"

    def _describe_problem(self, case: Case, ledger: Ledger) -> str | None:
        if (output := ledger.situation.second_failure) is not None:
            return ": ".join(["the second exited", *last_lines(output)[-1:]])
        if ledger.attempts[0].stop is None:
            return describe_failure(ledger.attempts[0].result)
        result, _ = report_run(case, ledger, self._baseline)
        # A rebalance may repeat records. Where that is allowed, it hides no loss.
        if result.right and result.outcome is not Outcome.NOT_MET:
            return None
        return "; ".join(dict.fromkeys([describe_outcome(result), *result.difference[:2]]))

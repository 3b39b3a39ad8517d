"""Names the step of a churn after which a service lost records or stopped."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from everyfault.application.verdict.accounting.missing_records import Fate
from everyfault.cases.outcomes import Outcome

if TYPE_CHECKING:
    from everyfault.application.verdict.outcome.judge import Verdict


def describe_failed_step(verdict: Verdict) -> Iterator[str]:
    """Yield a line on the step in which a wrong run went wrong, if the run has steps and the step is known.

    The service catches up after each step. So a copy is lost in the step that wrote it, and a stop ends the last step.
    """
    log = verdict.account.ledger.input_log
    if not verdict.is_wrong or not log.steps:
        return
    if verdict.outcome in (Outcome.HUNG, Outcome.FAILED):
        yield f"the service stopped after {log.steps[-1].name}"
    elif verdict.outcome is Outcome.LOST:
        lost = {record.place for record in verdict.findings.fates.select_inputs(Fate.LOST)}
        numbers = (number for number, place in enumerate(log.originals) if place in lost)
        if (first := next(numbers, None)) is not None:
            *_, step = (step for step in log.steps if step.copy_count <= first)
            yield f"the service first lost records after {step.name}"

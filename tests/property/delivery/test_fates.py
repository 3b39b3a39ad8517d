"""The verdicts on simulated services whose losses are known. ``make long NAME=fates-test`` is the long form."""

import os
from collections import Counter
from random import Random

from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.model.settings import DeliverySettings
from mockcontroller.failure_points.delivery.trial import Trial
from mockcontroller.failure_points.report.monitor import Monitor
from mockcontroller.node.plan import Plan
from tests.property.delivery.applications import Application
from tests.property.delivery.simulation import SimulatedRunner

TRIAL_COUNT = 250 * int(os.environ.get("KAFKAPROTO_ROUNDS") or 1)
PLAN = Plan.of({"real_brokers": 1, "proxy_brokers": True})


async def run_trial(application, random):
    """Return the report on one case, the inputs that are lost without faults, and those that only the case loses."""
    fault = random.choice(["crash=before", "crash=after", "rejected-write", "rejected-batch"])
    settings = DeliverySettings(
        faults=f"{fault}@Produce#{random.randint(1, 19 - len(application.filtered))}",
        service=True,
        input=None if application.has_default_input else "orders.txt",
    )
    runner = SimulatedRunner(application, random)
    trial = await Trial.begin(runner, settings)
    report = await trial.run(PLAN, 1, Monitor())
    usual_losses, _, case_losses, *_ = runner.losses
    return report, usual_losses, case_losses - usual_losses


def verify_trial(application, report, usual_losses, new_losses):
    """Return the kind of the verdict."""
    risks = {risk.code: risk for risk in report.risks}
    named_numbers = {int(record.key) for risk in report.risks for record in risk.inputs}

    (result,) = report.results
    if application.defect is None:
        assert not usual_losses | new_losses
        assert result.right
        if application.records == "json" and application.kind not in ("filter", "batch writer"):
            assert risks == {}
        return "correct"
    if application.is_traceable:
        assert usual_losses <= named_numbers
    if not new_losses:
        return "loses without faults" if usual_losses else "defect not reached"
    if result.outcome is Outcome.LOST and not result.right:
        return "lost"
    if RiskCode.UNCHECKED_DEAD_LETTER in risks:
        assert application.records != "json"
        return "unchecked dead letter"
    # The run without faults has left other inputs to a later batch, and so cannot show that these need an output.
    assert application.kind == "batch writer"
    assert new_losses <= named_numbers if application.is_traceable else RiskCode.NO_OUTPUT in risks
    return "risk of no output"


async def test_no_correct_service_is_accused_and_no_loss_is_silent(seed):
    counts = Counter()
    for number in range(TRIAL_COUNT):
        random = Random(f"{seed} {number}")
        application = Application.generate(random)
        report = None
        try:
            report, *losses = await run_trial(application, random)
            counts[verify_trial(application, report, *losses)] += 1
        except Exception as error:
            error.add_note(f"trial {number}: {application}\n{report}")
            raise
    print(dict(counts))
    assert counts.keys() >= {"correct", "lost", "loses without faults"}

"""The verdicts on simulated services whose losses are known."""

import json
from collections import Counter
from random import Random
from typing import NamedTuple

import pytest

from everyfault.application.model.settings import DeliverySettings
from everyfault.application.model.sources import ACCEPTED_CALLS
from everyfault.application.trial import Trial
from everyfault.cases.outcomes import Outcome
from everyfault.cases.risks import RiskCode
from everyfault.report.monitor import Monitor
from everyfault.report.results import Report
from mockcontroller.node.plan import Plan
from tests.everyfault.property.applications import INPUT_COUNT, Application, find_original
from tests.everyfault.property.runner import API_ADDRESS, SimulatedRunner
from tests.support.seeding import IS_SOAK

TRIAL_COUNT = 10_000 if IS_SOAK else 250
PLAN = Plan.of({"real_brokers": 1, "proxy_brokers": True})
SITUATIONS = ("resume", "expired-offset", "gaps", "bad-record", "no-offset", "handover", "takeover")
LOSS_RISKS = {RiskCode.NO_OUTPUT, RiskCode.UNCHECKED_DEAD_LETTER, RiskCode.UNCONFIRMED_LOSS, RiskCode.LATEST}
STOP_RISKS = {RiskCode.BAD_RECORD, RiskCode.EXPIRED_OFFSET}


class SimulatedTrial(NamedTuple):
    application: Application
    report: Report
    usual_losses: set[int]
    """The inputs that are lost without faults."""
    new_losses: set[int]
    """The further inputs that any run of the case or of its controls has lost."""

    @property
    def result(self):
        (result,) = self.report.results
        return result


def choose_case(application, random, *, meets_situation):
    if meets_situation:
        return random.choice(SITUATIONS)
    write_count = (INPUT_COUNT - len(application.filtered)) // (application.batch_size if application.packing else 1)
    nth = random.randint(1, max(write_count - 1, 1))
    if application.has_api:
        return f"{random.choice(['crash-in-call', 'http-503', 'lost-response'])}@Http#{nth}"
    return f"{random.choice(['crash=before', 'crash=after', 'rejected-write', 'rejected-batch'])}@Produce#{nth}"


async def run_trial(name, **variation):
    """Run one case of a random service. Both follow from the name, and not from the runner's ``variation``."""
    random = Random(name)
    meets_situation = random.random() < 0.4
    application = Application.generate(random, meets_situation=meets_situation)
    settings = DeliverySettings(
        faults=choose_case(application, random, meets_situation=meets_situation),
        service=True,
        instances=2,
        input=None if application.has_default_input else "orders.txt",
        input_command="call" if application.is_called else None,
        output_http=API_ADDRESS if application.has_api else None,
    )
    runner = SimulatedRunner(application, random, **variation)
    trial = await Trial.begin(runner, settings)
    report = await trial.run(PLAN, 1, Monitor())
    usual_losses, _, *case_losses = runner.losses
    return SimulatedTrial(application, report, usual_losses, set().union(*case_losses) - usual_losses)


def read_number(record):
    return int(str(json.loads(record.key)["order"])[-3:]) if record.topic == ACCEPTED_CALLS else int(record.key)


def verify_losses(trial):
    """Return the kind of the verdict."""
    application, report, usual_losses, new_losses = trial
    codes = {risk.code for risk in report.risks}
    named_numbers = {read_number(record) for risk in report.risks for record in risk.inputs}

    if application.defect is None:
        assert trial.result.right
        assert not usual_losses
        # Without ids, nothing can show that a dead letter belongs to the missing record.
        needs_ids = application.kind == "dead letters" and not application.has_certain_ids
        is_justified = {RiskCode.UNCHECKED_DEAD_LETTER: needs_ids, RiskCode.LATEST: new_losses}
        assert all(is_justified.get(risk.code) for risk in report.failing_risks)
        assert application.reset == "latest" or not new_losses
        if application.has_certain_ids and application.kind not in ("filter", "batch writer"):
            assert codes <= {RiskCode.LATEST, *STOP_RISKS}
    if application.is_traceable:
        assert usual_losses <= named_numbers
    if usual_losses.issuperset(map(find_original, new_losses)):
        return "loses without faults" if usual_losses else "loses nothing"
    if trial.result.outcome is Outcome.LOST and not trial.result.right:
        return "lost"
    assert codes & (LOSS_RISKS | STOP_RISKS)
    if application.has_certain_ids or application.keeps_key:
        # The risk for an input that has no output without faults also stands for the copy of that input.
        assert all(named_numbers & {number, find_original(number)} for number in new_losses)
    return "risk"


def verify_traced_outcome(trial):
    """The outcome is lost exactly if an input is, and only a real loss is called so."""
    delivery = trial.result.delivery
    is_lost = trial.result.outcome is Outcome.LOST
    assert is_lost == ("lost" in (delivery.fates or {}))
    assert is_lost == bool(delivery.lost_inputs)
    assert set(map(read_number, delivery.lost_inputs)) <= trial.new_losses | trial.usual_losses


def summarize(trial):
    return trial.result.outcome, trial.result.right, {risk.code for risk in trial.report.risks}


async def verify_variations(name, trial):
    """Return the variations that apply to a trial."""
    variations = []
    if trial.application.packing is not None:
        regrouped = await run_trial(name, regroups=True)
        assert summarize(regrouped) == summarize(trial)
        assert regrouped.result.delivery.fates == trial.result.delivery.fates
        variations.append("regrouped")
    if not trial.application.is_called:
        enlarged = await run_trial(name, enlarges=True)
        # Only the id of a copy is checked, so a second debit with a new event id can pass for the copy's credit.
        hides_loss = (trial.application.kind, trial.application.defect) == ("two records", "repeats the previous write")
        hits_copies = not (hides_loss and trial.application.has_event_ids)
        for each in (enlarged, await run_trial(name, enlarges=True, hits_copies=hits_copies)):
            verify_losses(each)
            verify_traced_outcome(each)
        # A batch writer fills its last batch with the copies, and so has another end.
        if trial.application.kind != "batch writer":
            assert summarize(enlarged) == summarize(trial)
        variations.append("enlarged")
    return variations


@pytest.mark.core
@pytest.mark.extended
async def test_no_correct_service_is_accused_and_no_loss_is_silent(seed):
    counts = Counter()
    for number in range(TRIAL_COUNT):
        name = f"{seed} {number}"
        trial = None
        try:
            trial = await run_trial(name)
            counts[verify_losses(trial)] += 1
            if trial.application.has_certain_ids:
                verify_traced_outcome(trial)
                counts.update(await verify_variations(name, trial))
        except Exception as error:
            error.add_note(f"trial {name!r}: {trial}")
            raise
    print(dict(counts))
    assert counts.keys() >= {"loses nothing", "lost", "risk", "loses without faults", "regrouped", "enlarged"}

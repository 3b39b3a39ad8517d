"""A trial whose runner is replaced by a list of ledgers."""

import trio

from everyfault.application.model.settings import DeliverySettings
from everyfault.application.trial import Trial
from everyfault.report.monitor import Monitor
from mockcontroller.node.plan import Plan

from .runs import build_run

COMPLETE = build_run("abc", inputs="abcd")


class ScriptedRunner:
    address = "127.0.0.1:9092"

    def __init__(self, ledgers):
        self.ledgers = list(ledgers)
        self.holds = []

    async def run(self, _case=(), hold=None, _needs_rerun=None, **_options):
        self.holds.append(hold)
        ledger = self.ledgers.pop(0)
        if isinstance(ledger, Exception):
            raise ledger
        return ledger


def run_trial(faults, *ledgers, baseline=(COMPLETE, COMPLETE), monitor=None, **settings):
    """Return the report, and the hold of each run with faults."""
    runner = ScriptedRunner([*baseline, *ledgers])

    async def run():
        trial = await Trial.begin(runner, DeliverySettings(faults=faults, **settings))
        return await trial.run(Plan.of({"real_brokers": 1, "proxy_brokers": True}), 1, monitor or Monitor())

    report = trio.run(run)
    assert runner.ledgers == []
    return report, runner.holds[2:]

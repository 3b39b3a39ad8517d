"""A verified node that someone restarts during the hold is compared by the table of harms."""

import json

import pytest

from kafkaupgrade.planning.steps import Restart
from tests.upgrade.rollout.described_configs import HOURS, describe

FILE = {HOURS: "720", "num.io.threads": "16", "log.dirs": "/a"}


@pytest.fixture
def held(cluster):
    cluster.show_processes()
    cluster.settings = dict.fromkeys((1, 2, 3), describe(FILE))
    assert cluster.apply().kind == "held"
    return cluster


def restart_with(cluster, changes):
    cluster.start(Restart(2, None))
    cluster.settings[2] = describe({name: value for name, value in (FILE | changes).items() if value is not None})


@pytest.mark.extended
@pytest.mark.parametrize(
    "changes",
    [
        {HOURS: "1"},
        {"metadata.log.dir": "/b"},
        {"log.dirs": None},
        {HOURS: None},
        {"unclean.leader.election.enable": "true"},
    ],
)
def test_harm_stops_each_run_before_the_irreversible_step_until_it_is_accepted(held, changes):
    restart_with(held, changes)

    for _ in range(2):
        ending = held.apply(finalize=True)
        assert (ending.kind, ending.fields["accept"], held.steps) == ("failed", [f"change={next(iter(changes))}"], [])
    assert "Act now" in ending.fields["goOn"]
    assert held.apply(finalize=True, accept=ending.fields["accept"]).kind == "completed"


def test_repaired_node_needs_no_acceptance(held):
    restart_with(held, {HOURS: "1"})
    assert held.apply(finalize=True).kind == "failed"
    restart_with(held, {})

    assert held.apply(finalize=True).kind == "completed"


@pytest.mark.extended
def test_each_process_is_compared_with_the_last_verified_one(held):
    restart_with(held, {HOURS: "9000"})
    assert held.apply().kind == "held"
    restart_with(held, {})

    assert held.apply(finalize=True).fields["accept"] == [f"change={HOURS}"]


@pytest.mark.extended
def test_harmless_change_is_only_shown(held):
    restart_with(held, {"num.io.threads": None})

    assert held.apply(finalize=True).kind == "completed"
    assert "num.io.threads has fallen back" in held.list_events("compared")[-1].fields["changes"][0]


def drop_records(cluster):
    """Leave the accounts as 0.7.0 wrote them."""
    state = json.loads(cluster.state_file.read_text())
    for account in state["progress"]["accounts"].values():
        del account["evidence"]["configs"]
    cluster.state_file.write_text(json.dumps(state))


@pytest.mark.parametrize("hide", [drop_records, lambda cluster: cluster.settings.update({2: None})])
def test_configs_that_cannot_be_compared_are_listed_as_not_verified(held, hide):
    restart_with(held, {HOURS: "1"})
    hide(held)

    ending = held.apply(finalize=True)

    assert ending.kind == "completed"
    assert any(gap.startswith("On node 2, the configs of its new process") for gap in ending.fields["notVerified"])

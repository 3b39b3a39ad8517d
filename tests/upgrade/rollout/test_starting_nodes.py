"""How a run treats a broker that is still starting, and a node that may drop its dynamic configs when it starts."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade import Goal
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import build_cluster, configure, stop
from tests.upgrade.situations import change_broker

RESTART_ALL = Goal(restart_all=True)
FETCHERS = "num.replica.fetchers"


@pytest.fixture(autouse=True)
def _add_brokers(cluster):
    cluster.facts = build_cluster("4.1", brokers=(4, 5))


def begin_recovery(cluster, node_id, **changes):
    cluster.facts = change_broker(stop(cluster.facts, node_id), node_id, is_fetching=True, **changes)


def fail_start_of_broker_4(cluster):
    """Run until broker 4 stays in its recovery. Returns the last event."""
    cluster.restart = lambda request: (
        begin_recovery(cluster, 4, epoch=7) if request.node_id == 4 else cluster.start(request.planned)
    )
    ending = cluster.apply()
    del cluster.restart
    assert (ending.kind, ending.node_id) == ("failed", 4)
    return ending


def list_rollback_options(ending):
    restarts = ending.fields["goBackRestarts"]
    return [restart["nodeId"] for restart in restarts if "--accept-recovering" in restart["okToStopArgs"]]


def test_run_restarts_a_starting_broker_only_if_that_broker_is_accepted(cluster):
    begin_recovery(cluster, 4)

    for accept in ([], ["recovering=5"]):
        ending = cluster.apply(accept=accept)
        assert (ending.kind, ending.fields["accept"], cluster.restarted_ids) == ("refused", ["recovering=4"], [])
    assert cluster.apply(accept=["recovering=4"]).kind == "held"
    assert cluster.restarted_ids[0] == 4


def test_broker_that_does_not_fetch_needs_no_option(cluster):
    cluster.facts = stop(cluster.facts, 4)

    assert cluster.apply().kind == "held"


@pytest.mark.extended
def test_start_that_the_run_saw_fail_is_repeated_and_rolled_back_without_an_option(cluster):
    assert list_rollback_options(fail_start_of_broker_4(cluster)) == [4]
    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids.count(4) == 2


def test_later_start_by_the_operator_is_left_alone(cluster):
    fail_start_of_broker_4(cluster)
    begin_recovery(cluster, 4, epoch=8)

    ending = cluster.apply()

    assert (ending.fields["accept"], cluster.restarted_ids.count(4)) == (["recovering=4"], 1)
    assert list_rollback_options(ending) == []


def store_fetchers(cluster, unchanged_ms=0):
    configs = DynamicConfigs({ALL_BROKERS: {FETCHERS: "4"}}, unchanged_ms=dict.fromkeys((4, 5), unchanged_ms))
    cluster.facts = replace(cluster.facts, dynamic_configs=configs)


def test_run_goes_on_if_a_snapshot_makes_an_approved_edit_unnecessary(cluster):
    store_fetchers(cluster)
    cluster.on_event = lambda event: event.kind == "restarted" and store_fetchers(cluster, unchanged_ms=10**7)

    assert cluster.apply(RESTART_ALL, command_waits=True).fields["accept"] == [f"edit={FETCHERS}"]
    assert cluster.apply(RESTART_ALL, command_waits=True, accept=[f"edit={FETCHERS}"]).kind == "completed"


def test_loss_of_dynamic_configs_is_explained_by_the_value_that_does_not_fit_the_file(cluster):
    def restart_with_other_file(request):
        cluster.start(request.planned)
        if request.node_id == 4:
            cluster.facts = configure(cluster.facts, 4, {FETCHERS: "1"})
            cluster.settings[4] = {FETCHERS: Setting(Origin.DYNAMIC, "1")}

    store_fetchers(cluster, unchanged_ms=10**7)
    cluster.settings[4] = {FETCHERS: Setting(Origin.DYNAMIC, "4")}
    cluster.restart = restart_with_other_file

    ending = cluster.apply(RESTART_ALL, command_waits=True)

    assert f"{FETCHERS}=4 is more than twice the 1" in ending.fields["seen"][0]
    assert f"Set {FETCHERS}=4 in its file" in str(ending.as_json())


def test_a_wait_that_ends_during_a_recovery_does_not_invite_a_restart(cluster):
    assert "may be recovering its logs" in fail_start_of_broker_4(cluster).fields["goOn"]

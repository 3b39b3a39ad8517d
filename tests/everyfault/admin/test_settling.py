"""every-fault judges a client only by a cluster that has stopped changing."""

import pytest

from everyfault import modes
from everyfault.admin import cluster_state
from everyfault.command import main as every_fault
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.messages import RegisterBrokerRecord
from kafkaproto.messages.register_broker_record import BrokerEndpoint
from mockcontroller import aevery_fault, arunning_cluster
from mockcontroller.decisions.broker_records import data_batch
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister

NODES = "1=4.4,2=4.4,3=4.4"


async def test_wait_outlasts_a_slow_election(autojump_clock):
    async with arunning_cluster(nodes=NODES, controller_quorum_fetch_timeout_ms=60_000) as cluster:
        await cluster.kill(1)
        await cluster_state.wait_until_idle(cluster.cluster)
        assert cluster.cluster.active_id == 2


async def test_cluster_that_does_not_settle_is_reported(autojump_clock, monkeypatch):
    monkeypatch.setattr(cluster_state, "SETTLED_WITHIN_S", 0)
    async with arunning_cluster(nodes=NODES) as cluster:
        await cluster.kill(1)
        with pytest.raises(TimeoutError, match="did not settle within 2 s"):
            await cluster_state.wait_until_idle(cluster.cluster)


async def test_held_commit_is_still_judged(autojump_clock):
    async def client(cluster):
        await unregister(cluster, 9990)

    faults = "commit=hold@UnregisterController"
    report = await aevery_fault(client, faults=faults, timeout=1, register=STALE_CONTROLLERS)
    assert [result.outcome.value for result in report.results] == ["hung"]


async def test_copied_broker_with_the_id_of_a_killed_node_is_not_awaited(autojump_clock):
    copied = RegisterBrokerRecord(broker_id=2, fenced=False, end_points=[BrokerEndpoint(host=LEFT_OUT_HOST)])
    async with arunning_cluster(nodes=NODES) as cluster:
        leader = cluster.cluster.nodes[1].controller
        await leader.append(data_batch(leader.state, copied))
        await cluster.kill(2)
        await cluster_state.wait_until_fenced(cluster.cluster)
        assert not leader.state.committed.brokers[2].fenced


def test_command_reports_a_timeout_without_usage_advice(monkeypatch, capsys):
    async def time_out(*_):
        raise TimeoutError("did not settle")

    monkeypatch.setattr(modes, "run_admin_trial", time_out)
    assert every_fault.main(["--", "true", "{bootstrap_controller}"]) == 2
    assert capsys.readouterr().err == "every-fault: did not settle\n"


def test_command_reports_a_missing_directory_in_one_line(tmp_path, capsys):
    missing = str(tmp_path / "missing")
    assert every_fault.main(["--from", missing, "--", "true", "{bootstrap_controller}"]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert missing in line

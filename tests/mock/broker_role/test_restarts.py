"""What a mock broker shows after a kill and a start: its fencing, a new epoch, and the state of its log directory."""

import pytest
import trio

from kafkaupgrade import inspect_cluster, wait_until_passed
from kafkaupgrade.gates import check_health
from mockcontroller import arunning_cluster
from tests.support.mocks.control_port import control_port
from tests.support.upgrade.kafka_upgrade_runs import running_combined_cluster, shorten_waits


@pytest.fixture
def cluster(monkeypatch):
    shorten_waits(monkeypatch)
    with running_combined_cluster() as cluster:
        yield cluster


def restart(cluster, **options):
    """Restart node 2, and return its broker once all replicas are in sync."""
    cluster.kill(2)
    cluster.start(2, **options)
    result = wait_until_passed(check_health, wait_s=30, bootstrap_controllers=cluster.bootstrap)
    assert result.outcome == "passed"
    return result.situation.facts.brokers[2]


@pytest.mark.parametrize("uptime_s", [0, 400], ids=["at once", "after the periodic elections"])
async def test_a_killed_broker_is_fenced_after_a_whole_session(uptime_s, autojump_clock):
    async with arunning_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0", topic="orders:3:3") as cluster:
        state = cluster.cluster.nodes[1].controller.state
        await trio.sleep(uptime_s)

        await cluster.kill(2)

        await trio.sleep(8.9)
        assert not state.committed.brokers[2].fenced
        await trio.sleep(0.2)
        assert state.committed.brokers[2].fenced


@pytest.mark.extended
def test_each_start_gives_a_new_epoch_and_only_a_new_directory_a_new_id(cluster):
    first = inspect_cluster(bootstrap_controllers=cluster.bootstrap).brokers[2]

    second = restart(cluster, free_bytes=5)
    third = restart(cluster)
    fourth = restart(cluster, new_log_directory=True)

    assert first.epoch < second.epoch < third.epoch < fourth.epoch
    assert first.directory_ids == third.directory_ids != fourth.directory_ids == restart(cluster).directory_ids
    assert [broker.volumes[0].free_bytes for broker in (third, fourth)] == [5, 2**40]
    assert restart(cluster, original_log_directory=True).directory_ids == first.directory_ids


@pytest.mark.parametrize(
    ("options", "body", "status", "message"),
    [
        ({"broker_listen": "127.0.0.1:0"}, {"free_bytes": 0, "new_log_directory": True}, 200, ""),
        ({"broker_listen": "127.0.0.1:0"}, {"free_bytes": -1}, 400, "free_bytes: expected"),
        ({"broker_listen": "127.0.0.1:0"}, {"new_log_directory": "false"}, 400, "expected a boolean"),
        ({"broker_listen": "127.0.0.1:0"}, {"free": 0}, 400, "free: unknown option"),
        ({}, {"new_log_directory": True, "original_log_directory": True}, 400, "cannot be used with"),
        ({}, {"free_bytes": 0}, 409, "not a mock broker"),
    ],
)
def test_the_control_port_takes_the_state_of_the_directory(options, body, status, message):
    with control_port() as port:
        node = f"/clusters/{port.start_cluster(nodes='1=4.2,2=4.2,3=4.2', **options)['id']}/nodes/2"
        port.request("POST", f"{node}/kill")

        response = port.request("POST", f"{node}/start", body)

    assert (response.status, message in str(response.body)) == (status, True)

"""Tests ``kill``, ``stop`` and ``start`` on real brokers. test_clients_after_broker_loss.py uses three."""

import json
import os
import signal
import socket
import subprocess
import sys
from http import HTTPStatus
from pathlib import Path

import pytest
import trio
from confluent_kafka import Consumer, Producer, TopicPartition

from kafkaproto.protocol.addresses import Address
from mockcontroller import arunning, running, running_cluster
from mockcontroller.node.cluster import RealBrokerError
from mockcontroller.node.real_brokers import runner as broker_runner
from tests.support.browser import wait_for_text
from tests.support.mocks.control_port import ControlPortClient, control_port
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

TIMEOUT_S = 60
SHORT_SESSION = {"broker_session_timeout_ms": 4000}


@pytest.fixture(autouse=True)
def _require_kafka(kafka_tools):
    kafka_tools(NEWEST)


def produce(settings, value):
    producer = Producer(settings)
    producer.produce("orders", value)
    assert producer.flush(TIMEOUT_S) == 0


def consume(settings, count):
    consumer = Consumer({**settings, "group.id": "g", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", 0, 0)])
    values = [record.value() for record in consumer.consume(count, TIMEOUT_S)]
    consumer.close()
    return values


def assert_refused(address):
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(Address.parse(address))


def has_status(mock, node_id, status):
    return lambda: mock.cluster.real_brokers[node_id].status == status


@pytest.mark.parametrize(
    "options", [{"proxy_brokers": True}, {"release": "3.9", "tls": "auto"}], ids=["proxied", "3.9 with TLS"]
)
def test_a_broker_returns_with_its_address_and_data(options, caplog):
    with running(real_brokers=1, topic="orders", **SHORT_SESSION, **options) as mock:
        address = mock.bootstrap_server
        settings = {"bootstrap.servers": address}
        if "tls" in options:
            settings |= {"security.protocol": "SSL", "ssl.ca.location": mock.ca_file}
        first_offset = len(mock.records)

        for end in (mock.kill, mock.stop):
            produce(settings, end.__name__)
            end(1)
            assert_refused(address)
            with pytest.raises(ValueError, match="unknown release"):
                mock.start(1, release="2.8")
            mock.start(1, release="keep")
            socket.create_connection(Address.parse(address)).close()

        assert consume(settings, 2) == [b"kill", b"stop"]
        assert mock.bootstrap_server == address
        registrations = [record for record in mock.records[first_offset:] if record.NAME == "RegisterBrokerRecord"]
        assert [record.broker_id for record in registrations] == [1, 1], "the mock node must not stand in"
    assert "exited" not in caplog.text


def test_a_failed_start_names_its_cause_and_can_be_repeated(caplog):
    with running_cluster(nodes="7=4.4,8=4.4,9=4.4", real_brokers=1, topic="orders", **SHORT_SESSION) as cluster:
        settings = {"bootstrap.servers": cluster.bootstrap_server}
        produce(settings, b"kept")
        cluster.kill(9)
        os.kill(cluster.cluster.real_brokers[1].process.pid, signal.SIGKILL)
        cluster.wait_for(has_status(cluster, 1, "down"))
        assert "real broker 1 exited" in caplog.text

        cluster.wait_for(lambda: cluster.cluster.state.committed.brokers[1].fenced)
        address = Address.parse(cluster.bootstrap_server)
        with socket.create_server(address), pytest.raises(OSError, match=f"can't listen on {address}"):
            cluster.start(1)

        meta = Path(cluster.cluster.ready_facts["broker_logs"]["1"]).parent / "data" / "meta.properties"
        original = meta.read_text()
        meta.write_text(original.replace("node.id=1", "node.id=5"))
        with pytest.raises(RealBrokerError, match=r"broker 1 exited: .*meta.properties"):
            cluster.start(1)

        meta.write_text(original)
        cluster.start(1)
        assert consume(settings, 1) == [b"kept"]


async def test_a_stuck_start_stalls_no_other_call(monkeypatch):
    async def start_in_vain():
        with pytest.raises(RealBrokerError, match="killed while it started"):
            await mock.start(1)

    async with arunning(real_brokers=2, proxy_brokers=True, **SHORT_SESSION) as mock:
        await mock.stop(1)
        registration = mock.fault("BrokerRegistration node=3000 client_id=1 drop=before times=always")
        async with trio.open_nursery() as nursery:
            nursery.start_soon(start_in_vain)
            await registration.wait(TIMEOUT_S)
            assert_refused(mock.bootstrap_server.split(",")[0])
            with pytest.raises(ValueError, match="broker 1 is starting"):
                await mock.start(1)

            await mock.stop(2)
            with trio.move_on_after(0):
                await mock.start(2)
            await mock.wait_for(has_status(mock, 2, "running"), TIMEOUT_S)
            await mock.kill(1)

        await mock.kill(mock.node_id)
        monkeypatch.setattr(broker_runner, "_SHUTDOWN_TIMEOUT_S", 0)
        with pytest.raises(TimeoutError, match="needs an active controller"):
            await mock.stop(2)
        assert_refused(mock.bootstrap_server.split(",")[1])


async def test_a_crash_is_not_taken_for_a_controlled_shutdown():
    async def crash():
        await shutdown_request.wait()
        os.killpg(mock.cluster.real_brokers[1].process.pid, signal.SIGKILL)

    async with arunning(real_brokers=1) as mock, trio.open_nursery() as nursery:
        shutdown_request = mock.fault("BrokerHeartbeat hold times=always", where={"wantShutDown": True})
        nursery.start_soon(crash)
        with pytest.raises(ValueError, match="exited before its controlled shutdown was complete"):
            await mock.stop(1)


def test_a_killed_mock_leaves_no_data_of_a_broker_that_is_down():
    command = [sys.executable, "-m", "mockcontroller", "serve"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as mock:
        try:
            port = ControlPortClient(json.loads(mock.stdout.readline())["control"])
            directory = Path(port.start_cluster(real_brokers=1)["broker_logs"]["1"]).parent
            assert port.request("POST", "/clusters/1/nodes/1/kill").status == HTTPStatus.OK
            assert directory.exists()
        finally:
            mock.kill()
    wait_until(lambda: not directory.exists(), "the directory is removed")


def test_the_live_page_stops_starts_and_kills_a_broker(browser):
    with control_port() as port:
        port.start_cluster(real_brokers=1)
        browser.get(port.url)
        for action in ("Stop", "Start"):
            wait_for_text(browser, "#nodes button", action).click()
        wait_for_text(browser, "#nodes button", "Stop")
        wait_for_text(browser, "#nodes button", "Kill").click()
        wait_for_text(browser, "#nodes tr", "broker, down")
        browser.get("about:blank")

        response = port.request("POST", "/clusters/1/nodes/1/stop")
        assert response == (HTTPStatus.CONFLICT, {"error": "cannot stop: broker 1 is down"})


def test_a_slow_controller_does_not_fence_a_broker():
    # Each takes the interval of 2 s, plus the delay.
    heartbeats_per_minute = 22
    with running(real_brokers=1, proxy_brokers=True) as mock:
        first_offset = len(mock.records)
        heartbeats = mock.fault("BrokerHeartbeat node=3000 delay=0.9 times=always")
        mock.fault("node=3000 delay=0.9 times=always")

        heartbeats.wait(3 * TIMEOUT_S, hits=heartbeats_per_minute)

        assert [record for record in mock.records[first_offset:] if getattr(record, "fenced", 0) == 1] == []

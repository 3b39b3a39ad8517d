"""Tests random node actions from several threads, beside clients and faults.

No action may hang or fail unexpectedly, and no acknowledged write may be lost. The seed decides each thread's actions,
and the system their interleaving. `make test-extended` runs a few histories, and `make soak AREA=mock` 200.
"""

import contextlib
import itertools
import logging
import random
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from mockcontroller import running_cluster
from mockcontroller.node.cluster import ClusterStateError
from tests.support.mocks.control_port import control_port
from tests.support.mocks.layouts import separate_roles
from tests.support.mocks.requests import build_request
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.soak

HISTORIES = 5
"""The number of histories for each interface in a short run."""
ACTORS = 3
ACTIONS_PER_ACTOR = 40
CLIENT_TIMEOUT_S = 0.05
"""A client soon gives up on a node, since that may be paused."""
HANG_TIMEOUT_S = 20
"""It is below the time after which the mock gives up on a quorum, so that no action may need that limit."""

VOTER_IDS = (1, 2, 3)
OTHER_NODES = {4: "4={}/roles=controller", 11: "11={}/roles=broker"}
"""The nodes that are added and deleted, for a release."""
NODE_IDS = (*VOTER_IDS, *VOTER_IDS, *OTHER_NODES)
TIMERS = {"controller_quorum_fetch_timeout_ms": 20, "broker_session_timeout_ms": 50}
LAYOUTS = (
    {"nodes": "1=4.4,2=4.4,3=4.4"},
    {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0", "topic": "orders:3:3"},
    {"nodes": "1=3.9,2=3.9,3=3.9", "broker_listen": "127.0.0.1:0", "quorum": "static"},
    {"nodes": separate_roles(), "topic": "orders:3:3", "leaderless_ms": 5},
    {"nodes": separate_roles(), "controller_quorum_auto_join_enable": True},
)
NODE_ACTIONS = ("kill", "stop", "pause", "resume", "resume", "start", "start", "start", "elect")
FAULTS = ({"kill": True}, {"kill": 2}, {"elect": True}, {"elect": 3}, {"commit": "hold"}, {"commit": "fail"})


class HandleDriver:
    """Acts through the Python handle of a cluster."""

    cluster_actions = ("resign", "hold_commits", "release_commits", "release_commits")

    def __init__(self, stack, options):
        self._cluster = stack.enter_context(running_cluster(**options))
        self._facts = self._cluster.cluster.ready_facts
        self._faults = []

    def list_addresses(self):
        return _split_addresses(self._facts)

    def act(self, action, *arguments):
        with contextlib.suppress(ClusterStateError):
            getattr(self._cluster, action)(*arguments)

    def add(self, entry):
        self.act("add", entry)

    def delete(self, node_id):
        self.act("delete", node_id)

    def inject(self, parameters):
        self._faults.append(self._cluster.fault("AlterClientQuotas", optional=True, **parameters))

    def remove_faults(self):
        for fault in list(self._faults):
            fault.remove()
        self._cluster.release_commits()

    def list_users(self):
        records = self._cluster.records
        return {record.entity[0].entity_name for record in records if record.NAME == "ClientQuotaRecord"}


class ControlPortDriver:
    """Acts through the control port, where a rejected action has status 409."""

    cluster_actions = ("fork",)

    def __init__(self, stack, options):
        self._port = stack.enter_context(control_port())
        self._facts = self._port.start_cluster(**options)
        stack.callback(self._request, "DELETE", "")

    def list_addresses(self):
        return _split_addresses(self._facts)

    def act(self, action, *arguments):
        body = self._request("POST", "".join(f"/nodes/{node_id}" for node_id in arguments) + f"/{action}")
        if action == "fork" and "id" in body:
            assert self._port.request("DELETE", f"/clusters/{body['id']}").status == 204
        self._request("GET", "/state")

    def add(self, entry):
        self._request("POST", "/nodes", {"node": entry})

    def delete(self, node_id):
        self._request("DELETE", f"/nodes/{node_id}")

    def inject(self, parameters):
        self._request("POST", "/faults", {"api": "AlterClientQuotas", "optional": True, **parameters})

    def remove_faults(self):
        for fault in self._request("GET", "/faults"):
            # Another thread may have removed it.
            assert self._port.request("DELETE", f"/clusters/1/faults/{fault['id']}").status in (204, 404)

    def list_users(self):
        records = self._request("GET", "/records?type=ClientQuotaRecord")
        return {record["data"]["entity"][0]["entityName"] for record in records}

    def _request(self, method, path, body=None):
        status, response = self._port.request(method, f"/clusters/1{path}", body)
        assert status < 300 or status == 409, (method, path, status, response)
        return response


def _split_addresses(facts):
    lists = filter(None, (facts["bootstrap_controller"], facts.get("bootstrap_server")))
    return [("127.0.0.1", int(address.rpartition(":")[2])) for address in ",".join(lists).split(",")]


def write_quota(address, user, timeout_s):
    """Give a user a quota, and return whether the node has acknowledged that."""
    entry = {
        "entity": [{"entity_type": "user", "entity_name": user}],
        "ops": [{"key": "producer_byte_rate", "value": 1.0}],
    }
    request = build_request("AlterClientQuotas", entries=[entry])
    codec = SchemaSet.bundled()
    with contextlib.suppress(OSError), socket.create_connection(address, timeout_s) as connection:
        connection.sendall(codec.encode_request(request, 1))
        # A connection to a closed local port can reach itself, and would keep a node from binding that port.
        frame = connection.recv(4096) if connection.getsockname() != address else b""
        if frame:
            response = codec.decode_response(frame, request.schema().api_key, 1).body
            return response.entries[0].error_code == ErrorCode.NONE
    return False


class History:
    """One cluster, its actors and its clients."""

    def __init__(self, driver, name, release):
        self._release = release
        self._driver = driver
        self._name = name
        self._user_numbers = itertools.count()
        self.acknowledged = []

    def run(self, *, with_resets):
        """Run the actors to their end, and the clients until then."""
        has_ended = threading.Event()
        with ThreadPoolExecutor(ACTORS + 2) as threads:
            clients = [threads.submit(self._write, has_ended, f"client {index}") for index in range(2)]
            actors = [threads.submit(self._act, with_resets, f"actor {index}") for index in range(ACTORS)]
            try:
                for actor in actors:
                    actor.result(HANG_TIMEOUT_S)
            finally:
                has_ended.set()
            for client in clients:
                client.result(HANG_TIMEOUT_S)

    def heal(self):
        """End all faults and outages, and check that the cluster takes a write again."""
        self._driver.remove_faults()
        for action, node_id in itertools.product(("resume", "start", "elect"), (*OTHER_NODES, *VOTER_IDS)):
            self._driver.act(action, node_id)
        assert any(write_quota(address, "last", HANG_TIMEOUT_S) for address in self._driver.list_addresses())

    def _act(self, with_resets, thread_name):
        rng = random.Random(f"{self._name} {with_resets} {thread_name}")
        for _ in range(ACTIONS_PER_ACTOR // (4 if with_resets else 1)):
            draw = rng.random()
            if with_resets and rng.random() < 0.2:
                self._driver.act("reset")
            elif draw < 0.08:
                self._driver.add(rng.choice(list(OTHER_NODES.values())).format(self._release))
            elif draw < 0.12:
                node_id = rng.choice(list(OTHER_NODES))
                self._driver.act("stop", node_id)
                self._driver.delete(node_id)
            elif draw < 0.75:
                self._driver.act(rng.choice(NODE_ACTIONS), rng.choice(NODE_IDS))
            elif draw < 0.82:
                self._driver.act(rng.choice(self._driver.cluster_actions))
            elif draw < 0.92:
                self._driver.inject(rng.choice(FAULTS))
            else:
                self._driver.remove_faults()

    def _write(self, has_ended, thread_name):
        rng = random.Random(f"{self._name} {thread_name}")
        addresses = self._driver.list_addresses()
        while not has_ended.is_set():
            user = f"user-{next(self._user_numbers)}"
            if write_quota(rng.choice(addresses), user, CLIENT_TIMEOUT_S):
                self.acknowledged.append(user)


@pytest.mark.extended
@pytest.mark.parametrize("driver_type", [HandleDriver, ControlPortDriver])
def test_concurrent_actions_end_and_lose_no_acknowledged_write(driver_type, caplog):
    write_count = 0
    for index in range(HISTORIES * ROUNDS):
        name = f"KAFKAPROTO_SEED={SEED}, history {index}"
        print(name)
        with contextlib.ExitStack() as stack:
            layout = LAYOUTS[index % len(LAYOUTS)]
            driver = driver_type(stack, {**layout, **TIMERS})
            history = History(driver, name, release="3.9" if "quorum" in layout else "4.4")
            history.run(with_resets=True)
            # A reset discards the writes before it.
            history.acknowledged.clear()
            history.run(with_resets=False)
            history.heal()
            assert set(history.acknowledged) <= driver.list_users()
            write_count += len(history.acknowledged)
        assert [record.getMessage() for record in caplog.records if record.levelno >= logging.ERROR] == []
        caplog.clear()
    assert write_count > 0

"""``GET /status``, and the other routes that take the state of a node from the same source."""

import urllib.request

import pytest

from tests.mock.controller.fetching import FOLLOWER, build_fetch_request
from tests.support.mocks.blocking_client import Client

NODES = "1=4.4,2=4.4,3=4.4"
NO_TIMEOUTS = {"controller_quorum_fetch_timeout_ms": 600_000, "broker_session_timeout_ms": 600_000}


@pytest.fixture
def start(port):
    """Starts a cluster and takes actions on its nodes. Returns a function that reads a route of the cluster."""

    def start_cluster(*actions, **options):
        path = f"/clusters/{port.start_cluster(**NO_TIMEOUTS | options)['id']}"
        for action in actions:
            assert port.request("POST", f"{path}/nodes/{action}").status == 200
        return lambda route: port.request("GET", path + route).body

    return start_cluster


def describe_controllers(get):
    return {each["id"]: (each["status"], each["is_stale"]) for each in get("/status")["controllers"]}


def find_rows(report):
    (rows,) = (section["rows"] for section in report["sections"] if section["title"] == "Nodes")
    return {row[0]: row[2] for row in rows[1:]}


def test_healthy_cluster_has_no_finding(start):
    get = start(nodes=NODES, broker_listen="127.0.0.1:0", topic="orders:2:3")
    status = get("/status")
    assert (status["leader_id"], status["lacks_majority"]) == (1, False)
    assert describe_controllers(get) == dict.fromkeys((1, 2, 3), ("running", False))
    assert get("/topics")["topics"][0]["silent_isr"] == 0
    assert "Warnings" not in get("/upgrade")["lines"]


def test_upgrade_report_advises_only_resuming_a_paused_node(start):
    get = start("3/pause", nodes=NODES, metadata_version="4.0", broker_listen="127.0.0.1:0", topic="orders:2:3")
    report = get("/upgrade")
    assert find_rows(report)["3"] == "paused"
    text = "\n".join(report["lines"])
    assert "Paused, and so counted as down: node 3. Resume each" in text
    assert "unregister" not in text.lower()
    assert "--gone" not in text
    assert get("/topics")["topics"][0]["silent_isr"] == 2


def test_killed_broker_does_not_serve_although_it_is_still_unfenced(start):
    get = start("3/kill", nodes=NODES, broker_listen="127.0.0.1:0")
    assert find_rows(get("/upgrade"))["3"] == "not fetching, unfenced but not serving"


@pytest.mark.parametrize(
    ("actions", "leader_id", "lacks_majority"), [(["1/pause"], -1, False), (["2/kill", "3/pause"], 1, True)]
)
def test_upgrade_is_blocked_while_the_leader_cannot_commit(start, actions, leader_id, lacks_majority):
    get = start(*actions, nodes=NODES, metadata_version="4.0")
    status = get("/status")
    assert (status["leader_id"], status["lacks_majority"]) == (leader_id, lacks_majority)
    assert get("/upgrade")["blocked"]


@pytest.mark.parametrize(("action", "status", "is_stale"), [("pause", "paused", False), ("kill", "down", True)])
def test_observer_is_stale_only_once_it_has_ended(start, action, status, is_stale):
    get = start(f"2/{action}", nodes="1=4.4,2=4.4", voters=[1])
    assert describe_controllers(get)[2] == (status, is_stale)
    assert ("Stale" in "".join(get("/upgrade")["lines"])) is is_stale


@pytest.mark.parametrize(
    ("mode", "status", "row"), [("up", "simulated", "running"), ("down", "absent", "not fetching")]
)
def test_voter_without_a_node_follows_absent_voters(start, mode, status, row):
    get = start(nodes="1=4.4,2=4.4", voters=[1, 2, 3], register="3=4.4", absent_voters=mode)
    assert describe_controllers(get)[3] == (status, False)
    assert find_rows(get("/upgrade"))["3"] == row


def test_controller_that_fetches_from_elsewhere_is_not_stale(start):
    get = start(register=f"{FOLLOWER}=4.4")
    assert describe_controllers(get)[FOLLOWER] == ("absent", True)
    revision = get("/activity")["revision"]

    with Client(int(get("")["bootstrap_controller"].rpartition(":")[2])) as client:
        client.send(build_fetch_request(epoch=get("/status")["epoch"]), 17)

    assert describe_controllers(get)[FOLLOWER] == ("running elsewhere", False)
    assert get("/activity")["revision"] != revision


def test_deleted_node_is_absent_at_once(port):
    path = f"/clusters/{port.start_cluster(nodes=NODES)['id']}"
    port.request("POST", f"{path}/nodes/3/kill")
    port.request("DELETE", f"{path}/nodes/3")
    status = port.request("GET", f"{path}/status").body
    assert [node["id"] for node in status["nodes"]] == [1, 2]
    assert status["controllers"][2]["status"] == "absent"


def test_only_the_mock_that_a_request_names_takes_its_action(port):
    path = f"/clusters/{port.start_cluster(nodes=NODES)['id']}"
    with urllib.request.urlopen(port.url + path) as response:
        instance = response.headers["Mock-Instance"]

    assert port.request("POST", f"{path}/nodes/2/kill", Mock_Instance="another").status == 412
    assert port.request("POST", f"{path}/nodes/3/kill", Mock_Instance=instance).status == 200

    nodes = port.request("GET", f"{path}/status").body["nodes"]
    assert [node["status"] for node in nodes] == ["running", "running", "down"]

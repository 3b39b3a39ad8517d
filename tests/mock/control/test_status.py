"""``GET /status``, and the other routes that take the state of a node from the same source."""

import urllib.request

import pytest

from kafkaproto.protocol.addresses import Address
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


def find_port(get):
    return Address.parse(get("")["bootstrap_controller"]).port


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


@pytest.mark.extended
@pytest.mark.parametrize("nodes", [NODES, "1=4.4,2=4.4,3=4.0", "3=4.4"], ids=["follower", "older release", "only node"])
def test_only_step_for_a_paused_node_is_to_resume_it(start, nodes):
    get = start("3/pause", nodes=nodes, metadata_version="4.0", broker_listen="127.0.0.1:0")
    report = get("/upgrade")
    assert find_rows(report)["3"] == "paused"
    text = "\n".join(report["lines"])
    assert "Paused, and so counted as down: node 3." in text
    assert text.endswith("Steps\n  1. FIRST: Resume node 3. The further steps are known only then.")
    assert "unregister" not in text.lower()
    assert "--gone" not in text
    assert "Start the voters" not in text


def test_topic_counts_the_in_sync_replicas_of_a_paused_or_deleted_broker(port):
    options = {"nodes": NODES, "broker_listen": "127.0.0.1:0", "topic": "orders:2:3", **NO_TIMEOUTS}
    path = f"/clusters/{port.start_cluster(**options)['id']}"
    for method, action in (("POST", "/pause"), ("POST", "/kill"), ("DELETE", "")):
        port.request(method, f"{path}/nodes/3{action}")
        assert port.request("GET", f"{path}/topics").body["topics"][0]["silent_isr"] == 2


def test_voter_with_a_new_disk_does_not_count_towards_the_majority(port):
    path = f"/clusters/{port.start_cluster(nodes=NODES, **NO_TIMEOUTS)['id']}"
    port.request("POST", f"{path}/nodes/3/kill")
    port.request("DELETE", f"{path}/nodes/3")
    port.request("POST", f"{path}/nodes", {"node": "3=4.4"})
    assert find_rows(port.request("GET", f"{path}/upgrade").body)["3"] == "running with a new directory"

    port.request("POST", f"{path}/nodes/2/kill")

    assert port.request("GET", f"{path}/status").body["lacks_majority"]


def test_decommissioned_registration_is_not_stale(start):
    get = start(metadata_version="4.0", register="9990=4.0")
    with Client(find_port(get)) as client:
        assert client.unregister_controller(9990) == 0
    assert describe_controllers(get)[9990] == ("absent", False)


def test_remote_voter_is_unknown_without_a_local_leader(port):
    cluster = port.start_cluster(
        nodes="1=4.4,2=4.4", voters=[1, 2, FOLLOWER], quorum="static", controller_quorum_fetch_timeout_ms=1
    )
    path = f"/clusters/{cluster['id']}"
    with Client(Address.parse(cluster["nodes"]["1"]).port) as client:
        client.send(build_fetch_request(epoch=1), 17)

    for node_id in (2, 1):
        port.request("POST", f"{path}/nodes/{node_id}/kill")

    assert port.request("GET", f"{path}/status").body["controllers"][2]["status"] == "unknown"


def test_simulated_voters_get_no_advice_on_their_addresses(start):
    assert "127.0.0.1:1 " not in str(start(voters=[3000, 3001, 3002], metadata_version="4.0")("/upgrade"))


def test_upgrade_report_says_that_a_quorum_without_a_first_leader_has_no_metadata(start):
    report = start(voters=[3000, 3001, 3002], absent_voters="down")("/upgrade")
    assert (report["headline"], report["blocked"]) == ("No metadata is committed yet", True)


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

    with Client(find_port(get)) as client:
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

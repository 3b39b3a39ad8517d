"""Status codes and JSON of the control port's routes, except those that need real brokers."""

import re
from http import HTTPStatus

from tests.compatibility.commands import CLUSTER_ID
from tests.compatibility.inspection_tools import EXPLANATION_PROSE
from tests.compatibility.recordings import RANDOM_RECORD_FIELDS, mask
from tests.compatibility.servers import send_request
from tests.compatibility.upgrade_reports import UPGRADE_PROSE
from tests.support.mocks.control_port import control_port

UNSTABLE_KEYS = (*UPGRADE_PROSE, *EXPLANATION_PROSE, *RANDOM_RECORD_FIELDS, "revision", "time", "duration_ms")
OPTIONS = {
    "nodes": ["1=4.4", "2=4.4", "3=4.4"],
    "cluster_id": CLUSTER_ID,
    "metadata_version": "4.0",
    "register": ["9990=4.0"],
    "topic": ["orders:2"],
    "seed": 1,
}


def select_unstable_keys(request, status):
    if status >= HTTPStatus.BAD_REQUEST:
        return ("error",)
    if "/faults" in request:
        # Faults are numbered per process, so their ids depend on earlier tests.
        return ("id",)
    return UNSTABLE_KEYS


def record_fault_routes(record_request, cluster_path, *, leader):
    """Inject a fault, trigger it at the address ``leader``, and then read, release and delete it."""
    fault = record_request(f"POST {cluster_path}/faults", {"api": "UnregisterController", "error": "NOT_CONTROLLER"})
    record_request(f"POST {cluster_path}/faults", {"api": "Unknown"}, note="invalid")
    # The first request triggers the fault, and the second succeeds.
    send_request(leader)
    send_request(leader)
    record_request(f"GET {cluster_path}/faults")
    record_request(f"GET {cluster_path}/faults/{fault['id']}")
    record_request(f"POST {cluster_path}/faults/{fault['id']}/release")
    record_request(f"DELETE {cluster_path}/faults/{fault['id']}")


def record_lifecycle_routes(record_request, cluster_path):
    """Take each action on a node, and then fork, reset and delete the cluster. Node 77 does not exist."""
    for action in ("2/elect", "3/kill", "77/kill"):
        record_request(f"POST {cluster_path}/nodes/{action}")
    record_request(f"GET {cluster_path}/state")
    for action in ("3/start", "3/pause", "3/resume", "3/stop"):
        record_request(f"POST {cluster_path}/nodes/{action}")
    record_request(f"POST {cluster_path}/nodes/3/start", note="after a stop")
    record_request(f"POST {cluster_path}/fork", {})
    record_request(f"POST {cluster_path}/reset")
    record_request(f"POST {cluster_path}/nodes/2/kill")
    record_request(f"POST {cluster_path}/nodes/2/start", {"unknown": 1}, note="invalid")
    record_request(f"POST {cluster_path}/nodes/2/start", {"release": "4.2"}, note="with another release")
    record_request(f"DELETE {cluster_path}")
    record_request(f"GET {cluster_path}", note="deleted")


def record_control_port():
    """Call the routes, and return the status and masked body by request."""
    results = {}
    with control_port() as port:

        def record_request(request, body=None, note=""):
            """Send a request and record its result. ``note`` distinguishes repeated requests."""
            route = re.sub(r"/faults/\d+", "/faults/ID", request)
            name = f"{route} {note}".strip()
            assert name not in results, name
            status, response = port.request(*request.split(), body)
            unstable_keys = select_unstable_keys(request, status)
            results[name] = {"status": status, "body": mask(response, unstable_keys)}
            return response

        cluster = record_request("POST /clusters", OPTIONS)
        leader = cluster["bootstrap_controller"].split(",")[0]
        cluster_path = f"/clusters/{cluster['id']}"
        record_request("POST /clusters", {"unknown": 1}, note="invalid")
        record_request("GET /clusters")
        record_request("GET /metadata-versions")
        record_request(f"GET {cluster_path}")
        record_request(f"GET {cluster_path}/topics")
        record_request(f"GET {cluster_path}/upgrade?release_version=4.2", note="blocked")
        record_request(f"GET {cluster_path}/upgrade?release_version=invalid")

        record_fault_routes(record_request, cluster_path, leader=leader)
        for resource in (
            "requests",
            "requests/0",
            "activity",
            "records?type=TopicRecord",
            "upgrade?release_version=4.2",
        ):
            record_request(f"GET {cluster_path}/{resource}")
        record_request(f"DELETE {cluster_path}/requests")

        record_lifecycle_routes(record_request, cluster_path)
    with control_port("a-token-for-this-test") as port:
        record_request("GET /clusters", note="without the token")
    return results

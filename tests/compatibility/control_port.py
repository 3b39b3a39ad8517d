"""Status codes and JSON of every route of the control port."""

import re
from http import HTTPStatus

from tests.compatibility.commands import CLUSTER_ID
from tests.compatibility.inspection_tools import EXPLANATION_PROSE
from tests.compatibility.recordings import RANDOM_RECORD_FIELDS, mask
from tests.compatibility.reports import UPGRADE_PROSE
from tests.compatibility.servers import send_request
from tests.unit.control.harness import control_port

UNSTABLE = (*UPGRADE_PROSE, *EXPLANATION_PROSE, *RANDOM_RECORD_FIELDS, "revision", "time", "duration_ms")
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
    return UNSTABLE


def record_control_port():
    results = {}
    with control_port() as port:

        def call(request, body=None, note=""):
            """Send a request and record its result. ``note`` distinguishes repeated requests."""
            route = re.sub(r"/faults/\d+", "/faults/ID", request)
            name = f"{route} {note}".strip()
            assert name not in results, name
            status, response = port.request(*request.split(), body)
            unstable_keys = select_unstable_keys(request, status)
            results[name] = {"status": status, "body": mask(response, unstable_keys)}
            return response

        cluster = call("POST /clusters", OPTIONS)
        leader = cluster["bootstrap_controller"].split(",")[0]
        base = f"/clusters/{cluster['id']}"
        call("POST /clusters", {"unknown": 1}, "invalid")
        call("GET /clusters")
        call("GET /metadata-versions")
        call(f"GET {base}")
        call(f"GET {base}/topics")
        call(f"GET {base}/upgrade?release_version=4.2", note="blocked")
        call(f"GET {base}/upgrade?release_version=invalid")

        fault = call(f"POST {base}/faults", {"api": "UnregisterController", "error": "NOT_CONTROLLER"})
        call(f"POST {base}/faults", {"api": "Unknown"}, "invalid")
        # The first request triggers the fault, and the second succeeds.
        send_request(leader)
        send_request(leader)
        call(f"GET {base}/faults")
        call(f"GET {base}/faults/{fault['id']}")
        call(f"POST {base}/faults/{fault['id']}/release")
        call(f"DELETE {base}/faults/{fault['id']}")
        for resource in (
            "requests",
            "requests/0",
            "activity",
            "records?type=TopicRecord",
            "upgrade?release_version=4.2",
        ):
            call(f"GET {base}/{resource}")
        call(f"DELETE {base}/requests")

        for action in ("2/elect", "3/kill", "77/kill"):
            call(f"POST {base}/nodes/{action}")
        call(f"GET {base}/state")
        call(f"POST {base}/nodes/3/start")
        call(f"POST {base}/fork", {})
        call(f"POST {base}/reset")
        call(f"DELETE {base}")
        call(f"GET {base}", note="deleted")
    with control_port("a-token-for-this-test") as port:
        call("GET /clusters", note="without the token")
    return results

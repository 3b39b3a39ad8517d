"""A service that reads from its API, behind ``--output-http LISTEN=TARGET`` and on a real broker."""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from mockcontroller import every_fault
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_FLAGS, SERVICE_OPTIONS, build_command, list_verdicts
from tests.support.clients.installation import DRIVERS_DIRECTORY

pytestmark = pytest.mark.usefixtures("newest_kafka")

ORDERS = DRIVERS_DIRECTORY / "services" / "orders.jsonl"
RESET = """
import http.client, sys
api = http.client.HTTPConnection(sys.argv[1])
api.request("DELETE", "/")
api.getresponse()
"""


class Invoices(BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond(200, exists=self.path.removeprefix("/invoices/") in self.server.ids)

    def do_POST(self):
        order_id = self.read_order()["id"]
        status = 409 if order_id in self.server.ids else 201
        self.server.ids.add(order_id)
        self.respond(status)

    def do_PATCH(self):
        self.respond(200 if self.read_order()["id"] in self.server.ids else 404)

    def do_DELETE(self):
        self.server.ids.clear()
        self.respond(200)

    def read_order(self):
        return json.loads(self.rfile.read(int(self.headers["Content-Length"])))

    def respond(self, status, **fields):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(fields).encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def target():
    with ThreadingHTTPServer(("127.0.0.1", 0), Invoices) as server:
        server.ids = set()
        threading.Thread(target=server.serve_forever).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def build_service(mode):
    listen = f"127.0.0.1:{reserve_port()}"
    return listen, build_command("notifying_service.py", f"http://{listen}", "unused", mode)


def judge(target, mode, faults):
    listen, command = build_service(mode)
    options = {"output_http": f"{listen}={target}", "setup": [sys.executable, "-c", RESET, target]}
    return every_fault(command, input=ORDERS, faults=faults, **options, **SERVICE_OPTIONS)


def test_service_that_reads_before_it_writes_passes(target):
    faults = ["outage@Http#2", "crash-in-call@Http#2", "lost-response@Http#2", "http-503@Http#2"]

    report = judge(target, "lookup", ",".join([*faults, "backlog records=100"]))

    verdicts = dict.fromkeys([*faults, "backlog records=100@Input#21"], "ok") | {"lost-response@Http#2": "duplicated"}
    assert (list_verdicts(report), report.risks) == (verdicts, []), report


def test_service_that_ignores_a_status_loses_a_record(target):
    assert list_verdicts(judge(target, "unchecked", "http-503@Http#2")) == {"http-503@Http#2": "lost 3/3"}


def test_target_that_cannot_be_reached_gives_no_verdict():
    listen, command = build_service("lookup")
    options = ["--input", str(ORDERS), "--output-http", f"{listen}=127.0.0.1:{reserve_port()}"]

    process = run_every_fault(*SERVICE_FLAGS, *options, "--", *command)

    assert (process.returncode, "cannot connect to" in process.stderr) == (2, True), process.stderr

"""``--output-http LISTEN=TARGET``, on real sockets. A test acts as the application."""

from contextlib import closing, suppress
from dataclasses import replace
from functools import partial

import pytest
import trio

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.model.entries import Entry
from everyfault.application.model.sources import Outputs
from everyfault.application.run.dependencies.endpoints import drain_endpoints, open_endpoints
from everyfault.application.run.dependencies.port import Port
from everyfault.cases.errors import UnjudgedRunError
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import unwrap_exception_group
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.application.runs import build_baseline, build_case, build_entries, build_run

POST = b"POST /a HTTP/1.1\r\nHost: api\r\nAuthorization: key\r\nContent-Length: 1\r\n\r\nx"


class Api:
    """Sends its ``response`` to each request, once ``may_respond`` is set."""

    def __init__(self):
        self.response = (
            b"HTTP/1.1 201 Created\r\nLocation: /a/7\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"
        )
        self.requests = []
        self.has_request = trio.Event()
        self.may_respond = trio.Event()

    async def serve(self, stream):
        with suppress(trio.BrokenResourceError):
            self.requests.append(await stream.receive_some())
            self.has_request.set()
            await self.may_respond.wait()
            await stream.send_all(self.response)


def build_port(target_port):
    (dependency,) = parse_dependencies([], f"127.0.0.1:{reserve_port()}=127.0.0.1:{target_port}")
    return Port(dependency)


@pytest.fixture
async def api(nursery):
    api = Api()
    (listener,) = await nursery.start(partial(trio.serve_tcp, api.serve, 0, host="127.0.0.1"))
    with (
        closing(build_port(listener.socket.getsockname()[1])) as port,
        open_endpoints([port], {}, nursery) as endpoints,
    ):
        api.endpoint = endpoints["Http"]
        async with await trio.open_tcp_stream(*port.dependency.listen) as api.client:
            yield api


async def call(api, request):
    api.may_respond.set()
    await api.client.send_all(request)
    return await api.client.receive_some()


async def test_request_and_response_pass_with_their_headers(api):
    responses = [await call(api, request) for request in (b"GET /a?b HTTP/1.1\r\nHost: api\r\n\r\n", POST)]

    assert [request.split(b" HTTP")[0] for request in api.requests] == [b"GET /a?b", b"POST /a"]
    assert (b"Authorization: key" in api.requests[1], api.requests[1][-5:]) == (True, b"\r\n\r\nx")
    assert all(b" 201 " in each and b"Location: /a/7" in each and each.endswith(b"\r\n\r\nok") for each in responses)
    assert [record.value for record in api.endpoint.stored] == [b"x"]


@pytest.mark.parametrize(("status", "is_stored"), [(b"204", True), (b"302", False), (b"409", False), (b"599", False)])
async def test_only_a_status_of_2xx_stores_a_request(api, status, is_stored):
    api.response = b"HTTP/1.1 %s Status\r\nContent-Length: 0\r\n\r\n" % status

    assert (await call(api, POST)).split()[1] == status
    assert bool(api.endpoint.stored) == is_stored


async def test_target_that_sends_no_response_closes_the_connection(api):
    api.response = b""

    assert (await call(api, POST), api.endpoint.stored) == (b"", [])


async def test_request_that_the_target_stores_after_a_reset_counts(api):
    await api.client.send_all(POST)
    await api.has_request.wait()
    api.endpoint.port.reset_connections()
    with pytest.raises(trio.BrokenResourceError):
        await api.client.receive_some()

    api.may_respond.set()
    await drain_endpoints([api.endpoint])

    assert len(api.endpoint.stored) == 1


async def test_target_that_cannot_be_reached_ends_the_run():
    async def post(port):
        async with trio.open_nursery() as nursery:
            with open_endpoints([port], {}, nursery):
                async with await trio.open_tcp_stream(*port.dependency.listen) as client:
                    await client.send_all(POST)
                    await trio.sleep_forever()

    expected_error = pytest.raises(UnjudgedRunError, match=r"--output-http \S+: cannot connect")
    with closing(build_port(reserve_port())) as port, expected_error, unwrap_exception_group():
        await post(port)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("127.0.0.1:1=api.example:2", "the target api.example:2 must be a loopback address"),
        ("127.0.0.1:1=http://127.0.0.1:2", "--output-http: expected LISTEN=TARGET"),
        ("127.0.0.1:1=localhost:1", "every-fault itself listens on"),
    ],
)
def test_invalid_target_is_rejected(text, message):
    with pytest.raises(OptionError, match=message):
        parse_dependencies([], text)


IDS = ["A7001", "A7002", "A7003"]
POSTS = [f"create {each}" for each in IDS]


@pytest.mark.parametrize(
    ("requests", "output_http", "outcome"),
    [
        ([*POSTS, "update A7001"], "127.0.0.1:1=127.0.0.1:2", "duplicated"),
        ([*POSTS, "update invoice 17"], "127.0.0.1:1=127.0.0.1:2", "duplicated"),
        (["update A7001", *POSTS[1:]], "127.0.0.1:1=127.0.0.1:2", "unexpected"),
        ([*POSTS[1:], "update A7002"], "127.0.0.1:1=127.0.0.1:2", "lost"),
        ([*POSTS, "update A7001"], "127.0.0.1:1", "unexpected"),
    ],
)
def test_further_request_for_a_delivered_input_is_a_duplicate_only_with_a_target(requests, output_http, outcome):
    usual = build_run("", inputs=IDS, prints=True, outputs=Outputs(has_http=True), http_output=build_entries(POSTS))
    baseline = build_baseline(usual, output_http=output_http)

    result, _ = report_run(
        build_case("lost-response@Http#1"), replace(usual, http_output=build_entries(requests)), baseline
    )

    assert result.outcome.value == outcome


def judge_requests(usual_paths, paths):
    """Return the outcome and the remarks of a run that has created each invoice, and then sent these requests."""

    def build_requests(keys):
        further = [Entry(text, *(part.encode() for part in text.partition(" with ")[::2])) for text in keys]
        return [*build_entries(POSTS, key=b"POST /invoices"), *further]

    fields = {"inputs": IDS, "prints": True, "outputs": Outputs(has_http=True)}
    usual, ledger = (build_run("", http_output=build_requests(keys), **fields) for keys in (usual_paths, paths))
    baseline = build_baseline(usual, output_http="127.0.0.1:1=127.0.0.1:2")
    result, remarks = report_run(build_case("lost-response@Http#1"), ledger, baseline)
    return result.outcome.value, " ".join(remark.detail for remark in remarks)


@pytest.mark.parametrize(
    ("usual_paths", "paths", "outcome", "quoted"),
    [
        ([], ["DELETE /invoices/A7001"], "unexpected", ""),
        ([], ["PATCH /invoices/A7001"], "duplicated", "PATCH /invoices/A7001"),
        (["POST /invoices/1/send"], ["POST /invoices/2/send"], "same", "POST /invoices/2/send"),
        (["POST /invoices/1/send"], ["POST /invoices/1/void"], "unexpected", ""),
        (["POST /totals with 125"], ["POST /totals with 0"], "unexpected", ""),
    ],
)
def test_request_that_passes_with_a_new_text_is_quoted(usual_paths, paths, outcome, quoted):
    actual_outcome, details = judge_requests(usual_paths, paths)

    assert (actual_outcome, details.rpartition(": ")[2]) == (outcome, quoted)

"""The faults at calls, on real sockets. A test acts as the application."""

import socket
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import partial

import pytest
import trio

from everyfault.application.faults.situations.situation import wait_until
from everyfault.application.model.calls import CallProfile
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.run.dependencies.endpoints import open_endpoints
from everyfault.application.run.dependencies.port import Port
from everyfault.cases.errors import UnjudgedRunError
from kafkaproto.common.event_loops import unwrap_exception_group
from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.application.runs import build_case, build_entries, build_run
from tests.everyfault.application.simulated_run import SimulatedRun

POST = b"POST /a HTTP/1.1\r\nHost: api\r\nContent-Length: 1\r\n\r\nx"


class Database:
    """Echoes each call. It stores those of one byte at ``COMMIT``, and serves as the output command too."""

    def __init__(self):
        self.rows = []
        self.failures_left = 0

    async def serve(self, stream):
        pending = []
        with suppress(trio.BrokenResourceError):
            async for data in stream:
                if len(data) == 1:
                    pending.append(data.decode())
                elif data == b"COMMIT":
                    self.rows += pending
                await stream.send_all(data)

    async def peek(self, _workspace):
        if self.failures_left:
            self.failures_left -= 1
            return None
        return build_entries(self.rows)


class Sink(SimulatedRun):
    """A running process that has fetched its input, with a database and an API."""

    def arm(self, name):
        (fault,) = build_case(name)
        self.state.add_trigger(fault.arm(self.context, self.nursery), is_fatal_error=fault.is_fatal_error)

    async def connect(self, api="Dependency"):
        return await trio.open_tcp_stream(*self.context.endpoints[api].port.dependency.listen)

    async def end_process(self):
        self.process.ended.set()
        await self.state.wait_for_recovery()


@pytest.fixture
async def sink(tmp_path, nursery):
    database = Database()
    (listener,) = await nursery.start(partial(trio.serve_tcp, database.serve, 0, host="127.0.0.1"))
    entry = f"127.0.0.1:{reserve_port()}=127.0.0.1:{listener.socket.getsockname()[1]}"
    run = Sink(tmp_path, dependency=[entry], output_http=f"127.0.0.1:{reserve_port()}", output_command="query")
    run.database = database
    run.nursery = nursery
    ports = list(map(Port, run.settings.list_dependencies()))
    profiles = {"Dependency": CallProfile(routine_sizes={len("PING")})}
    with closing(ports[0]), closing(ports[1]), open_endpoints(ports, profiles, nursery) as endpoints:
        reference = build_run("abc", inputs="abcd", prints=True, topics={"failed": "d"})
        run.context = replace(run.context, endpoints=endpoints, output_command=database, reference=reference)
        for endpoint in endpoints.values():
            endpoint.begin_run(run.context.has_work)
        with run.state.open_process(timeout=90) as run.process:
            run.fetch()
            yield run
            await run.end_process()


async def call(stream, data):
    await stream.send_all(data)
    return await stream.receive_some()


async def test_outage_skips_a_check_and_then_resets_and_refuses_all_connections(sink):
    sink.arm("outage delay=600@Dependency#1")

    async with await sink.connect() as idle, await sink.connect() as busy:
        assert await call(idle, b"PING") == b"PING"
        with pytest.raises(trio.BrokenResourceError):
            await call(busy, b"a")
        with pytest.raises(trio.BrokenResourceError):
            await idle.receive_some()
    with pytest.raises(OSError, match="all attempts to connect"):
        await sink.connect()
    await sink.end_process()

    async with await sink.connect() as stream:
        assert await call(stream, b"a") == b"a"
    assert sink.state.fault_log.has_reached_lines


async def test_outage_after_the_last_row_does_not_count(sink):
    sink.database.rows = list("abc")
    sink.arm("outage@Dependency#1")

    async with await sink.connect() as stream:
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"POLL 17")

    assert sink.state.fault_log.obstacles == ["the output was already complete at that call"]


async def test_early_commit_ends_the_hold_and_the_held_call_is_discarded(sink):
    sink.arm("crash-in-call delay=600@Dependency#2")

    async with await sink.connect() as stream:
        await call(stream, b"a")
        await stream.send_all(b"COMMIT")
        sink.commit(1)
        with sink.process.scope:
            await trio.sleep_forever()
        await sink.end_process()
        with pytest.raises(trio.BrokenResourceError):
            await stream.receive_some()

    assert (sink.process.has_crashed, sink.database.rows) == (True, [])


async def test_slow_call_lets_others_pass_until_a_commit_overtakes_it(sink):
    sink.arm("slow-call delay=600@Dependency#1")

    async with await sink.connect() as slow, await sink.connect() as quick:
        await slow.send_all(b"a")
        await wait_until(lambda: sink.state.fault_log.has_failed_call, 10)
        assert [await call(quick, data) for data in (b"b", b"COMMIT")] == [b"b", b"COMMIT"]
        sink.commit(2)
        with sink.process.scope:
            await trio.sleep_forever()
        await sink.end_process()

    assert (sink.process.has_crashed, sink.database.rows) == (True, ["b"])


def write_dead_letter(sink):
    sink.broker.create_topic("failed")
    sink.write("a", "failed")
    sink.commit(1)


@pytest.mark.parametrize(
    ("delay_s", "respond", "is_shortened"),
    [
        (600, lambda sink: sink.commit(1), True),
        (600, write_dead_letter, False),
        (600, lambda sink: sink.process.ended.set(), False),
        (0.01, lambda _: None, False),
    ],
    ids=["commit", "dead letter", "exit", "none"],
)
async def test_long_outage_lasts_until_the_application_responds(sink, delay_s, respond, is_shortened):
    sink.arm(f"long-outage delay={delay_s}@Dependency#1")
    async with await sink.connect() as stream:
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"a")

    respond(sink)
    await sink.state.wait_for_recovery()

    log = sink.state.fault_log
    assert (log.has_shortened_hold, log.may_back_off) == (is_shortened, delay_s < 600)


async def test_lost_response_is_that_of_the_commit(sink):
    sink.arm("lost-response@Dependency#1")

    async with await sink.connect() as stream:
        assert [await call(stream, data) for data in (b"BEGIN", b"a")] == [b"BEGIN", b"a"]
        assert not sink.state.fault_log.all_matched
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"COMMIT")

    assert (sink.state.fault_log.all_matched, sink.database.rows) == (True, ["a"])


async def test_response_follows_a_half_close(sink):
    async with await sink.connect() as stream:
        await stream.send_all(b"a")
        await stream.send_eof()

        assert [data async for data in stream] == [b"a"]


async def test_only_a_successful_change_is_stored(sink):
    sink.arm("http-503@Http#1")
    requests = [b"GET / HTTP/1.1\r\nHost: api\r\n\r\n", b"HEAD / HTTP/1.1\r\nHost: api\r\n\r\n", POST, POST]

    async with await sink.connect("Http") as stream:
        responses = [await call(stream, request) for request in requests]

    assert [response.split()[1] for response in responses] == [b"200", b"200", b"503", b"200"]
    assert responses[-1].endswith(b"\r\n\r\n{}")
    assert [(record.key, record.value) for record in sink.context.http_records] == [(b"POST /a", b"x")]


async def test_incomplete_request_stalls_no_other_client(sink):
    header = b"PUT /b HTTP/1.1\r\nHost: api\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n"

    async with await sink.connect("Http") as slow, await sink.connect("Http") as quick:
        assert b" 100 " in await call(slow, header)
        await call(quick, POST)
        await call(slow, b"1\r\ny\r\n0\r\n\r\n")

    assert [record.value for record in sink.context.http_records] == [b"x", b"y"]


@pytest.mark.parametrize(
    "data", [b"\x16\x03\x01", b"PRI * HTTP/2.0\r\n\r\n", b"CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n"]
)
async def test_other_protocol_is_rejected_and_counted(sink, data):
    async with await sink.connect("Http") as stream:
        assert b" 400 " in await call(stream, data)

    assert sink.context.endpoints["Http"].log.invalid_count == 1


async def test_port_of_another_server_is_rejected(sink):
    with pytest.raises(UnjudgedRunError, match=r"--output-http \S+: cannot listen on"):
        Port(sink.context.endpoints["Http"].port.dependency)


@pytest.mark.parametrize(("other_rows", "is_reached"), [([], True), (["b"], False)])
async def test_row_that_appears_between_two_calls_is_stored_elsewhere(sink, other_rows, is_reached):
    sink.arm("lost-response@Dependency#1")

    async with await sink.connect() as stream:
        await call(stream, b"a")
        sink.database.rows += other_rows
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"COMMIT")

    assert sink.state.fault_log.has_reached_lines == is_reached


async def test_route_selects_the_rejected_request(sink):
    sink.arm("http-503 route=POST:/b@Http#1")

    async with await sink.connect("Http") as stream:
        assert b" 200 " in await call(stream, POST)
        assert b" 503 " in await call(stream, POST.replace(b"/a", b"/b"))


@pytest.mark.parametrize("may_flush", [False, True])
async def test_call_at_shutdown_is_work_only_if_output_is_missing(sink, may_flush):
    endpoint = sink.context.endpoints["Dependency"]
    endpoint.record_stop(trio.current_time(), may_flush=may_flush)

    async with await sink.connect() as stream:
        await call(stream, b"a")

    assert list(map(endpoint.profile.is_work, endpoint.log.calls)) == [may_flush]


async def test_failed_output_command_does_not_make_old_rows_a_change(sink):
    sink.database.rows = ["b"]
    sink.database.failures_left = 1
    sink.arm("lost-response@Dependency#1")

    async with await sink.connect() as stream:
        assert await call(stream, b"a") == b"a"
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"COMMIT")


async def test_failed_output_command_does_not_show_that_an_outage_has_reached_the_rows(sink):
    sink.database.failures_left = 2
    sink.arm("outage delay=600@Dependency#1")

    async with await sink.connect() as stream:
        with pytest.raises(trio.BrokenResourceError):
            await call(stream, b"a")
    await sink.end_process()

    assert not sink.state.fault_log.has_reached_lines


@pytest.mark.parametrize("count", [1, 3])
async def test_targets_that_are_away_end_the_run_with_one_error(count):
    entries = [f"127.0.0.1:{reserve_port()}=127.0.0.1:{reserve_port()}" for _ in range(count)]

    async def connect_to_each(stack):
        ports = [stack.enter_context(closing(Port(dependency))) for dependency in parse_dependencies(entries, None)]
        async with trio.open_nursery() as nursery:
            with open_endpoints(ports, {}, nursery):
                for port in ports:
                    stack.enter_context(socket.create_connection(port.dependency.listen))
                await trio.sleep_forever()

    with ExitStack() as stack, pytest.raises(UnjudgedRunError, match="server is running"), unwrap_exception_group():
        await connect_to_each(stack)

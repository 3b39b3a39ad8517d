"""The rows of the part ``network`` without the relay, where a small call shows the client's fixed cost."""

from contextlib import ExitStack
from functools import partial
from operator import attrgetter

from tests.bench.network_clients import AiokafkaClient, ConfluentClient, OwnAsyncioClient, OwnClient, connect_clients
from tests.bench.network_timing import Job, time_jobs
from tests.bench.server_process import start_mock

CLOCKS = {"wall time": attrgetter("wall_ms"), "CPU time": attrgetter("cpu_ms")}
_TOPIC = "orders"
_CALLS_PER_ROUND = 300


def _build_listing(client):
    def list_repeatedly():
        return [name for _ in range(_CALLS_PER_ROUND) for name in client.list_topics()]

    return Job(list_repeatedly, list)


def _build_description(client):
    return Job(partial(client.describe_each_in_turn, [_TOPIC] * _CALLS_PER_ROUND), client.format_each)


SMALL_CALLS = {
    "list_topics, one topic on loopback": (_build_listing, OwnClient, ConfluentClient),
    "asyncio describe_topics, one topic on loopback": (_build_description, OwnAsyncioClient, AiokafkaClient),
}
"""For each title, the function that builds a client's job, our client and the peer."""


def time_small_call(title):
    """Return each client's milliseconds for one call, by clock. The CPU time omits the server's share."""
    build_job, *classes = SMALL_CALLS[title]
    with start_mock(f"--topic={_TOPIC}", "--log-level=error") as mock, ExitStack() as stack:
        jobs = {client.NAME: build_job(client) for client in connect_clients(stack, mock.broker_address, *classes)}
        rounds = time_jobs(jobs, [_TOPIC])
    return {
        clock: {client: min(map(read_ms, series)) / _CALLS_PER_ROUND for client, series in rounds.items()}
        for clock, read_ms in CLOCKS.items()
    }

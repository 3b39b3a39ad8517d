"""The CPU time that the mock needs for requests to a store of 3,000 items, and to one of a tenth of that size.

Reads and offset commits are compared with kfake, franz-go's mock broker. Large writes are compared with a real
controller whose JIT compiler has warmed up. Each server is a process, and the time is that of all its threads
until the last response of a round. What a real controller does after that response is not counted.
"""

import json
import tempfile
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.protocol.error_fields import errors_of
from tests.bench import programs
from tests.bench.rows import Row
from tests.bench.scale import OFFSET_BEYOND_LOG_END
from tests.bench.server_process import Server, start_mock, start_server
from tests.bench.targets import Target
from tests.support.mocks import store_requests
from tests.support.mocks.requests import build_request
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController
from tests.support.releases import NEWEST

PART = "mock-requests"
KFAKE = "kfake"
REAL_CONTROLLER = "a real controller"
TENTH = "a tenth of the size"

_SMALL = 300
_LARGE = 3000
_READ_ACLS = "the ACLs of one principal"
_READ_USER = "one SCRAM user"
_COMMIT = "OffsetCommit for new groups"
_ALTER_QUOTAS = "alter quotas"
_ALTER_CONFIGS = "alter configs"
_REASSIGN = "start or cancel reassignments"
_WRITES = (_ALTER_QUOTAS, _ALTER_CONFIGS, _REASSIGN)

TARGETS = (
    *(Target.limit_ratio(PART, case, against=KFAKE, must=5, aim=1) for case in (_READ_ACLS, _READ_USER, _COMMIT)),
    *(Target.limit_ratio(PART, case, against=REAL_CONTROLLER, must=1.5, aim=0.5) for case in _WRITES),
    # A read names one item at both sizes, whereas a write names ten times as many at the larger size.
    *(Target.limit_ratio(PART, case, against=TENTH, must=1.5, aim=1) for case in (_READ_ACLS, _READ_USER)),
    *(Target.limit_ratio(PART, case, against=TENTH, must=15, aim=10) for case in (_COMMIT, *_WRITES)),
)

_READS_PER_ROUND = 50
_MAX_COMMIT_ROUNDS = 5
_MAX_WRITE_ROUNDS = 10
_WARM_UP_ROUNDS = 20
"""The rounds of each large write that the real controller gets before the measurement."""
_OLD_BROKER_ID = 11
_NEW_BROKER_ID = 12
_SESSION_TIMEOUT_MS = "3600000"
"""The registered brokers send no heartbeats, and must stay unfenced."""


def measure_rows(rounds):
    """Yield the rows of each comparison whose baseline is available."""
    with tempfile.TemporaryDirectory() as directory:
        if kfake := programs.build_kfake(Path(directory)):
            yield from compare_with_kfake(kfake, rounds)
    try:
        yield from compare_with_controller(rounds)
    except KafkaUnavailable as error:
        print(f"skipping the rows that need Kafka: {error}")


def compare_with_kfake(program, rounds):
    """Yield the rows of the reads and of the offset commits. Each size has servers of its own."""
    times = {_READ_ACLS: {}, _READ_USER: {}, _COMMIT: {}}
    for size in (_SMALL, _LARGE):
        with ExitStack() as stack:
            mock = stack.enter_context(start_mock("--authorizer", "standard", "--super-users", "User:ANONYMOUS"))
            kfake = stack.enter_context(start_server(program))
            clients = {server: stack.enter_context(server.connect_to_broker()) for server in (mock, kfake)}
            describe_acls = store_requests.build_describe_principal(size // 2)
            describe_user = store_requests.build_describe_user(size // 2)
            for client in clients.values():
                _fill_broker(client, size)
                assert len(_send_checked(client, describe_acls).resources) == 1
                assert len(_send_checked(client, describe_user).results) == 1

            for case, request in ((_READ_ACLS, describe_acls), (_READ_USER, describe_user)):
                round_times = _measure_best_ms(clients, [[request] * _READS_PER_ROUND] * rounds)
                times[case][size] = [time_ms / _READS_PER_ROUND for time_ms in round_times]
            first_groups = range(0, size * min(rounds, _MAX_COMMIT_ROUNDS), size)
            commits = (
                [store_requests.build_commit_offset(number) for number in range(first, first + size)]
                for first in first_groups
            )
            times[_COMMIT][size] = _measure_best_ms(clients, commits)
    for case, times_by_size in times.items():
        yield from _build_rows(case, times_by_size, against=KFAKE)


def compare_with_controller(rounds):
    """Yield the rows of the writes, which are sent to the controller listeners."""
    mock_options = ("--cluster-id", CLUSTER_ID, "--broker-session-timeout-ms", _SESSION_TIMEOUT_MS)
    real_node = RealController(NEWEST, properties={"broker.session.timeout.ms": _SESSION_TIMEOUT_MS})
    # This is the heap of kafka-server-start.sh. With a smaller one, the controller collects garbage more often.
    real_node.heap_mb = 1024
    with real_node, start_mock(*mock_options) as mock, ExitStack() as stack:
        real = Server(real_node.pid, ready_line=json.dumps({"bootstrap_controller": real_node.bootstrap}))
        clients = {server: stack.enter_context(server.connect_to_controller()) for server in (mock, real)}
        for client in clients.values():
            _fill_controller(client)
        for requests in _build_writes(_LARGE).values():
            _send_all(clients[real], requests * _WARM_UP_ROUNDS)

        for case in _WRITES:
            times_by_size = {}
            for size in (_LARGE, _SMALL):
                requests = _build_writes(size)[case]
                round_times = _measure_best_ms(clients, [requests] * min(rounds, _MAX_WRITE_ROUNDS))
                times_by_size[size] = [time_ms / len(requests) for time_ms in round_times]
            yield from _build_rows(case, times_by_size, against=REAL_CONTROLLER)


def _fill_broker(client, size):
    _send_checked(client, store_requests.build_create_topics([0]))
    _send_checked(client, store_requests.build_create_acls(range(size)))
    _send_checked(client, store_requests.build_upsert_users(range(size)))
    _send_checked(client, store_requests.build_commit_offset(-1))


def _fill_controller(client):
    """Add two brokers and the topics, and check that each write succeeds."""
    _add_broker(client, _OLD_BROKER_ID)
    _add_broker(client, _NEW_BROKER_ID)
    _send_checked(client, store_requests.build_create_topics(range(_LARGE), _OLD_BROKER_ID))
    for requests in _build_writes(_LARGE).values():
        for request in requests:
            _send_checked(client, request)


def _add_broker(client, broker_id):
    """Register a broker that does not run, and unfence it by reporting that it has caught up."""
    epoch = _send_checked(client, store_requests.build_register_broker(broker_id, CLUSTER_ID)).broker_epoch
    heartbeat = build_request(
        "BrokerHeartbeat", broker_id=broker_id, broker_epoch=epoch, current_metadata_offset=OFFSET_BEYOND_LOG_END
    )
    assert not _send_checked(client, (heartbeat, 1)).is_fenced


def _build_writes(size):
    """Return two requests for each case. Each undoes the other, so that every request writes a record per item.

    All items of a request get the same value, as they do when a tool changes one setting everywhere.
    """
    numbers = range(size)
    return {
        _ALTER_QUOTAS: [store_requests.build_alter_quotas(numbers, value) for value in (1000, 2000)],
        _ALTER_CONFIGS: [store_requests.build_alter_configs(numbers, value) for value in (1000, 2000)],
        _REASSIGN: [store_requests.build_reassign(numbers, replicas) for replicas in ([_NEW_BROKER_ID], None)],
    }


def _measure_best_ms(clients, rounds):
    """Send the requests of each round to the servers in turn, and return the time of each server's best round."""
    times = {server: [] for server in clients}
    for requests in rounds:
        for server, client in clients.items():
            times[server].append(server.measure_cpu_ms(partial(_send_all, client, requests)))
    return [min(round_times) for round_times in times.values()]


def _send_checked(client, request):
    """Send a request that must succeed, and return its response."""
    response = client.send(*request)
    assert not errors_of(response), f"{response.NAME}: {errors_of(response)}"
    return response


def _send_all(client, requests):
    for request in requests:
        client.frame(*request)


def _build_rows(case, times_by_size, *, against):
    """Yield a case's rows from the times of the mock and of the baseline at each size."""
    small_ms, small_baseline_ms = times_by_size[_SMALL]
    large_ms, large_baseline_ms = times_by_size[_LARGE]
    build_row = partial(Row, unit="ms", operation=PART)
    small_case = f"{case}, {_SMALL:,} items"
    title = f"{case}, {_LARGE:,} items"
    yield build_row(small_case, own=small_ms, yardstick=small_baseline_ms, against=against, case=small_case)
    yield build_row(title, own=large_ms, yardstick=large_baseline_ms, against=against, case=case)
    yield build_row(title, own=large_ms, yardstick=small_ms, against=TENTH, case=case)

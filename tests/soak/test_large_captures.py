"""600 MB of piped traffic is explained within 300 MB of address space. KAFKAPROTO_ROUNDS > 1 adds the slow shapes."""

import subprocess
import sys

import pytest

from tests.bench.traffic import (
    build_batch,
    build_fetch_exchange,
    build_heartbeat_exchange,
    build_mixed_exchanges,
    build_produce_exchange,
    write_capture,
)
from tests.property.random_messages import ROUNDS

EXPLAIN_WITH_MEMORY_LIMIT = """
import resource, sys
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, (300 * 10**6, 300 * 10**6))
from kafkaproto.tools.inspect.kafkaproto_command import main
sys.exit(main(["explain", "-"]))
"""


def drop_response(exchange):
    request, _, version = exchange
    return request, None, version


# Each function returns the exchanges to repeat, and the number of connections.
SHAPES = {
    "50 MB responses": lambda: ([build_fetch_exchange(build_batch(5, 10**5) * 100)], 1),
    "acks=0": lambda: ([build_produce_exchange(build_batch(500), acks=0)], 8),
    "one direction": lambda: ([drop_response(build_produce_exchange(build_batch(500)))], 8),
    "one stalled connection": lambda: (
        [drop_response(build_heartbeat_exchange()), build_fetch_exchange(build_batch(500))],
        2,
    ),
}
if ROUNDS > 1:
    SHAPES |= {
        "mixed": lambda: (build_mixed_exchanges(), 8),
        "many connections": lambda: ([build_fetch_exchange(build_batch(30))], 10**6),
    }


@pytest.mark.parametrize("shape", SHAPES)
def test_memory_is_bounded(shape, tmp_path):
    exchanges, connections = SHAPES[shape]()
    with (tmp_path / "output").open("w+", encoding="utf-8") as output:
        with subprocess.Popen(
            [sys.executable, "-c", EXPLAIN_WITH_MEMORY_LIMIT], stdin=subprocess.PIPE, stdout=output
        ) as process:
            requests = write_capture(process.stdin, 600 * 10**6, exchanges, connections)
        assert process.returncode == 0
        output.seek(0)
        explained_requests = sum("→" in line and "not captured" not in line for line in output)
    assert explained_requests == requests

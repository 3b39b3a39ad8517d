"""600 MB of piped traffic is explained within 300 MB of address space. KAFKAPROTO_ROUNDS > 1 adds the slow shapes."""

import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.bench.traffic import (
    Exchange,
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


class Traffic(NamedTuple):
    """The exchanges to repeat, and how many connections share them."""

    exchanges: list[Exchange]
    connection_count: int = 8


def drop_response(exchange):
    return exchange._replace(response=None)


# Functions, so that the large batches are not built during collection.
SHAPES = {
    "50 MB responses": lambda: Traffic(
        [build_fetch_exchange(build_batch(records=5, size=10**5) * 100)], connection_count=1
    ),
    "acks=0": lambda: Traffic([build_produce_exchange(build_batch(records=500), acks=0)]),
    "one direction": lambda: Traffic([drop_response(build_produce_exchange(build_batch(records=500)))]),
    "one stalled connection": lambda: Traffic(
        [drop_response(build_heartbeat_exchange()), build_fetch_exchange(build_batch(records=500))], connection_count=2
    ),
}
if ROUNDS > 1:
    SHAPES |= {
        "mixed": lambda: Traffic(build_mixed_exchanges()),
        "many connections": lambda: Traffic([build_fetch_exchange(build_batch(records=30))], connection_count=10**6),
    }


@pytest.mark.parametrize("shape", SHAPES)
def test_memory_is_bounded(shape, tmp_path):
    exchanges, connections = SHAPES[shape]()
    with (tmp_path / "output").open("w+", encoding="utf-8") as output:
        with subprocess.Popen(
            [sys.executable, "-c", EXPLAIN_WITH_MEMORY_LIMIT], stdin=subprocess.PIPE, stdout=output
        ) as process:
            request_count = write_capture(process.stdin, 600 * 10**6, exchanges, connections)
        assert process.returncode == 0
        output.seek(0)
        explained_requests = sum("→" in line and "not captured" not in line for line in output)
    assert explained_requests == request_count

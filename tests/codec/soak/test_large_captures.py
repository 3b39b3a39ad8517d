"""Tests that ``kafkaproto explain`` streams a piped capture that is twice as large as its address space.

The slow shapes of traffic run only in ``make soak``.
"""

import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.support.codec.traffic import (
    Exchange,
    build_batch,
    build_fetch_exchange,
    build_heartbeat_exchange,
    build_mixed_exchanges,
    build_produce_exchange,
    write_capture,
)
from tests.support.seeding import IS_SOAK

ADDRESS_SPACE_BYTES = 300 * 10**6
CAPTURE_BYTES = 2 * ADDRESS_SPACE_BYTES
EXPLAIN_WITH_MEMORY_LIMIT = f"""
import resource, sys
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, ({ADDRESS_SPACE_BYTES}, {ADDRESS_SPACE_BYTES}))
from kafkaproto.tools.inspect.kafkaproto_command import main
sys.exit(main(["explain", "-"]))
"""


class Traffic(NamedTuple):
    """The exchanges to repeat, and how many connections share them."""

    exchanges: list[Exchange]
    connection_count: int = 8


def drop_response(exchange):
    return exchange._replace(response=None)


def count_explained_requests(output_path):
    """Count the lines of the form "REQUEST → RESPONSE", except for those that report missing data."""
    with output_path.open(encoding="utf-8") as output:
        return sum("→" in line and "not captured" not in line for line in output)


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
if IS_SOAK:
    SHAPES |= {
        "mixed": lambda: Traffic(build_mixed_exchanges()),
        "many connections": lambda: Traffic([build_fetch_exchange(build_batch(records=30))], connection_count=10**6),
    }


@pytest.mark.parametrize("shape", SHAPES)
def test_every_request_is_explained_within_the_memory_limit(shape, tmp_path):
    traffic = SHAPES[shape]()
    output_path = tmp_path / "output"
    command = [sys.executable, "-c", EXPLAIN_WITH_MEMORY_LIMIT]

    with output_path.open("wb") as output, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output) as process:
        request_count = write_capture(
            process.stdin, traffic.exchanges, min_bytes=CAPTURE_BYTES, connection_count=traffic.connection_count
        )

    assert process.returncode == 0
    assert count_explained_requests(output_path) == request_count

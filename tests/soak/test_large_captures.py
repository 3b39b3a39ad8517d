"""600 MB of piped traffic is explained within 300 MB of address space. KAFKAPROTO_ROUNDS > 1 adds the slow shapes."""

import subprocess
import sys

import pytest

from tests.bench.traffic import batch, fetch, heartbeat, mixed, produce, write_capture
from tests.property.random_messages import ROUNDS

CAPPED = """
import resource, sys
if sys.platform == "linux":
    resource.setrlimit(resource.RLIMIT_AS, (300 * 10**6, 300 * 10**6))
from kafkaproto.tools.inspect.kafkaproto_command import main
sys.exit(main(["explain", "-"]))
"""
SHAPES = {
    "50 MB responses": lambda: ([fetch(batch(5, 10**5) * 100)], 1),
    "acks=0": lambda: ([produce(batch(500), acks=0)], 8),
    "one direction": lambda: ([(produce(batch(500))[0], None, 7)], 8),
    "one stalled connection": lambda: ([(heartbeat()[0], None, 3), fetch(batch(500))], 2),
}
if ROUNDS > 1:
    SHAPES |= {"mixed": lambda: (mixed(), 8), "many connections": lambda: ([fetch(batch(30))], 10**6)}


@pytest.mark.parametrize("shape", SHAPES)
def test_memory_is_bounded(shape, tmp_path):
    with (tmp_path / "output").open("w+", encoding="utf-8") as output:
        with subprocess.Popen([sys.executable, "-c", CAPPED], stdin=subprocess.PIPE, stdout=output) as process:
            requests = write_capture(process.stdin, 600 * 10**6, *SHAPES[shape]())
        assert process.returncode == 0
        output.seek(0)
        assert sum("→" in line and "not captured" not in line for line in output) == requests

"""Each shape of a large message is explained within the memory limit, by a process of its own.

By default one shape runs at a fifth of the size, which exceeds the limit if rows are kept. KAFKAPROTO_ROUNDS > 1 runs
all at full size, which takes up to three minutes each.
"""

import sys

import pytest

from tests.bench.large_messages import FULL_COUNT, MEMORY_LIMIT_MB, SHAPES, measure
from tests.property.random_messages import ROUNDS


@pytest.mark.skipif(sys.platform != "linux", reason="peak memory is read from /proc")
@pytest.mark.parametrize("output_format", ["text", "json"] if ROUNDS > 1 else ["json"])
@pytest.mark.parametrize("shape", SHAPES if ROUNDS > 1 else ["topics in a request frame"])
def test_memory_is_bounded(shape, output_format):
    peak_mb, _ = measure(shape, output_format, FULL_COUNT if ROUNDS > 1 else FULL_COUNT // 5)
    assert peak_mb < MEMORY_LIMIT_MB

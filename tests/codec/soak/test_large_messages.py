"""Tests that ``kafkaproto explain`` needs bounded memory for a message with very many elements.

In ``make soak``, every shape of message runs with a million elements, which
takes up to three minutes each.
"""

import sys

import pytest

from tests.support.codec.explain_process import FULL_COUNT, MEMORY_LIMIT_MB, measure_explain
from tests.support.codec.large_messages import SHAPES
from tests.support.seeding import IS_SOAK

if IS_SOAK:
    TESTED_SHAPES = list(SHAPES)
    OUTPUT_FORMATS = ["text", "json"]
    ELEMENT_COUNT = FULL_COUNT
else:
    TESTED_SHAPES = ["topics in a request frame"]
    OUTPUT_FORMATS = ["json"]
    # Still enough to exceed the limit if the command kept its whole explanation in memory.
    ELEMENT_COUNT = FULL_COUNT // 5


@pytest.mark.skipif(sys.platform != "linux", reason="peak memory is read from /proc")
@pytest.mark.parametrize("output_format", OUTPUT_FORMATS)
@pytest.mark.parametrize("shape", TESTED_SHAPES)
def test_large_message_is_explained_within_the_memory_limit(shape, output_format):
    usage = measure_explain(shape, output_format, element_count=ELEMENT_COUNT)
    assert usage.peak_mb < MEMORY_LIMIT_MB

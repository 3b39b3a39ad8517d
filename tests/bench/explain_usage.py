"""Measures the peak memory and the CPU time of ``explain`` for messages with a million elements.

Memory must stay below a fixed limit. Time must grow about linearly, so its baseline has a tenth of the elements.
"""

import sys

from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.codec.explain_process import FULL_COUNT, MEMORY_LIMIT_MB, measure_explain

PART = "large-messages"
_LIMIT = "the limit"
_TENTH = "a tenth of the size"
_SHAPES_AND_FORMATS = (("topics", "text"), ("topics", "json"), ("records", "text"))
TARGETS = (
    Target(
        "explain of a million elements, memory against 300 MB",
        operation=PART,
        against=_LIMIT,
        cases=(PART,),
        aggregate=max,
        must=1,
        aim=None,
        at_most=True,
        part=PART,
    ),
    Target(
        "explain of a million elements, time against a tenth",
        operation=PART,
        against=_TENTH,
        cases=(PART,),
        aggregate=max,
        must=11,
        aim=10,
        at_most=True,
        part=PART,
    ),
)


def measure_rows():
    """Yield a memory row and a time row for each measured shape and output format."""
    if sys.platform != "linux":
        print("skipping the rows of large messages: their memory is read from Linux's /proc")
        return
    for shape, output_format in _SHAPES_AND_FORMATS:
        tenth = measure_explain(shape, output_format, element_count=FULL_COUNT // 10)
        full = measure_explain(shape, output_format, element_count=FULL_COUNT)
        title = f"explain of a million {shape} as {output_format}"
        yield Row(
            f"{title}, peak memory", "MB", full.peak_mb, MEMORY_LIMIT_MB, against=_LIMIT, case=PART, operation=PART
        )
        yield Row(f"{title}, processor time", "s", full.cpu_s, tenth.cpu_s, against=_TENTH, case=PART, operation=PART)

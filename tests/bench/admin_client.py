"""The CPU time of each call of the blocking admin client that takes or returns a list, against two other clients.

The time is that of the whole process, with each client's threads. The scripted broker runs in another process.
"""

import gc
import sys
from contextlib import ExitStack
from time import process_time
from typing import NamedTuple

from tests.bench.admin_calls import ConfluentCalls, KafkaPythonCalls, OwnCalls
from tests.bench.listing_broker import EXISTING, list_names
from tests.bench.rows import Row
from tests.bench.server_process import start_server
from tests.bench.targets import Target

PART = "admin-client"
_SMALL = 500
_LARGE = 5000
_SMALL_BASELINE = f"{_SMALL} items"
_MAX_GROWTH = 1.5 * _LARGE / _SMALL
_ROUNDS = 7


class Case(NamedTuple):
    title: str
    call: str
    name_prefix: str = "item"


CASES = (
    Case("create_topics, new", "create_topics"),
    Case("create_topics, existing", "create_topics", EXISTING),
    *(
        Case(call, call)
        for call in vars(OwnCalls)
        if call != "create_topics" and not call.startswith("_") and callable(getattr(OwnCalls, call))
    ),
)


def _list_targets():
    for case in CASES:
        if hasattr(KafkaPythonCalls, case.call):
            for size in (_SMALL, _LARGE):
                yield Target.limit_ratio(PART, f"{case.title} {size}", against=KafkaPythonCalls.NAME, must=1, aim=0.5)
        yield Target.limit_ratio(PART, f"{case.title} {_LARGE}", against=_SMALL_BASELINE, must=_MAX_GROWTH)


TARGETS = tuple(_list_targets())


def measure_rows(cases=CASES):
    for case in cases:
        times = {size: _measure_case(case, size) for size in (_SMALL, _LARGE)}
        times[_LARGE][_SMALL_BASELINE] = times[_SMALL][OwnCalls.NAME]
        for size, by_client in times.items():
            own_ms = by_client.pop(OwnCalls.NAME)
            for baseline, baseline_ms in by_client.items():
                what = f"{case.title}, {size:,} items"
                yield Row(what, "ms", own_ms, baseline_ms, baseline, case=f"{case.title} {size}", operation=PART)


def _measure_case(case, size):
    """Return each client's best time from alternating rounds."""
    names = list_names(case.name_prefix, size)
    node_count = size if case.call == "describe_cluster" else 1
    command = sys.executable, "-m", "tests.bench.listing_broker", str(size), str(node_count)
    with start_server(*command) as broker, ExitStack() as stack:
        calls = {
            client.NAME: getattr(stack.enter_context(client(broker.controller_address)), case.call)
            for client in (OwnCalls, KafkaPythonCalls, ConfluentCalls)
            if hasattr(client, case.call)
        }
        # This call also connects.
        for name, call in calls.items():
            assert len(call(names)) == size, name
        rounds = [{name: _time_call(call, names) for name, call in calls.items()} for _ in range(_ROUNDS)]
    return {name: min(times[name] for times in rounds) for name in calls}


def _time_call(call, names):
    # No client pays for the garbage of another.
    gc.collect()
    start = process_time()
    call(names)
    return (process_time() - start) * 1000

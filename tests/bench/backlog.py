"""The CPU time and the peak memory of ``every-fault`` for each record of a backlog, at 15,000 records against 1,500.

Both are those of the process that has the runner and the judge, less those of a trial with a backlog of 20 records.
"""

import json
import subprocess
import sys

from mockcontroller.real_kafka.process import reserve_port
from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command
from tests.support.clients.installation import DRIVERS_DIRECTORY

PART = "backlog"
_FIXED_COUNT = 20
_SMALL_COUNT = 1_500
_LARGE_COUNT = 15_000
_BASELINE = "1,500 records"
_SINK = "a request and a commit for each record"
_STALLED = "a relay that stops after 1,000"
_UNITS = {"CPU time": "µs", "memory": "bytes"}
TARGETS = tuple(
    Target.limit_ratio(PART, f"{measure}, {service}", against=_BASELINE, must=1.5)
    for service in (_SINK, _STALLED)
    for measure in _UNITS
)
_TRIAL = """
import json, sys, time
from mockcontroller import every_fault
command, options = json.loads(sys.argv[1])
(result,) = every_fault(command, **options).results
peak_kib = int(next(line for line in open("/proc/self/status") if line.startswith("VmHWM")).split()[1])
print(json.dumps([result.outcome.value, {"CPU time": time.process_time() * 1e6, "memory": peak_kib * 1024}]))
"""


def measure_rows():
    address = f"127.0.0.1:{reserve_port()}"
    sink = build_command("giving_up_service.py", f"http://{address}/invoices", "go-on")
    yield from _measure_service(_SINK, sink, "same", output_http=address)
    yield from _measure_service(_STALLED, build_command("limiting_service.py", "leak"), "hung", timeout=15)


def _measure_service(service, command, outcome, **options):
    options |= {**SERVICE_OPTIONS, "input": str(DRIVERS_DIRECTORY / "services" / "orders.jsonl")}
    usages = {}
    for count in (_FIXED_COUNT, _SMALL_COUNT, _LARGE_COUNT):
        arguments = json.dumps([command, {**options, "faults": f"backlog records={count}"}])
        actual_outcome, usages[count] = json.loads(subprocess.check_output([sys.executable, "-c", _TRIAL, arguments]))
        assert actual_outcome == ("same" if count == _FIXED_COUNT else outcome), (service, count, actual_outcome)
    for measure, unit in _UNITS.items():
        large, small = (
            (usages[count][measure] - usages[_FIXED_COUNT][measure]) / (count - _FIXED_COUNT)
            for count in (_LARGE_COUNT, _SMALL_COUNT)
        )
        case = f"{measure}, {service}"
        yield Row(f"backlog, {case}", f"{unit} a record", large, small, _BASELINE, case, PART)

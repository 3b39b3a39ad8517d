"""The wall time and the peak memory of ``kafka-upgrade clients`` for a request log of 1 GB in the page cache.

The log has the recorded requests of old clients, once in 1,000 lines, among the same requests in current versions.
"""

import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.unit.kafkaupgrade.inspection.client_evidence.logs import RECORDED_LOG

PART = "request-log"
_LOG_BYTES = 10**9
_LINES_PER_OLD_REQUEST = 1_000
_ROUNDS = 5
_FLAG = b"requestApiVersionDeprecated"
_GREP = "grep -c"
_LIMIT = "100 MB"
TARGETS = (
    Target.limit_ratio(PART, "time", against=_GREP, must=5),
    Target.limit_ratio(PART, "memory", against=_LIMIT, must=1),
)
_CLIENTS = """
import sys
from kafkaupgrade.commands.kafka_upgrade import main
code = main(["clients", "--release-version", "4.4", sys.argv[1]])
print(next(line for line in open("/proc/self/status") if line.startswith("VmHWM")))
sys.exit(code)
"""


def measure_rows():
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "kafka-request.log")
        _write_log(path)
        grep_times, own_times = [], []
        for _ in range(_ROUNDS):
            grep_times.append(_time_command(["grep", "-c", _FLAG, path])[0])
            seconds, output = _time_command([sys.executable, "-c", _CLIENTS, path])
            own_times.append(seconds)
    assert output.startswith("Kafka 4.4 will reject 3 clients."), output
    *_, peak_kib, _unit = output.split()
    title = "clients, a request log of 1 GB"
    yield Row(f"{title}, wall time", "s", min(own_times), min(grep_times), _GREP, "time", PART)
    yield Row(f"{title}, peak memory", "MB", int(peak_kib) * 1024 / 10**6, 100, _LIMIT, "memory", PART)


def _write_log(path):
    old_lines = RECORDED_LOG.read_bytes()
    new_lines = re.sub(rb'(?<="requestApiVersion":)\d+', b"9", old_lines).replace(b',"%s":true' % _FLAG, b"")
    section = old_lines + new_lines * (_LINES_PER_OLD_REQUEST - 1)
    with path.open("wb") as file:
        while file.tell() < _LOG_BYTES:
            file.write(section)


def _time_command(command):
    start = time.perf_counter()
    # With /dev/null as its output, grep would stop at the first match.
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    return time.perf_counter() - start, result.stdout

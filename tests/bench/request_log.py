"""The wall time and the peak memory of ``kafka-upgrade clients`` for a request log of 1 GB in the page cache.

The usual log has recorded requests of old clients, once in 1,000 lines, among the same requests in current versions.
A log at INFO has only those of old clients, with varying offsets, ids and times.
"""

import random
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.upgrade.logs import RECORDED_LOG

PART = "request-log"
_LOG_BYTES = 10**9
_LINES_PER_OLD_REQUEST = 1_000
_ROUNDS = 5
_CLIENTS_AT_INFO = 50
_FLAG = b"requestApiVersionDeprecated"
_GREP = "grep -c"
_LIMIT = "100 MB"
TARGETS = (
    Target.limit_ratio(PART, "time", against=_GREP, must=8),
    Target.limit_ratio(PART, "time at INFO", against=_GREP, must=60),
    Target.limit_ratio(PART, "memory", against=_LIMIT, must=1),
    Target.limit_ratio(PART, "memory at INFO", against=_LIMIT, must=1),
)
_CLIENTS = """
import sys
from kafkaupgrade.commands.kafka_upgrade import main
code = main(["clients", "--release-version", "4.4", sys.argv[1]])
print(next(line for line in open("/proc/self/status") if line.startswith("VmHWM")))
sys.exit(code)
"""


def measure_rows():
    yield from _measure_log(_write_log, 3, "")
    yield from _measure_log(_write_log_at_info, _CLIENTS_AT_INFO, " at INFO")


def _measure_log(write, client_count, suffix):
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "kafka-request.log")
        write(path)
        grep_times, own_times = [], []
        for _ in range(_ROUNDS):
            grep_times.append(_time_command(["grep", "-c", _FLAG, path])[0])
            seconds, output = _time_command([sys.executable, "-c", _CLIENTS, path])
            own_times.append(seconds)
    assert output.startswith(f"Kafka 4.4 will reject {client_count} clients."), output
    *_, peak_kib, _unit = output.split()
    title = f"clients, a request log of 1 GB{suffix}"
    yield Row(f"{title}, wall time", "s", min(own_times), min(grep_times), _GREP, f"time{suffix}", PART)
    yield Row(f"{title}, peak memory", "MB", int(peak_kib) * 1024 / 10**6, 100, _LIMIT, f"memory{suffix}", PART)


def _write_log_at_info(path):
    """Write 1,000 requests a second. Each client has its own group, and four hosts and topics."""
    template = RECORDED_LOG.read_text()
    for pattern, field in {
        r"(?m)(?<=^\[)[^]]*": "%(time)s",
        r'(?:(?<="clientId":")|(?<="groupId":"))[^"]*': "app-%(client)d",
        r'(?:(?<="name":")|(?<="topic":"))[^"]*': "topic-%(client)d-%(topic)d",
        r'(?:(?<=Offset":)|(?<=correlationId":)|(?<=InBytes":)|(?<=memberId":"))\d*': "%(number)d",
        r"-127\.0\.0\.1:\d+-\d+": "-10.0.%(client)d.%(host)d:%(port)d-%(number)d",
    }.items():
        template = re.sub(pattern, field, template)
    lines = template.splitlines(keepends=True)
    limits = {"client": _CLIENTS_AT_INFO, "topic": 4, "host": 4, "port": 2**16, "number": 10**7}
    rng = random.Random(0)
    milliseconds = 0
    with path.open("wb") as file:
        while file.tell() < _LOG_BYTES:
            milliseconds += 1
            values = {name: rng.randrange(limit) for name, limit in limits.items()}
            values["time"] = time.strftime(f"%F %T,{milliseconds % 1000:03}", time.gmtime(milliseconds // 1000))
            file.write((rng.choice(lines) % values).encode())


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

"""Runs the mock or kfake (franz-go's mock broker) as a process, and measures its resource usage. Needs Linux."""

import json
import re
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from kafkaproto import messages
from kafkaproto.protocol.addresses import Address
from tests.support.mocks.blocking_client import Client

MOCK_COMMAND = [sys.executable, "-m", "mockcontroller"]
_RESPONSE_TIMEOUT_S = 300
_PROBE_INTERVAL_S = 0.001
_READ_BYTES = 2**20
_CPUCLOCK_SCHED = 2
"""Linux's type of the clock that counts the time for which a process was scheduled."""


class _LongTimeoutClient(Client):
    """A test client that waits long enough for the responses of a large cluster."""

    def __init__(self, port):
        super().__init__(port)
        self._socket.settimeout(_RESPONSE_TIMEOUT_S)


class Server:
    """A server process that has just printed its ready line, a JSON object with its addresses."""

    def __init__(self, pid, ready_line):
        self.pid = pid
        self._addresses = json.loads(ready_line)
        self.startup_cpu_ms = self._read_cpu_ms()

    @property
    def controller_address(self):
        return self._addresses["bootstrap_controller"]

    @property
    def broker_address(self):
        # kfake reports its only listener as bootstrap_controller.
        return self._addresses.get("bootstrap_server", self.controller_address)

    def connect_to_broker(self):
        return _connect(self.broker_address)

    def connect_to_controller(self):
        return _connect(self.controller_address)

    def call_control_api(self, path, body=None):
        """Send an HTTP request about the mock's first cluster, and discard the response."""
        url = f"{self._addresses['control']}/clusters/1/{path}"
        request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as response:
            while response.read(_READ_BYTES):
                pass

    def measure_cpu_ms(self, job):
        """Call ``job``, and return the CPU time that the server used meanwhile."""
        before = self._read_cpu_ms()
        job()
        return self._read_cpu_ms() - before

    def measure_longest_wait_ms(self, job):
        """Call ``job``, and return another client's longest wait for a response, in the server's CPU time."""
        finished = threading.Event()
        with ThreadPoolExecutor(max_workers=1) as pool:
            probing = pool.submit(self._probe_until, finished)
            try:
                job()
            finally:
                finished.set()
        return max(probing.result())

    def read_peak_memory_mb(self):
        status = Path(f"/proc/{self.pid}/status").read_text()
        (peak_kib,) = re.findall(r"VmHWM:\s+(\d+) kB", status)
        return int(peak_kib) * 1024 / 10**6

    def _probe_until(self, finished):
        """Send ApiVersions until the event is set, at least once. Return the server's CPU time during each request."""
        with self.connect_to_controller() as client:
            probe = partial(client.frame, messages.ApiVersionsRequest(), version=0)
            waits_ms = [self.measure_cpu_ms(probe)]
            while not finished.wait(_PROBE_INTERVAL_S):
                waits_ms.append(self.measure_cpu_ms(probe))
        return waits_ms

    def _read_cpu_ms(self):
        # Python lacks clock_getcpuclockid(3), which puts the inverted pid above three bits for the clock's type.
        clock_id = (~self.pid << 3) | _CPUCLOCK_SCHED
        return time.clock_gettime(clock_id) * 1000


def _connect(address):
    return _LongTimeoutClient(Address.parse(address).port)


@contextmanager
def start_server(*command):
    """Yield the server once it is ready, and kill it afterwards."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            yield Server(process.pid, ready_line=process.stdout.readline())
        finally:
            process.kill()


def start_mock(*options):
    """Like ``start_server``, for a mock with a controller listener and a broker listener."""
    return start_server(*MOCK_COMMAND, "--listen", "127.0.0.1:0", "--broker-listen", "127.0.0.1:0", *options)

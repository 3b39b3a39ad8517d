"""Shows whether Telegraf loses the records that wait for its output when it cannot parse a later record.

It needs only Telegraf, confluent-kafka and a plaintext Kafka node, so that it can go into a bug report.
Each case leaves a topic and a group with a random name. Telegraf's log goes to standard error.
"""

import argparse
import re
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

GOOD_RECORDS = [f"reading number={number}i" for number in range(10)]
BAD_RECORD = "unparsable"
FINAL_NUMBER = 99
"""The number in the record that is written after the restart. Its arrival shows that Telegraf has caught up."""
OUTAGE_S = 5
"""How long Telegraf runs after its first failed write. It commits once a second."""
TIMEOUT_S = 120
CONFIG = """
[agent]
  flush_interval = "1s"

[[outputs.http]]
  url = "http://127.0.0.1:{port}"

[[inputs.kafka_consumer]]
  brokers = ["{bootstrap_server}"]
  kafka_version = "4.0.0"
  topics = ["{name}"]
  consumer_group = "{name}"
  data_format = "influx"
"""


class Output(HTTPServer):
    """The destination of Telegraf's metrics. It responds with status 503 while it is down."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), WriteHandler)
        self.is_up = False
        self.has_rejected = False
        self.numbers: list[int] = []


class WriteHandler(BaseHTTPRequestHandler):
    server: Output

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.server.is_up:
            self.server.numbers += map(int, re.findall(rb"number=(\d+)i", body))
            self.send_response_only(HTTPStatus.NO_CONTENT)
        else:
            self.server.has_rejected = True
            self.send_response_only(HTTPStatus.SERVICE_UNAVAILABLE)
        self.end_headers()


@contextmanager
def run_telegraf(binary: str, config: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run Telegraf during the block, and then end it with SIGTERM."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "telegraf.conf")
        path.write_text(config, "utf-8")
        process = subprocess.Popen([binary, "--config", path], stdout=sys.stderr)
        try:
            yield process
        finally:
            process.terminate()
            try:
                process.wait(TIMEOUT_S)
            finally:
                process.kill()


def wait_until(condition: Callable[[], bool], telegraf: subprocess.Popen[bytes], event: str) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if telegraf.poll() is not None or time.monotonic() > deadline:
            raise SystemExit(f"Telegraf has exited or timed out before {event}")
        time.sleep(0.1)


def write_records(bootstrap_server: str, topic: str, values: list[str]) -> None:
    producer = Producer({"bootstrap.servers": bootstrap_server, "enable.idempotence": True})
    errors = []
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT_S)
    if errors != [None] * len(values):
        raise SystemExit(f"cannot write the records, which would then seem lost: {errors}")


def fetch_committed_offset(bootstrap_server: str, name: str) -> int | None:
    consumer = Consumer({"bootstrap.servers": bootstrap_server, "group.id": name})
    (partition,) = consumer.committed([TopicPartition(name, 0)], TIMEOUT_S)
    consumer.close()
    return partition.offset if partition.offset >= 0 else None


def reproduce(bootstrap_server: str, binary: str, settings: list[str], values: list[str]) -> str:
    """Restart Telegraf during an outage of its output, and return what Telegraf has committed and delivered."""
    name = f"bad-record-{uuid.uuid4()}"
    admin = AdminClient({"bootstrap.servers": bootstrap_server})
    admin.create_topics([NewTopic(name, 1)])[name].result()
    write_records(bootstrap_server, name, values)

    output = Output()
    threading.Thread(target=output.serve_forever, daemon=True).start()
    config = CONFIG.format(port=output.server_port, bootstrap_server=bootstrap_server, name=name) + "\n".join(settings)

    with run_telegraf(binary, config) as telegraf:
        wait_until(lambda: output.has_rejected, telegraf, "its first write")
        time.sleep(OUTAGE_S)
    offset = fetch_committed_offset(bootstrap_server, name)

    output.is_up = True
    with run_telegraf(binary, config) as telegraf:
        write_records(bootstrap_server, name, [f"reading number={FINAL_NUMBER}i"])
        wait_until(lambda: FINAL_NUMBER in output.numbers, telegraf, "the delivery of the final record")
    output.shutdown()
    output.server_close()
    return f"committed offset during the outage: {offset}, delivered: {output.numbers}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True)
    parser.add_argument("telegraf", help="the path of the Telegraf binary")
    parser.add_argument("settings", nargs="*", metavar="NAME=VALUE", help="of the input kafka_consumer, in TOML")
    options = parser.parse_args()

    for case, values in {"bad record": [*GOOD_RECORDS, BAD_RECORD], "control": GOOD_RECORDS}.items():
        print(f"{case}: {reproduce(options.bootstrap_server, options.telegraf, options.settings, values)}", flush=True)


if __name__ == "__main__":
    main()

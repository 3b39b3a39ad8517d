"""Reproduces a stall of confluent-kafka's consumer after NOT_COORDINATOR for its first OffsetFetch.

It needs only confluent-kafka, ``confluent_hang.py`` and a plaintext Kafka node on this host, so that it can go into a
bug report. It prints "stalled" or "fetched", and leaves a topic and a group with a random name.
"""

import argparse
import struct
import sys
import threading
import time
import uuid

from confluent_hang import start_forwarders
from confluent_kafka import Consumer, KafkaError, Producer

OFFSET_FETCH_API_KEY = 9
NAME = f"stall-{uuid.uuid4()}"

has_rejected = threading.Event()


def reject_first_offset_fetch(request: bytes, response: bytes) -> bytes:
    api_key, version, correlation_id = struct.unpack_from(">hhi", request, offset=4)
    has_group_list = version >= 8
    if api_key != OFFSET_FETCH_API_KEY or not has_group_list or has_rejected.is_set():
        return response
    has_rejected.set()
    no_tags, no_topics, one_group, throttle_time = b"\0", b"\1", b"\2", bytes(4)
    group_id = bytes([len(NAME) + 1]) + NAME.encode()
    group = group_id + no_topics + struct.pack(">h", KafkaError.NOT_COORDINATOR) + no_tags
    payload = struct.pack(">i", correlation_id) + no_tags + throttle_time + one_group + group + no_tags
    return struct.pack(">i", len(payload)) + payload


def poll_record(consumer: Consumer, seconds: float) -> str:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        message = consumer.poll(1)
        if message is None:
            continue
        if not message.error():
            return "fetched"
        print(message.error(), file=sys.stderr)
    return "stalled"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", required=True, help="a cluster that creates topics at first use")
    parser.add_argument("--timeout", type=float, default=60, help="the seconds after which the consumer has stalled")
    parser.add_argument("settings", nargs="*", metavar="NAME=VALUE", help="of the consumer, such as debug=all")
    options = parser.parse_args()

    producer = Producer({"bootstrap.servers": options.bootstrap_server})
    errors = []
    producer.produce(NAME, b"value", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors != [None]:
        raise SystemExit(f"cannot write the record, without which any consumer would seem stalled: {errors}")
    brokers = producer.list_topics(NAME).brokers.values()
    servers = start_forwarders([(broker.host, broker.port) for broker in brokers], reject_first_offset_fetch)

    settings = dict(setting.split("=", 1) for setting in options.settings)
    consumer = Consumer({"bootstrap.servers": servers, "group.id": NAME, "auto.offset.reset": "earliest", **settings})
    consumer.subscribe([NAME])
    outcome = poll_record(consumer, options.timeout)
    if not has_rejected.is_set():
        raise SystemExit("no error was injected, since the consumer has sent no OffsetFetch of version 8 or later")
    print(outcome)
    consumer.close()


if __name__ == "__main__":
    main()

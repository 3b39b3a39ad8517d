"""Reproduces a hang of confluent-kafka's ``send_offsets_to_transaction`` after one lost Produce response.

It needs only the standard library and confluent-kafka, so that it can go into a bug report. It runs against
librdkafka's own mock cluster, or against a plaintext Kafka cluster on this host. It prints "hung" or "committed".
"""

import argparse
import os
import socket
import struct
import threading
import uuid
from collections.abc import Callable, Iterator
from contextlib import suppress

from confluent_kafka import Consumer, Producer, TopicPartition

PRODUCE_API_KEY = b"\0\0"

Fault = Callable[[bytes, bytes], bytes | None]
"""Takes the frames of a request and its response. Returns the frame for the client, or None to disconnect it."""

drop_next_produce_response = threading.Event()


def drop_produce_response(request: bytes, response: bytes) -> bytes | None:
    if request[4:6] == PRODUCE_API_KEY and drop_next_produce_response.is_set():
        drop_next_produce_response.clear()
        return None
    return response


def read_frames(connection: socket.socket) -> Iterator[bytes]:
    with suppress(OSError), connection.makefile("rb") as stream:
        while size := stream.read(4):
            yield size + stream.read(int.from_bytes(size))


def forward(client: socket.socket, address: tuple[str, int], replacements: dict[bytes, bytes], fault: Fault) -> None:
    """Forward one request and its response at a time, as a broker handles them."""
    with suppress(OSError), client, socket.create_connection(address) as broker:
        responses = read_frames(broker)
        for request in read_frames(client):
            broker.sendall(request)
            response = next(responses, None)
            if response is None:
                return
            response = fault(request, response)
            if response is None:
                return
            for old, new in replacements.items():
                response = response.replace(old, new)
            client.sendall(response)


def accept(listener: socket.socket, address: tuple[str, int], replacements: dict[bytes, bytes], fault: Fault) -> None:
    while True:
        client, _ = listener.accept()
        threading.Thread(target=forward, args=(client, address, replacements, fault), daemon=True).start()


def start_forwarders(broker_addresses: list[tuple[str, int]], fault: Fault) -> str:
    """Put a forwarder in front of each broker, and return their addresses for ``bootstrap.servers``."""
    listeners = {address: socket.create_server(("127.0.0.1", 0)) for address in broker_addresses}
    ports = {address: listener.getsockname()[1] for address, listener in listeners.items()}
    # Responses must name the forwarders, or the client would bypass them. They have an int32 port after the host.
    replacements = {
        host.encode() + struct.pack(">i", port): host.encode() + struct.pack(">i", new_port)
        for (host, port), new_port in ports.items()
    }
    for address, listener in listeners.items():
        threading.Thread(target=accept, args=(listener, address, replacements, fault), daemon=True).start()
    return ",".join(f"127.0.0.1:{port}" for port in ports.values())


def run_transaction(producer: Producer, topic: str, group_metadata: object, offset: int) -> None:
    producer.begin_transaction()
    producer.produce(topic, b"value", partition=0)
    # The response must be lost first: the call below survives if its TxnOffsetCommit fails with the same connection.
    producer.flush()
    producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)], group_metadata)
    producer.commit_transaction()


def report(outcome: str) -> None:
    print(outcome, flush=True)
    # A normal exit would wait for the call that hangs.
    os._exit(0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap-server", help="a cluster that creates topics at first use; default: the mock")
    parser.add_argument("--mock-brokers", type=int, default=1)
    parser.add_argument("--timeout", type=float, default=15, help="the seconds after which a transaction has hung")
    parser.add_argument("settings", nargs="*", metavar="NAME=VALUE", help="of the producer, such as debug=all")
    options = parser.parse_args()

    name = f"hang-{uuid.uuid4()}"
    if options.bootstrap_server:
        direct_client = Producer({"bootstrap.servers": options.bootstrap_server})
    else:
        direct_client = Producer({"test.mock.num.brokers": options.mock_brokers})
    brokers = direct_client.list_topics(name).brokers.values()
    bootstrap_servers = start_forwarders([(broker.host, broker.port) for broker in brokers], drop_produce_response)

    consumer = Consumer({"bootstrap.servers": bootstrap_servers, "group.id": name})
    settings = dict(setting.split("=", 1) for setting in options.settings)
    producer = Producer({"bootstrap.servers": bootstrap_servers, "transactional.id": name, **settings})
    producer.init_transactions()
    # The first transaction puts the group's coordinator into the producer's cache.
    run_transaction(producer, name, consumer.consumer_group_metadata(), offset=1)

    timer = threading.Timer(options.timeout, report, ["hung"])
    # An exception must end the program, instead of counting as a hang.
    timer.daemon = True
    timer.start()
    drop_next_produce_response.set()
    run_transaction(producer, name, consumer.consumer_group_metadata(), offset=2)
    run_transaction(producer, name, consumer.consumer_group_metadata(), offset=3)
    assert not drop_next_produce_response.is_set()
    report("committed")


if __name__ == "__main__":
    main()

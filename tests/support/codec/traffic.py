"""Generates producer and consumer traffic for the benchmark and for the memory tests of captures."""

import uuid
from itertools import cycle
from typing import NamedTuple

from kafkaproto import Message, encode_request, encode_response, messages
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.messages.produce_response import PartitionProduceResponse, TopicProduceResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.records import Record, encode_batch

TOPIC = "orders"
BROKER_ADDRESS = Address("127.0.0.1", 9092)
_EXCHANGES_PER_SECOND = 1000
_FIRST_CLIENT_PORT = 20_000
_PORTS_PER_HOST = 40_000


class Exchange(NamedTuple):
    """A request, and its response if it has one."""

    request: Message
    response: Message | None
    version: int


def build_batch(records, size=200):
    """Encode a batch of this many records, whose values have ``size`` bytes."""
    return encode_batch([Record(b"v" * size, key=b"key", offset=offset, timestamp=1) for offset in range(records)])


def build_produce_exchange(batches, acks=1):
    """Build a Produce exchange for these encoded batches. With ``acks=0`` a broker does not respond."""
    topic = TopicProduceData(name=TOPIC, partition_data=[PartitionProduceData(records=batches)])
    result = TopicProduceResponse(name=TOPIC, partition_responses=[PartitionProduceResponse(base_offset=7)])
    response = None if acks == 0 else messages.ProduceResponse(responses=[result])
    return Exchange(messages.ProduceRequest(acks=acks, timeout_ms=30_000, topic_data=[topic]), response, version=7)


def build_fetch_request(topic_id=uuid.UUID(int=0)):  # noqa: B008 - immutable
    topic = FetchTopic(topic=TOPIC, topic_id=topic_id, partitions=[FetchPartition(partition_max_bytes=2**20)])
    return messages.FetchRequest(max_bytes=2**20, topics=[topic])


def build_fetch_exchange(batches):
    """Build a Fetch exchange that returns these encoded batches."""
    result = FetchableTopicResponse(topic=TOPIC, partitions=[PartitionData(records=batches)])
    return Exchange(build_fetch_request(), messages.FetchResponse(responses=[result]), version=11)


def build_heartbeat_exchange():
    request = messages.HeartbeatRequest(group_id="group", member_id="member")
    return Exchange(request, messages.HeartbeatResponse(), version=3)


def build_mixed_exchanges():
    """Build a typical mix, at versions that Wireshark's own dissector can also read."""
    small_batch = build_batch(records=1)
    large_batch = build_batch(records=15)
    return [
        build_produce_exchange(small_batch),
        build_produce_exchange(small_batch),
        build_produce_exchange(large_batch),
        build_fetch_exchange(small_batch + small_batch + large_batch),
        build_heartbeat_exchange(),
    ]


def write_capture(file, exchanges, *, min_bytes, connection_count=8):
    """Write a capture that repeats the exchanges, round robin over the connections, for ``min_bytes`` of payload.

    Returns the number of exchanges written.
    """
    writer = CaptureWriter(file)
    repeated_exchanges = cycle(exchanges)
    connections = {}
    written_bytes = 0
    exchange_count = 0
    while written_bytes < min_bytes:
        time_s = exchange_count / _EXCHANGES_PER_SECOND
        client = _build_client_address(exchange_count % connection_count)
        if client not in connections:
            connections[client] = writer.connection(client, BROKER_ADDRESS, time_s)
        exchange = next(repeated_exchanges)
        written_bytes += _write_exchange(connections[client], exchange, time_s, correlation_id=exchange_count)
        exchange_count += 1
    return exchange_count


def _build_client_address(connection_index):
    host_index, port_index = divmod(connection_index, _PORTS_PER_HOST)
    return Address(f"127.0.1.{host_index}", _FIRST_CLIENT_PORT + port_index)


def _write_exchange(connection, exchange, time_s, *, correlation_id):
    """Add an exchange's frames to a captured connection, and return their size in bytes."""
    request_frame = encode_request(exchange.request, exchange.version, correlation_id=correlation_id, client_id="app")
    connection.add(request_frame, time_s, by_client=True)
    if exchange.response is None:
        return len(request_frame)
    response_frame = encode_response(exchange.response, exchange.version, correlation_id=correlation_id)
    connection.add(response_frame, time_s, by_client=False)
    return len(request_frame) + len(response_frame)

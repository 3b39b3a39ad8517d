"""Generates producer and consumer traffic for the benchmark and for the memory tests of captures."""

import uuid
from itertools import count, cycle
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
_FIRST_CLIENT_PORT = 20_000
_PORTS_PER_HOST = 40_000


class Exchange(NamedTuple):
    request: Message
    response: Message | None
    version: int


def build_batch(records, size=200):
    """Encode a batch of this many records, whose values have ``size`` bytes."""
    return encode_batch([Record(b"v" * size, key=b"key", offset=offset, timestamp=1) for offset in range(records)])


def build_produce_exchange(records, acks=1):
    topic = TopicProduceData(name=TOPIC, partition_data=[PartitionProduceData(records=records)])
    result = TopicProduceResponse(name=TOPIC, partition_responses=[PartitionProduceResponse(base_offset=7)])
    response = messages.ProduceResponse(responses=[result]) if acks else None
    return Exchange(messages.ProduceRequest(acks=acks, timeout_ms=30_000, topic_data=[topic]), response, version=7)


def build_fetch_request(topic_id=uuid.UUID(int=0)):  # noqa: B008 - immutable
    topic = FetchTopic(topic=TOPIC, topic_id=topic_id, partitions=[FetchPartition(partition_max_bytes=2**20)])
    return messages.FetchRequest(max_bytes=2**20, topics=[topic])


def build_fetch_exchange(records):
    result = FetchableTopicResponse(topic=TOPIC, partitions=[PartitionData(records=records)])
    return Exchange(build_fetch_request(), messages.FetchResponse(responses=[result]), version=11)


def build_heartbeat_exchange():
    request = messages.HeartbeatRequest(group_id="group", member_id="member")
    return Exchange(request, messages.HeartbeatResponse(), version=3)


def build_mixed_exchanges():
    """Build a typical mix, at versions that Wireshark's own dissector can also read."""
    return [
        build_produce_exchange(build_batch(1)),
        build_produce_exchange(build_batch(1)),
        build_produce_exchange(build_batch(15)),
        build_fetch_exchange(build_batch(1) * 2 + build_batch(15)),
        build_heartbeat_exchange(),
    ]


def write_capture(file, size, exchanges, connections=8):
    """Repeat the exchanges until ``size`` bytes of payload are written. Returns their number."""
    writer = CaptureWriter(file)
    written = 0
    streams = {}
    for exchange_index, (request, response, version) in zip(count(), cycle(exchanges)):
        if written >= size:
            break
        index = exchange_index % connections
        time = exchange_index / 1000
        if index not in streams:
            host_index, port_index = divmod(index, _PORTS_PER_HOST)
            client = Address(f"127.0.1.{host_index}", _FIRST_CLIENT_PORT + port_index)
            streams[index] = writer.connection(client, Address("127.0.0.1", 9092), time)
        frame = encode_request(request, version, correlation_id=exchange_index, client_id="app")
        streams[index].add(frame, time, by_client=True)
        written += len(frame)
        if response is not None:
            frame = encode_response(response, version, correlation_id=exchange_index)
            streams[index].add(frame, time, by_client=False)
            written += len(frame)
    return exchange_index

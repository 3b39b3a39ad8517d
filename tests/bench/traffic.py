"""Generates producer and consumer traffic for the benchmark and for the memory tests of captures.

An exchange is a tuple of a request, its response or None, and their version.
"""

import uuid
from itertools import count, cycle

from kafkaproto import encode_request, encode_response, messages
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.messages.produce_response import PartitionProduceResponse, TopicProduceResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.records import Record, encode_batch

TOPIC = "orders"


def build_batch(records, size=200):
    return encode_batch([Record(b"v" * size, key=b"key", offset=offset, timestamp=1) for offset in range(records)])


def build_produce_exchange(records, acks=1):
    topic = TopicProduceData(name=TOPIC, partition_data=[PartitionProduceData(records=records)])
    result = TopicProduceResponse(name=TOPIC, partition_responses=[PartitionProduceResponse(base_offset=7)])
    response = messages.ProduceResponse(responses=[result]) if acks else None
    return messages.ProduceRequest(acks=acks, timeout_ms=30_000, topic_data=[topic]), response, 7


def build_fetch_request(topic_id=uuid.UUID(int=0)):  # noqa: B008 - immutable
    topic = FetchTopic(topic=TOPIC, topic_id=topic_id, partitions=[FetchPartition(partition_max_bytes=2**20)])
    return messages.FetchRequest(max_bytes=2**20, topics=[topic])


def build_fetch_exchange(records):
    result = FetchableTopicResponse(topic=TOPIC, partitions=[PartitionData(records=records)])
    return build_fetch_request(), messages.FetchResponse(responses=[result]), 11


def build_heartbeat_exchange():
    return messages.HeartbeatRequest(group_id="group", member_id="member"), messages.HeartbeatResponse(), 3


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
    for number, (request, response, version) in zip(count(), cycle(exchanges)):
        if written >= size:
            break
        index = number % connections
        time = number / 1000
        if index not in streams:
            client = Address(f"127.0.1.{index // 40_000}", 20_000 + index % 40_000)
            streams[index] = writer.connection(client, Address("127.0.0.1", 9092), time)
        frame = encode_request(request, version, correlation_id=number, client_id="app")
        streams[index].add(frame, time, by_client=True)
        written += len(frame)
        if response is not None:
            frame = encode_response(response, version, correlation_id=number)
            streams[index].add(frame, time, by_client=False)
            written += len(frame)
    return number

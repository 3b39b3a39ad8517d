"""Generated traffic of producers and consumers, for the benchmark and for the memory tests of captures."""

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


def batch(records, size=200):
    return encode_batch([Record(b"v" * size, key=b"key", offset=offset, timestamp=1) for offset in range(records)])


def produce(records, acks=1):
    topic = TopicProduceData(name=TOPIC, partition_data=[PartitionProduceData(records=records)])
    result = TopicProduceResponse(name=TOPIC, partition_responses=[PartitionProduceResponse(base_offset=7)])
    response = messages.ProduceResponse(responses=[result]) if acks else None
    return messages.ProduceRequest(acks=acks, timeout_ms=30_000, topic_data=[topic]), response, 7


def fetch_request(topic_id=uuid.UUID(int=0)):  # noqa: B008 - immutable
    topic = FetchTopic(topic=TOPIC, topic_id=topic_id, partitions=[FetchPartition(partition_max_bytes=2**20)])
    return messages.FetchRequest(max_bytes=2**20, topics=[topic])


def fetch(records):
    result = FetchableTopicResponse(topic=TOPIC, partitions=[PartitionData(records=records)])
    return fetch_request(), messages.FetchResponse(responses=[result]), 11


def heartbeat():
    return messages.HeartbeatRequest(group_id="group", member_id="member"), messages.HeartbeatResponse(), 3


def mixed():
    """Versions that Wireshark's own dissector reads too."""
    return [produce(batch(1)), produce(batch(1)), produce(batch(15)), fetch(batch(1) * 2 + batch(15)), heartbeat()]


def write_capture(file, size, exchanges, connections=8):
    """Repeat the exchanges until ``size`` bytes of payload are written. Returns their number."""
    writer = CaptureWriter(file)
    written = 0
    opened = {}
    for number, (request, response, version) in zip(count(), cycle(exchanges)):
        if written >= size:
            break
        index = number % connections
        time = number / 1000
        if index not in opened:
            client = Address(f"127.0.1.{index // 40_000}", 20_000 + index % 40_000)
            opened[index] = writer.connection(client, Address("127.0.0.1", 9092), time)
        frames = [encode_request(request, version, correlation_id=number, client_id="app")]
        frames += [] if response is None else [encode_response(response, version, correlation_id=number)]
        for frame in frames:
            opened[index].add(frame, time, by_client=frame is frames[0])
            written += len(frame)
    return number

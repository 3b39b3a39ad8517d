"""Builds inputs for ``kafkaproto explain`` with any number of elements, such as topics, tagged fields or records."""

from collections.abc import Callable
from typing import NamedTuple

import kafkaproto
from kafkaproto import UnknownTag
from kafkaproto.messages import MetadataRequest, MetadataResponse, RequestHeader
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import with_length
from kafkaproto.records import Compression, Record, encode_batch
from tests.support.codec.traffic import build_produce_exchange

_TAGS_PER_TOPIC = 100


def _encode_topics(count):
    """Encode the body of a Metadata v1 request with ``count`` topics named "a"."""
    return count.to_bytes(4) + b"\0\1a" * count


def _encode_request_frame(count):
    header = RequestHeader(request_api_key=ApiKey.METADATA, request_api_version=1, client_id="bench")
    return with_length(kafkaproto.encode(header, version=1) + _encode_topics(count))


def _encode_unknown_tags(count):
    tags = [UnknownTag(number, b"a") for number in range(_TAGS_PER_TOPIC)]
    topic = MetadataRequestTopic(name="a", unknown_tagged_fields=tags)
    return kafkaproto.encode(MetadataRequest(topics=[topic] * (count // _TAGS_PER_TOPIC)), version=9)


def _encode_tagged_array(count):
    """Encode a PartitionChangeRecord whose only tagged field is the ISR."""
    message = kafkaproto.SchemaSet.bundled().message("PartitionChangeRecord")(isr=list(range(count)))
    return kafkaproto.encode(message, version=0)


def build_produce_frame(count, compression=Compression.NONE):
    """Encode a Produce request with one batch of ``count`` records."""
    batch = encode_batch([Record(b"a", offset=offset) for offset in range(count)], compression=compression)
    request, _, version = build_produce_exchange(batch)
    return kafkaproto.encode_request(request, version)


def build_metadata_response(partition_count):
    """Build the response of 100 brokers, with ten partitions per topic and three replicas each."""
    topics = [MetadataResponseTopic(name=f"topic-{number}") for number in range(partition_count // 10)]
    for number in range(partition_count):
        replicas = [(number + step) % 100 for step in range(3)]
        partition = MetadataResponsePartition(
            partition_index=number % 10, leader_id=replicas[0], replica_nodes=replicas, isr_nodes=replicas
        )
        topics[number // 10].partitions.append(partition)
    return MetadataResponse(topics=topics)


class Shape(NamedTuple):
    """An input that is built from a number of elements, with the arguments and the exit code of ``explain``."""

    build: Callable[[int], bytes]
    arguments: list[str]
    """The message's name and version, unless the input is a frame, whose header has them."""
    exit_code: int = 0


SHAPES = {
    "topics": Shape(_encode_topics, ["MetadataRequest", "1"]),
    "topics in a request frame": Shape(_encode_request_frame, []),
    "topics, damaged at the end": Shape(
        lambda count: _encode_topics(count)[:-1], ["MetadataRequest", "1"], exit_code=1
    ),
    "unknown tags": Shape(_encode_unknown_tags, ["MetadataRequest", "9"]),
    "int32s in a tagged field": Shape(_encode_tagged_array, ["PartitionChangeRecord", "0"]),
    "records": Shape(build_produce_frame, ["--request-frame"]),
    "compressed records": Shape(lambda count: build_produce_frame(count, Compression.ZSTD), ["--request-frame"]),
}

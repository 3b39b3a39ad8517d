"""The sample messages and the record batch of the codec benchmark, as written by Kafka's own serializers."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path

import kafkaproto
from kafkaproto import Message
from kafkaproto.messages import FetchResponse, MetadataResponse
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData

_SAMPLES = Path(__file__).parent / "samples"


@dataclass(frozen=True)
class Case:
    """A sample message."""

    letter: str
    """The id by which the targets refer to the sample."""
    title: str
    source: str | Callable[[], bytes]
    """The name of the sample's file, or the function that derives the sample from another one."""
    name: str
    version: int
    has_header: bool = False
    """Whether the sample is a whole request instead of a message body."""

    @cached_property
    def data(self) -> bytes:
        """The encoded sample, without a size prefix."""
        return (_SAMPLES / self.source).read_bytes() if isinstance(self.source, str) else self.source()

    @cached_property
    def message(self) -> Message:
        """The decoded message body."""
        if self.has_header:
            return kafkaproto.decode_request(self.frame).body
        return kafkaproto.decode(self.name, self.version, self.data)

    @property
    def frame(self) -> bytes:
        """The encoded sample with its size prefix."""
        return len(self.data).to_bytes(4, "big") + self.data


_METADATA = Case(
    letter="c",
    title="MetadataResponse v12, 1,000 partitions",
    source="metadata_v12.bin",
    name="MetadataResponse",
    version=12,
)
MESSAGES = (
    Case(
        letter="a",
        title="request header v2 and key 94",
        source="unregctl_v0.bin",
        name="UnregisterControllerRequest",
        version=0,
        has_header=True,
    ),
    Case(
        letter="b", title="ApiVersionsResponse v4", source="apiversions_v4.bin", name="ApiVersionsResponse", version=4
    ),
    _METADATA,
    Case(
        letter="d",
        title="BrokerRegistrationRequest v4",
        source="brokerreg_v4.bin",
        name="BrokerRegistrationRequest",
        version=4,
    ),
    Case(
        letter="d2",
        title="RegisterControllerRecord v0",
        source="regctlrec_v0.bin",
        name="RegisterControllerRecord",
        version=0,
    ),
)

BATCH = (_SAMPLES / "batch1000.bin").read_bytes()
"""1,000 records, uncompressed."""
BATCH_LETTER = "e"
"""The id by which the targets refer to the batch."""


def _build_shrunken_metadata() -> bytes:
    message = kafkaproto.decode(MetadataResponse, _METADATA.version, _METADATA.data)
    partitions = [partition for topic in message.topics for partition in topic.partitions]
    for partition in partitions[::10]:
        partition.isr_nodes = partition.isr_nodes[:-1]
    return kafkaproto.encode(message, _METADATA.version)


def build_fetch_response(partition_count: int) -> bytes:
    """Return the body of a Fetch response in which each partition has `BATCH` as its records."""
    partitions = [
        PartitionData(
            partition_index=index, high_watermark=1000, last_stable_offset=1000, log_start_offset=0, records=BATCH
        )
        for index in range(partition_count)
    ]
    response = FetchResponse(session_id=1, responses=[FetchableTopicResponse(topic="orders", partitions=partitions)])
    return kafkaproto.encode(response, FETCH.version)


SHRUNKEN = Case(
    letter="c2",
    title="the same, one partition in ten shrunken",
    source=_build_shrunken_metadata,
    name="MetadataResponse",
    version=12,
)
"""Case ``c`` with some shorter ISRs, which break up the runs of equally shaped items that the codec reads at once."""

FETCH = Case(
    letter="f",
    title="FetchResponse v12, 10 batches",
    source=partial(build_fetch_response, partition_count=10),
    name="FetchResponse",
    version=12,
)
"""A message that consists almost entirely of records, which every codec leaves as bytes."""

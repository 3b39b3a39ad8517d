"""The sample messages and the record batch of the codec benchmark, as written by Kafka's own serializers."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import kafkaproto
from kafkaproto import Message
from kafkaproto.messages import MetadataResponse

_SAMPLES = Path(__file__).parent / "samples"


@dataclass(frozen=True)
class Case:
    """A sample message."""

    letter: str
    """The id by which the targets refer to the sample."""
    title: str
    file: str | None
    """None only for `SHRUNKEN`, which is derived from another sample."""
    name: str
    version: int
    has_header: bool = False
    """Whether the sample is a whole request instead of a message body."""

    @cached_property
    def data(self) -> bytes:
        """The encoded sample, without a size prefix."""
        return (_SAMPLES / self.file).read_bytes() if self.file else _build_shrunken_metadata()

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
    file="metadata_v12.bin",
    name="MetadataResponse",
    version=12,
)
MESSAGES = (
    Case(
        letter="a",
        title="request header v2 and key 94",
        file="unregctl_v0.bin",
        name="UnregisterControllerRequest",
        version=0,
        has_header=True,
    ),
    Case(letter="b", title="ApiVersionsResponse v4", file="apiversions_v4.bin", name="ApiVersionsResponse", version=4),
    _METADATA,
    Case(
        letter="d",
        title="BrokerRegistrationRequest v4",
        file="brokerreg_v4.bin",
        name="BrokerRegistrationRequest",
        version=4,
    ),
    Case(
        letter="d2",
        title="RegisterControllerRecord v0",
        file="regctlrec_v0.bin",
        name="RegisterControllerRecord",
        version=0,
    ),
)

SHRUNKEN = Case(
    letter="c2", title="the same, one partition in ten shrunken", file=None, name="MetadataResponse", version=12
)
"""Case ``c`` with some shorter ISRs, which break up the runs of equally shaped items that the codec reads at once."""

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

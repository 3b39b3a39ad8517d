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
    """A sample message. The targets refer to it by ``letter``."""

    letter: str
    title: str
    file: str
    name: str
    version: int

    @property
    def has_header(self) -> bool:
        """Whether the sample is a whole request instead of a message body."""
        return self.letter == "a"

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


_METADATA = Case("c", "MetadataResponse v12, 1,000 partitions", "metadata_v12.bin", "MetadataResponse", 12)
MESSAGES = (
    Case("a", "request header v2 and key 94", "unregctl_v0.bin", "UnregisterControllerRequest", 0),
    Case("b", "ApiVersionsResponse v4", "apiversions_v4.bin", "ApiVersionsResponse", 4),
    _METADATA,
    Case("d", "BrokerRegistrationRequest v4", "brokerreg_v4.bin", "BrokerRegistrationRequest", 4),
    Case("d2", "RegisterControllerRecord v0", "regctlrec_v0.bin", "RegisterControllerRecord", 0),
)

SHRUNKEN = Case("c2", "the same, one partition in ten shrunken", "", "MetadataResponse", 12)
"""Case ``c`` with some shorter ISRs, which break up the runs of equally shaped items that the codec reads at once."""

BATCH = (_SAMPLES / "batch1000.bin").read_bytes()
"""1,000 records, uncompressed."""


def _build_shrunken_metadata() -> bytes:
    message = kafkaproto.decode(MetadataResponse, _METADATA.version, _METADATA.data)
    partitions = [partition for topic in message.topics for partition in topic.partitions]
    for partition in partitions[::10]:
        partition.isr_nodes = partition.isr_nodes[:-1]
    return kafkaproto.encode(message, _METADATA.version)

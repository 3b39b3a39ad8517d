"""Counts the packets of a capture by outcome. Each packet has exactly one outcome."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from enum import Enum

_MAX_EXAMPLES = 5


class Outcome(Enum):
    """The result of reading a packet. The value is the text that a note shows."""

    READ = "payload of a listed connection"
    NO_PAYLOAD = "TCP without payload"
    NETWORK_CONTROL = "network control"
    TLS = "TLS, which cannot be read"
    ENCRYPTED_TUNNEL = "encrypted tunnel"
    NO_REQUESTS = "TCP without a recognizable Kafka request"
    TRUNCATED_PAYLOAD = "truncated payload without a recognizable Kafka request"
    TRUNCATED_HEADER = "truncated headers"
    INVALID_HEADER = "invalid or unsupported header"
    TOO_MANY_HEADERS = "too many nested headers"
    FRAGMENT = "IP fragments, which are not reassembled"
    UDP = "UDP that is not a supported tunnel"
    IP_PROTOCOL = "unsupported IP protocol"
    ETHER_TYPE = "unsupported EtherType"
    LINK_TYPE = "unsupported link type"
    BLOCK_TYPE = "unsupported pcapng block type"
    NOT_A_PACKET = "not recognized as a complete TCP packet"


_LOSSLESS_OUTCOMES = {Outcome.READ, Outcome.NO_PAYLOAD, Outcome.NETWORK_CONTROL}
"""The outcomes that cannot hide a request, and therefore get no note."""


class PacketCounts:
    """Counts the packets per outcome. It keeps only a few examples of each outcome, so that its size is bounded."""

    def __init__(self) -> None:
        self.totals: Counter[Outcome] = Counter()
        self._examples: dict[Outcome, list[str]] = {outcome: [] for outcome in Outcome}

    def add(self, outcome: Outcome, example: str = "", count: int = 1) -> None:
        """Count packets. ``example`` identifies them, for instance by a port or a protocol number."""
        if not count:
            return
        self.totals[outcome] += count
        examples = self._examples[outcome]
        # One example more than is shown is kept, as evidence for "and others".
        if example and len(examples) <= _MAX_EXAMPLES and example not in examples:
            examples.append(example)

    def format_notes(self) -> Iterator[str]:
        """Yield a note for each outcome that may have hidden a request, the most frequent first."""
        for outcome, count in self.totals.most_common():
            if outcome not in _LOSSLESS_OUTCOMES:
                noun = "packet" if count == 1 else "packets"
                yield f"skipped {count} {noun}: {outcome.value}{self._format_examples(outcome)}"

    def _format_examples(self, outcome: Outcome) -> str:
        examples = self._examples[outcome]
        if not examples:
            return ""
        text = ", ".join(examples[:_MAX_EXAMPLES])
        if len(examples) > _MAX_EXAMPLES:
            text += " and others"
        return f" ({text})"

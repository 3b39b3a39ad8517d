"""Finds the rejected requests in a packet capture. It shows no principal, and nothing of a listener with TLS."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime

from kafkaproto.captures.capture import CapturedConnection, stream_capture
from kafkaproto.captures.conversations import Exchange
from kafkaproto.captures.packet_counts import Outcome, PacketCounts
from kafkaproto.captures.pcap_reader import CaptureError, Packet, read_packets
from kafkaproto.common.wording import format_count
from kafkaproto.errors import KafkaProtoError
from kafkaproto.removed_versions import schemas_for
from kafkaproto.sets import SchemaSet
from kafkaupgrade.facts.client_evidence import ApiVersion, EvidenceFile, EvidenceKind, Period
from kafkaupgrade.inspection.client_evidence.sightings import Sighting, Sightings
from kafkaupgrade.inspection.client_evidence.sources import Source

_OTHER_PROTOCOLS = (Outcome.UDP, Outcome.IP_PROTOCOL, Outcome.ETHER_TYPE)
"""What any interface carries besides TCP. It is no reason to doubt a capture that has requests."""


def read_capture(source: Source, sightings: Sightings) -> EvidenceFile:
    """Add the rejected requests of a capture to the sightings, and return what the capture covers."""
    schemas = SchemaSet.bundled()
    gaps: list[str] = []
    packets: Counter[Outcome] = Counter()
    incomplete_count = 0
    period = None
    has_requests = False
    for part in stream_capture(schemas, _read_packets(source, gaps)):
        packets += part.packets
        incomplete_count += part.incomplete_connections
        times = []
        for connection, exchange in part.exchanges:
            if exchange.request is None or exchange.api_key is None or exchange.version is None:
                continue
            times.append(exchange.request.time)
            api_version = ApiVersion(exchange.api_key, exchange.version)
            if api_version in sightings.rejected_versions:
                sightings.add(_build_sighting(schemas, api_version, connection, exchange))
        if times:
            has_requests = True
            period = Period.around([*(period or ()), _convert_time(min(times)), _convert_time(max(times))])

    gaps += _describe_skipped(packets)
    if incomplete_count:
        connections = format_count(incomplete_count, "connection")
        gaps.append(f"it lacks bytes of the requests of {connections}, as after dropped or truncated packets")
    if not has_requests:
        gaps.append("it has no readable Kafka request")
    return EvidenceFile(source.name, EvidenceKind.CAPTURE if has_requests else None, period, tuple(gaps))


def _read_packets(source: Source, gaps: list[str]) -> Iterator[Packet]:
    try:
        yield from read_packets(source.stream)
    except CaptureError as error:
        gaps.append(str(error))


def _build_sighting(
    schemas: SchemaSet, api_version: ApiVersion, connection: CapturedConnection, exchange: Exchange
) -> Sighting:
    assert exchange.request is not None
    try:
        body = schemas_for(schemas, *api_version).decode_request(exchange.request.data).body
    except KafkaProtoError:
        # The header of a request that was not captured whole still names its client.
        body = None
    return Sighting(
        api_version=api_version,
        client_id=exchange.client_id or "",
        principal=None,
        host=None if connection.client is None else connection.client.host,
        time=_convert_time(exchange.request.time),
        body=body,
    )


def _convert_time(seconds: float) -> datetime | None:
    """Convert the time of a packet. Some formats have none, and give 0."""
    try:
        return datetime.fromtimestamp(int(seconds), UTC) if seconds > 0 else None
    except (ValueError, OverflowError, OSError):
        return None


def _describe_skipped(packets: Counter[Outcome]) -> Iterator[str]:
    skipped = PacketCounts()
    for outcome, count in packets.items():
        if outcome not in _OTHER_PROTOCOLS:
            skipped.add(outcome, count=count)
    return skipped.format_notes()

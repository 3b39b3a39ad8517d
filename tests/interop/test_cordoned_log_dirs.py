"""Compares how the mock and a real 4.4.0 controller record cordoned log directories (KIP-1066).

Covers C1 of docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    BrokerRegistrationRequest,
    BrokerRegistrationResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from mockcontroller import running
from tests.support.real_kafka.kafka_frames import exchange
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, wait_until
from tests.support.releases import NEWEST_RELEASE

BROKER_ID = 7
FIRST_DIR = uuid.UUID(int=4711)
SECOND_DIR = uuid.UUID(int=4712)
UNKNOWN_DIR = uuid.UUID(int=4713)
CORDON_RECORD_VERSION = 3
"""The version of BrokerRegistrationChangeRecord that has cordoned directories."""
CAUGHT_UP_OFFSET = 2**40
"""An offset beyond the end of either log."""


class Heartbeat(NamedTuple):
    """The fields of a heartbeat, and whether it changes the set of cordoned directories.

    ``cordoned`` is ``None`` if the broker does not report that set. At ``offset`` 0 the broker has not caught up.
    """

    cordoned: Sequence[uuid.UUID] | None
    offline: Sequence[uuid.UUID] = ()
    offset: int = CAUGHT_UP_OFFSET
    want_fence: bool = False
    is_change: bool = False


HEARTBEATS = (
    # The broker is still fenced.
    Heartbeat(cordoned=None, offset=0),
    Heartbeat(cordoned=[], offset=0, is_change=True),
    Heartbeat(cordoned=[FIRST_DIR], want_fence=True, is_change=True),
    # Unchanged, reordered and duplicated directories.
    Heartbeat(cordoned=[FIRST_DIR]),
    Heartbeat(cordoned=[FIRST_DIR]),
    Heartbeat(cordoned=[SECOND_DIR, FIRST_DIR], is_change=True),
    Heartbeat(cordoned=[FIRST_DIR, SECOND_DIR]),
    Heartbeat(cordoned=[FIRST_DIR, FIRST_DIR], is_change=True),
    # A directory that the broker did not register.
    Heartbeat(cordoned=[UNKNOWN_DIR], is_change=True),
    Heartbeat(cordoned=[UNKNOWN_DIR, FIRST_DIR], is_change=True),
    # A cordoned directory fails.
    Heartbeat(cordoned=[SECOND_DIR], offline=[SECOND_DIR], is_change=True),
    Heartbeat(cordoned=[SECOND_DIR], offline=[SECOND_DIR]),
    # No report, and then an empty one.
    Heartbeat(cordoned=None),
    Heartbeat(cordoned=[], is_change=True),
    Heartbeat(cordoned=[]),
)
CHANGE_COUNT = sum(heartbeat.is_change for heartbeat in HEARTBEATS)


def send_request(node, request: Message, version: int) -> Message:
    frame = kafkaproto.encode_request(request, version, correlation_id=1, client_id=str(BROKER_ID))
    response = with_length(exchange(node.host, node.port, frame))
    return kafkaproto.decode_response(response, request.schema().api_key, version).body


def register_broker(node) -> int:
    """Register a broker with two log directories, and return its epoch."""
    features = release_facts(NEWEST_RELEASE).feature_ranges()
    registration = BrokerRegistrationRequest(
        broker_id=BROKER_ID,
        cluster_id=CLUSTER_ID,
        incarnation_id=uuid.UUID(int=62),
        listeners=[Listener(name="PLAINTEXT", host="127.0.0.1", port=9)],
        features=[
            Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in features.items()
        ],
        log_dirs=[FIRST_DIR, SECOND_DIR],
    )
    registered = send_request(node, registration, version=4)
    assert isinstance(registered, BrokerRegistrationResponse)
    assert registered.error_code == ErrorCode.NONE
    return registered.broker_epoch


def send_heartbeats(node, *, broker_epoch: int) -> list[tuple[int, bool, bool]]:
    """Send HEARTBEATS, and return the error code, ``is_caught_up`` and ``is_fenced`` of each response."""
    results = []
    for heartbeat in HEARTBEATS:
        request = BrokerHeartbeatRequest(
            broker_id=BROKER_ID,
            broker_epoch=broker_epoch,
            current_metadata_offset=heartbeat.offset,
            want_fence=heartbeat.want_fence,
            offline_log_dirs=list(heartbeat.offline),
            cordoned_log_dirs=None if heartbeat.cordoned is None else list(heartbeat.cordoned),
        )
        response = send_request(node, request, version=2)
        assert isinstance(response, BrokerHeartbeatResponse)
        results.append((response.error_code, response.is_caught_up, response.is_fenced))
    return results


def read_broker_records(directory: Path) -> list[tuple[int, dict]]:
    """Return the version and JSON form of each record about the broker, with sorted features and without its epoch."""
    partition = next(directory.rglob(METADATA_PARTITION))
    # With `tail`, a last batch that the controller is still writing is skipped.
    entries = [entry for batch in read_log(partition, tail=[]) for entry in read_entries(batch)]
    records = []
    for entry in entries:
        if getattr(entry.message, "broker_id", None) == BROKER_ID:
            content = kafkaproto.to_json(entry.message, entry.version)
            del content["brokerEpoch"]
            content["features"] = sorted(content.get("features", []), key=str)
            records.append((entry.version, content))
    return records


@pytest.mark.parametrize(
    ("release", "level", "cordon_record_count"),
    [
        pytest.param("4.4", 33, CHANGE_COUNT, id="latest metadata.version"),
        pytest.param("4.3", 30, CHANGE_COUNT, id="first metadata.version with cordoning"),
        pytest.param("4.2", 29, 0, id="last metadata.version without cordoning"),
    ],
)
def test_heartbeats_write_the_same_records_as_a_real_controller(
    make_real_controller: Callable[..., RealController],
    tmp_path: Path,
    release: str,
    level: int,
    cordon_record_count: int,
) -> None:
    real = make_real_controller(metadata_version=release)
    real_results = send_heartbeats(real, broker_epoch=register_broker(real))
    with running(data_dir=tmp_path, metadata_version=level, cluster_id=CLUSTER_ID) as mock:
        mock_results = send_heartbeats(mock, broker_epoch=register_broker(mock))
    assert mock_results == real_results

    mock_records = read_broker_records(tmp_path)
    wait_until(lambda: len(read_broker_records(real.folder)) >= len(mock_records), "the real records are on disk")
    assert mock_records == read_broker_records(real.folder)
    changes = [record for version, record in mock_records if version == CORDON_RECORD_VERSION]
    assert sum("cordonedLogDirs" in record for record in changes) == cordon_record_count

"""Compares how the mock and a real 4.4.0 controller record cordoned log directories (KIP-1066, C1)."""

from __future__ import annotations

import uuid
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerHeartbeatResponse,
    BrokerRegistrationRequest,
    BrokerRegistrationResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from mockcontroller import running

from .kafka_frames import exchange
from .real_kafka import CLUSTER_ID, RealController, wait_until

BROKER_ID = 7
FIRST_DIR = uuid.UUID(int=4711)
SECOND_DIR = uuid.UUID(int=4712)
UNKNOWN_DIR = uuid.UUID(int=4713)
CORDON_RECORD_VERSION = 3
CAUGHT_UP_OFFSET = 2**40


class Heartbeat(NamedTuple):
    """The fields of a heartbeat. At ``offset`` 0 the broker has not caught up."""

    cordoned: Sequence[uuid.UUID] | None
    offline: Sequence[uuid.UUID] = ()
    offset: int = CAUGHT_UP_OFFSET
    want_fence: bool = False


HEARTBEATS = (
    # The broker is still fenced.
    Heartbeat(None, offset=0),
    Heartbeat([], offset=0),
    Heartbeat([FIRST_DIR], want_fence=True),
    # Unchanged, reordered and duplicated directories.
    Heartbeat([FIRST_DIR]),
    Heartbeat([FIRST_DIR]),
    Heartbeat([SECOND_DIR, FIRST_DIR]),
    Heartbeat([FIRST_DIR, SECOND_DIR]),
    Heartbeat([FIRST_DIR, FIRST_DIR]),
    # A directory that the broker did not register.
    Heartbeat([UNKNOWN_DIR]),
    Heartbeat([UNKNOWN_DIR, FIRST_DIR]),
    # A cordoned directory fails.
    Heartbeat([SECOND_DIR], offline=[SECOND_DIR]),
    Heartbeat([SECOND_DIR], offline=[SECOND_DIR]),
    # No report, and then an empty one.
    Heartbeat(None),
    Heartbeat([]),
    Heartbeat([]),
)


def send_request(address: tuple[str, int], request: Message, version: int) -> Message:
    frame = kafkaproto.encode_request(request, version, correlation_id=1, client_id="7")
    response = exchange(*address, frame)
    sized_response = len(response).to_bytes(4) + response
    return kafkaproto.decode_response(sized_response, request.schema().api_key, version).body


def register_and_send_heartbeats(address: tuple[str, int]) -> list[tuple[int, bool, bool]]:
    """Return the error code, ``is_caught_up`` and ``is_fenced`` of each heartbeat response."""
    features = release_facts("4.4").feature_ranges()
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
    registered = send_request(address, registration, version=4)
    assert isinstance(registered, BrokerRegistrationResponse)
    assert registered.error_code == ErrorCode.NONE
    results = []
    for heartbeat in HEARTBEATS:
        request = BrokerHeartbeatRequest(
            broker_id=BROKER_ID,
            broker_epoch=registered.broker_epoch,
            current_metadata_offset=heartbeat.offset,
            want_fence=heartbeat.want_fence,
            offline_log_dirs=list(heartbeat.offline),
            cordoned_log_dirs=None if heartbeat.cordoned is None else list(heartbeat.cordoned),
        )
        response = send_request(address, request, version=2)
        assert isinstance(response, BrokerHeartbeatResponse)
        results.append((response.error_code, response.is_caught_up, response.is_fenced))
    return results


def read_broker_records(directory: Path) -> list[tuple[int, dict]]:
    """Return the version and JSON form of each record about the broker, with sorted features and without its epoch."""
    entries = [entry for batch in read_log(directory, tail=[]) for entry in read_entries(batch)]
    records = []
    for entry in entries:
        if getattr(entry.message, "broker_id", None) == BROKER_ID:
            content = kafkaproto.to_json(entry.message, entry.version)
            del content["brokerEpoch"]
            content["features"] = sorted(content.get("features", []), key=str)
            records.append((entry.version, content))
    return records


@pytest.mark.parametrize(("release", "level", "cordon_record_count"), [("4.4", 33, 8), ("4.3", 30, 8), ("4.2", 29, 0)])
def test_heartbeats_write_the_same_records_as_a_real_controller(
    make_real_controller: Callable[..., RealController],
    tmp_path: Path,
    release: str,
    level: int,
    cordon_record_count: int,
) -> None:
    """Nothing is recorded below metadata.version 30 (4.3-IV0)."""
    real = make_real_controller(metadata_version=release)
    real_results = register_and_send_heartbeats((real.host, real.port))
    with running(data_dir=tmp_path, metadata_version=level, cluster_id=CLUSTER_ID) as mock:
        assert register_and_send_heartbeats((mock.host, mock.port)) == real_results
    directory = next(real.folder.rglob("__cluster_metadata-0"))
    mock_records = read_broker_records(next(tmp_path.rglob("__cluster_metadata-0")))
    wait_until(lambda: len(read_broker_records(directory)) >= len(mock_records), "its records are on the disk")
    assert mock_records == read_broker_records(directory)
    changes = [record for version, record in mock_records if version == CORDON_RECORD_VERSION]
    assert sum("cordonedLogDirs" in record for record in changes) == cordon_record_count

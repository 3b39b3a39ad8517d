"""Compares a mock broker's requests with the recorded frames of a real 4.4.0 broker."""

from __future__ import annotations

import gzip
import json
from itertools import groupby

from kafkaproto.messages import BrokerHeartbeatRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from kafkaproto.sets import SchemaSet
from mockcontroller.mock_broker.registration import registration_request
from mockcontroller.mock_broker.settings import BrokerSettings
from tests.support.paths import GOLDEN

from .controllers import CLUSTER_ID, SCHEMA_SET

SESSIONS = GOLDEN / "sessions" / "sessions.jsonl.gz"
RECORDED_BROKER_ID = 1
RECORDED_LISTENER = "127.0.0.1:29096"


def load_recorded_requests(api_key: int) -> list[bytes]:
    """Return the frames of one API that a real 4.4.0 broker sent while joining."""
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    requests = [row for row in rows if row["scenario"] == "broker-join-44" and row["direction"] == "request"]
    return [bytes.fromhex(row["hex"]) for row in requests if row.get("api_key") == api_key]


def normalize_fields(request: Request) -> dict[str, object]:
    """Return the fields of a registration, without the differences between two starts of the same broker."""
    fields = SchemaSet.bundled().to_json(request.body, request.api_version)
    # These ids are random, so only their lengths can be compared.
    for name in ("incarnationId", "logDirs"):
        fields[name] = len(str(fields[name]))
    # Kafka keeps features in a hash map, so their order is arbitrary.
    fields["features"] = sorted(fields["features"], key=str)
    return fields


def test_registration_is_that_of_a_real_broker() -> None:
    (real_frame,) = load_recorded_requests(ApiKey.BROKER_REGISTRATION)
    real = SchemaSet.bundled().decode_request(real_frame)
    settings = BrokerSettings.of(
        bootstrap_controller="127.0.0.1:9093", broker_id=RECORDED_BROKER_ID, listener=[RECORDED_LISTENER]
    )

    body = registration_request(settings, CLUSTER_ID, real.api_version)
    mock_frame = SCHEMA_SET.encode_request(
        body, real.api_version, correlation_id=real.correlation_id, client_id=str(RECORDED_BROKER_ID)
    )

    mock = SchemaSet.bundled().decode_request(mock_frame)
    assert mock.header == real.header
    assert mock.header_version == real.header_version
    assert len(mock_frame) == len(real_frame)
    assert normalize_fields(mock) == normalize_fields(real)


def test_real_broker_asks_to_stay_fenced_until_it_has_caught_up() -> None:
    """The mock broker copies this behaviour."""
    bodies = [
        SchemaSet.bundled().decode_request(frame).body for frame in load_recorded_requests(ApiKey.BROKER_HEARTBEAT)
    ]
    want_fence = [body.want_fence for body in bodies if isinstance(body, BrokerHeartbeatRequest)]
    phases = [value for value, _repeats in groupby(want_fence)]
    assert phases == [True, False]

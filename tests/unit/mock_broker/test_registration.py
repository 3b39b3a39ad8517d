"""Tests a mock broker's registration, and compares it with the recorded frames of a real broker (C1, C7, C8)."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from kafkaproto.messages import BrokerHeartbeatRequest
from kafkaproto.messages.static_configs import BrokerRegistrationRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.sets import SchemaSet
from mockcontroller.mock_broker.registration import registration_request
from mockcontroller.mock_broker.settings import BrokerSettings

from .controllers import CLUSTER_ID, SCHEMA_SET

SESSIONS = Path(__file__).resolve().parents[2] / "golden" / "sessions" / "sessions.jsonl.gz"
CANARY = "canary-5f2e"
SECOND_DIRECTORY_CORDONED = ("log.dirs=/nowhere/a,/nowhere/b", "cordoned.log.dirs=/nowhere/b")


def load_recorded_requests(api_key: int) -> list[bytes]:
    """Return the frames of one API that a real 4.4.0 broker sent while joining."""
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    requests = [row for row in rows if row["scenario"] == "broker-join-44" and row["direction"] == "request"]
    return [bytes.fromhex(row["hex"]) for row in requests if row.get("api_key") == api_key]


def build_registration(version: int, *override: str, config: Path | None = None) -> BrokerRegistrationRequest:
    settings = BrokerSettings.of(bootstrap_controller="127.0.0.1:9093", broker_id=1, override=override, config=config)
    return registration_request(settings, CLUSTER_ID, version)


def test_registration_is_that_of_a_real_broker() -> None:
    """The exceptions are the ids that change with every start, and the order of features, a hash map in Kafka."""
    (frame,) = load_recorded_requests(ApiKey.BROKER_REGISTRATION)
    request = SchemaSet.bundled().decode_request(frame)
    settings = BrokerSettings.of(bootstrap_controller="127.0.0.1:9093", broker_id=1, listener=["127.0.0.1:29096"])
    body = registration_request(settings, CLUSTER_ID, version=4)
    sent = SCHEMA_SET.encode_request(body, version=4, correlation_id=request.correlation_id, client_id="1")
    mock_request = SchemaSet.bundled().decode_request(sent)
    assert mock_request.header == request.header
    assert mock_request.header_version == request.header_version
    assert len(sent) == len(frame)

    real_fields = SchemaSet.bundled().to_json(request.body, version=4)
    mock_fields = SchemaSet.bundled().to_json(mock_request.body, version=4)
    assert isinstance(real_fields, dict)
    assert isinstance(mock_fields, dict)
    for varying in ("incarnationId", "logDirs"):
        assert len(str(real_fields.pop(varying))) == len(str(mock_fields.pop(varying)))
    for fields in (real_fields, mock_fields):
        fields["features"] = sorted(fields["features"], key=str)  # type: ignore[arg-type]
    assert mock_fields == real_fields


def test_real_broker_asks_to_stay_fenced_until_it_has_caught_up() -> None:
    """The mock broker copies this behaviour."""
    bodies = [
        SchemaSet.bundled().decode_request(frame).body for frame in load_recorded_requests(ApiKey.BROKER_HEARTBEAT)
    ]
    want_fence = [body.want_fence for body in bodies if isinstance(body, BrokerHeartbeatRequest)]
    assert want_fence == sorted(want_fence, reverse=True)
    assert want_fence[0] is True
    assert want_fence[-1] is False


def round_trip(request: BrokerRegistrationRequest, version: int) -> BrokerRegistrationRequest:
    return SCHEMA_SET.decode(BrokerRegistrationRequest, version, SCHEMA_SET.encode(request, version))


def test_static_configs_are_reported_only_in_version_6() -> None:
    versions = [version for version in range(7) if round_trip(build_registration(version), version).static_configs]
    assert versions == [6]


@pytest.mark.parametrize("version", [0, 1])
def test_log_directories_are_omitted_before_version_2(version: int) -> None:
    assert round_trip(build_registration(version), version).log_dirs == []


@pytest.mark.parametrize("version", range(2, 7))
def test_log_directories_are_reported_from_version_2(version: int) -> None:
    request = build_registration(version)
    assert round_trip(request, version).log_dirs == request.log_dirs


@pytest.mark.parametrize("version", range(5))
def test_c1_cordoned_directories_are_omitted_before_version_5(version: int) -> None:
    request = build_registration(version, *SECOND_DIRECTORY_CORDONED)
    assert round_trip(request, version).cordoned_log_dirs == []


@pytest.mark.parametrize("version", [5, 6])
def test_c1_cordoned_directories_are_reported_from_version_5(version: int) -> None:
    request = build_registration(version, *SECOND_DIRECTORY_CORDONED)
    _, second_directory = request.log_dirs
    assert round_trip(request, version).cordoned_log_dirs == [second_directory]


def collect_configs(*override: str, config: Path | None = None) -> dict[str, str | None]:
    """Return the static configs that a registration of version 6 reports."""
    entries = build_registration(6, *override, config=config).static_configs
    assert len({entry.name for entry in entries}) == len(entries)
    return {entry.name: entry.value for entry in entries}


def test_c7_defaults_are_reported() -> None:
    reported = collect_configs()
    assert reported["node.id"] == "1"
    assert reported["log.segment.bytes"] == "1073741824"
    assert reported["num.io.threads"] == "8"
    assert reported["compression.type"] == "producer"


def test_c7_override_changes_only_its_own_config() -> None:
    plain = collect_configs()
    changed = collect_configs("log.segment.bytes=20000000")
    assert dict(changed.items() - plain.items()) == {"log.segment.bytes": "20000000"}
    assert plain.keys() == changed.keys()


def test_unset_and_unknown_configs_are_not_reported() -> None:
    """C7: null on the wire means sensitive."""
    reported = collect_configs("my.own.config=1")
    assert not {"broker.rack", "my.own.config"} & reported.keys()


def test_c7_c8_secrets_are_reported_without_their_values() -> None:
    reported = collect_configs(
        f"ssl.keystore.password={CANARY}", f"listener.name.x.ssl.key.password={CANARY}", f"unknown={CANARY}"
    )
    assert reported["ssl.keystore.password"] is None
    assert reported["listener.name.x.ssl.key.password"] is None
    assert CANARY not in str(reported)


def test_file_is_read_as_java_reads_it(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    path.write_text("node.id = 1\nbroker.rack: \\u00e9-\\\n  1\n", encoding="iso-8859-1")
    assert collect_configs(config=path)["broker.rack"] == "é-1"

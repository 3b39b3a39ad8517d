"""Tests what a mock broker reports in each version of BrokerRegistration.

Version 6 is that of the draft KIP for static configs. This covers C1, C7 and C8 in docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.messages.static_configs import BrokerRegistrationRequest
from mockcontroller.mock_broker.registration import registration_request
from mockcontroller.mock_broker.settings import BrokerSettings

from .controllers import CLUSTER_ID, SCHEMA_SET

CANARY = "canary-5f2e"
"""A secret value that must not appear in a registration."""
BROKER_ID = 1
STATIC_CONFIGS_VERSION = 6
SECOND_DIRECTORY_CORDONED = ("log.dirs=/nowhere/a,/nowhere/b", "cordoned.log.dirs=/nowhere/b")


def build_registration(version: int, *override: str, config: Path | None = None) -> BrokerRegistrationRequest:
    settings = BrokerSettings.of(
        bootstrap_controller="127.0.0.1:9093", broker_id=BROKER_ID, override=override, config=config
    )
    return registration_request(settings, CLUSTER_ID, version)


def round_trip(request: BrokerRegistrationRequest, version: int) -> BrokerRegistrationRequest:
    return SCHEMA_SET.decode(BrokerRegistrationRequest, version, SCHEMA_SET.encode(request, version))


def collect_configs(*override: str, config: Path | None = None) -> dict[str, str | None]:
    """Return the static configs that a registration of version 6 reports."""
    entries = build_registration(STATIC_CONFIGS_VERSION, *override, config=config).static_configs
    assert len({entry.name for entry in entries}) == len(entries)
    return {entry.name: entry.value for entry in entries}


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


def test_c7_kafkas_defaults_are_reported() -> None:
    reported = collect_configs()
    assert reported["node.id"] == str(BROKER_ID)
    assert reported["log.segment.bytes"] == "1073741824"
    assert reported["num.io.threads"] == "8"
    assert reported["compression.type"] == "producer"


def test_c7_override_changes_only_its_own_config() -> None:
    plain = collect_configs()
    changed = collect_configs("log.segment.bytes=20000000")
    assert dict(changed.items() - plain.items()) == {"log.segment.bytes": "20000000"}
    assert plain.keys() == changed.keys()


def test_unset_and_unknown_configs_are_not_reported() -> None:
    """They are omitted instead of null, because a null value marks a sensitive config."""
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
    """The file has both separators, a Unicode escape and a continued line."""
    path = tmp_path / "server.properties"
    path.write_text("node.id = 1\nbroker.rack: \\u00e9-\\\n  1\n", encoding="iso-8859-1")
    assert collect_configs(config=path)["broker.rack"] == "é-1"

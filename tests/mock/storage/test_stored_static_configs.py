"""Tests that a data directory keeps the static configs in a broker's registration (C1, C2).

Ids such as C1 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from mockcontroller import running
from tests.support.kraft.metadata_directories import fingerprint_files
from tests.support.mocks.broker_requests import CLUSTER_ID
from tests.support.mocks.config_logs import STATIC_CONFIGS_CODEC, exchange, send_request
from tests.support.mocks.controller_process import run_mock_controller
from tests.support.mocks.reporting_brokers import build_reporting_registration
from tests.support.paths import GOLDEN

STATIC_CONFIGS = (("num.io.threads", "8"), ("ssl.key.password", None))
SESSIONS = GOLDEN / "sessions" / "sessions.jsonl.gz"


@pytest.fixture(params=[False, True], ids=["log", "snapshot"])
def snapshot(request: pytest.FixtureRequest) -> bool:
    """Whether a sample directory has its records in a snapshot too."""
    return request.param


@pytest.fixture
def data_dir(tmp_path: Path, snapshot: bool) -> Path:
    """A directory in which broker 1 has reported ``STATIC_CONFIGS``."""
    data_dir = tmp_path / "data"
    with running(data_dir=data_dir, static_configs=True, cluster_id=CLUSTER_ID) as mock:
        response = send_request(mock, build_reporting_registration(1, *STATIC_CONFIGS), version=6)
        assert response.error_code == ErrorCode.NONE
        if snapshot:
            assert mock.snapshot() is not None
    return data_dir


def test_static_configs_survive_a_restart(data_dir: Path) -> None:
    # Start and stop once more.
    with running(data_dir=data_dir, static_configs=True):
        pass
    loaded = load(MetadataDirectory.find(data_dir), codec=STATIC_CONFIGS_CODEC)
    assert loaded.image.brokers[1].static_configs == STATIC_CONFIGS


def test_static_configs_cannot_be_read_without_the_overlay(data_dir: Path) -> None:
    """A real node rejects such a log too. The error names the option, and no file changes."""
    # Static configs need version 5 of the record, which only the overlay defines.
    with pytest.raises(DirectoryError, match=r"RegisterBrokerRecord.* not 5: .*--static-configs"):
        load(MetadataDirectory.find(data_dir))
    before = fingerprint_files(data_dir)
    for options in (
        ("--data-dir", data_dir),
        ("--from", data_dir),
        ("--from", data_dir, "--nodes", "3000=4.4,3001=4.4"),
    ):
        result = run_mock_controller("--listen", "127.0.0.1:0", *map(str, options))
        assert result.returncode == 1
        assert result.stdout == ""
        assert result.stderr.count("\n") == 1
        assert "--static-configs" in result.stderr
    assert fingerprint_files(data_dir) == before


def _load_recorded_registrations() -> list[bytes]:
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    return [
        bytes.fromhex(row["hex"])
        for row in rows
        if row["scenario"] == "broker-join-44"
        and row["direction"] == "request"
        and row["api_key"] == ApiKey.BROKER_REGISTRATION
    ]


@pytest.mark.parametrize("static_configs", [False, True])
def test_c1_recorded_registration_of_a_real_broker_is_accepted(static_configs: bool) -> None:
    frames = _load_recorded_registrations()
    assert frames
    cluster_id = SchemaSet.bundled().decode_request(frames[0]).body.cluster_id
    with running(static_configs=static_configs, cluster_id=cluster_id) as mock:
        response = SchemaSet.bundled().decode_response(exchange(mock, frames[0]), ApiKey.BROKER_REGISTRATION, version=4)
        assert response.body.error_code == ErrorCode.NONE

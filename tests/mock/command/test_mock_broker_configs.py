"""Tests how the ``mock-broker`` process reports its static configs.

With ``static_configs=True`` the controller accepts BrokerRegistration v6, which carries them, and stores them in
RegisterBrokerRecord v5. ``process.ready()`` waits for the broker's ready line.

Covers C1, C2, C7, C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import contextlib
import io
from pathlib import Path

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.inspect import dump_log
from mockcontroller import running
from tests.support.mocks.broker_process import running_broker_process

CANARY = "canary-5f2e"
"""A secret value that must appear in no output."""
SECRET_PROPERTIES = f"ssl.keystore.password={CANARY}\nlistener.name.x.ssl.key.password={CANARY}\n"


def test_secret_appears_in_no_output_or_record(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    path.write_text(f"node.id=5\n{SECRET_PROPERTIES}")
    with (
        running() as mock,
        running_broker_process("-C", mock.bootstrap, "--config", str(path), "--log-level", "debug") as process,
    ):
        assert CANARY not in str(process.ready())
        assert process.end().code == 0
        assert CANARY not in process.log()
        for record in mock.records:
            assert CANARY not in repr(getattr(record, "__dict__", record))


def dump_directory(directory: Path) -> str:
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert dump_log.main([str(directory)]) == 0
    return out.getvalue()


def check_log_on_disk(data_dir: Path) -> None:
    """Check that the log holds the broker's ``log.segment.bytes``, and that no file holds the secret."""
    dump = dump_directory(next(data_dir.rglob("__cluster_metadata-0")))
    assert '"log.segment.bytes"' in dump
    assert "20000000" in dump
    assert CANARY not in dump
    assert not any(CANARY.encode() in file.read_bytes() for file in data_dir.rglob("*") if file.is_file())


@pytest.mark.extended
def test_static_configs_reach_the_log_without_the_values_of_secrets(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    path.write_text(f"node.id=5\nlog.segment.bytes=20000000\n{SECRET_PROPERTIES}")
    with running(static_configs=True, data_dir=tmp_path / "data") as mock:
        with running_broker_process("-C", mock.bootstrap, "--config", str(path), "--log-level", "debug") as process:
            ready = process.ready()
            assert ready["state"] == "unfenced"
            assert ready["registration_version"] == 6
            assert process.end().code == 0
            assert CANARY not in process.log()

        (registration,) = (request.body for request in mock.received if request.api_key == ApiKey.BROKER_REGISTRATION)
        reported = {config.name: config.value for config in registration.static_configs}
        assert len(reported) == ready["static_configs"]
        (record,) = (record for record in mock.records if record.NAME == "RegisterBrokerRecord")
        stored = {config.name: config.value for config in record.static_configs}
        assert stored == reported
        assert stored["log.segment.bytes"] == "20000000"
        assert stored["ssl.keystore.password"] is None

    check_log_on_disk(tmp_path / "data")


@pytest.mark.extended
def test_version_4_broker_registers_without_static_configs() -> None:
    with (
        running(static_configs=True) as mock,
        running_broker_process("-C", mock.bootstrap, "--id", "5", "--max-version", "4") as process,
    ):
        ready = process.ready()
        assert ready["registration_version"] == 4
        assert ready["static_configs"] is None
        assert process.end().code == 0

"""Tests which static configs a mock broker reports when it registers (C1, C2 and C7 in docs/dev/requirements.md)."""

from __future__ import annotations

import contextlib
import io
import json
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.tools.inspect import dump_log
from mockcontroller import running
from tests.support.mocks.broker_process import running_broker_process
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

CANARY = "canary-8e15"
"""A secret value that must never be revealed."""


STATIC_CONFIGS_RECORD_VERSION = 5
"""The version of RegisterBrokerRecord that has static configs."""
CONFIG_DEFINITIONS = ROOT / f"schemas/releases/configs-{NEWEST}.json"
REQUIRED_PROPERTIES = """\
process.roles=broker
node.id=1
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
"""


def dump_records(directory: Path) -> list[dict[str, Any]]:
    """Return the records of a log as our ``kafka-dump-log`` prints them."""
    logs = sorted(str(path) for path in directory.rglob("__cluster_metadata-0/*.log"))
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert dump_log.main(["--cluster-metadata-decoder", "--files", ",".join(logs)]) == 0
    records: list[dict[str, Any]] = []
    for line in out.getvalue().splitlines():
        _, separator, payload = line.partition("payload: ")
        if separator:
            records.append(json.loads(payload))
    return records


def register_and_read_configs(directory: Path, *, extra_lines: str = "") -> dict[str, str | None]:
    """Start a broker with the required settings and ``extra_lines``, and return its static configs from the log."""
    file = directory / "server.properties"
    file.write_text(REQUIRED_PROPERTIES + extra_lines)
    with (
        running(static_configs=True, data_dir=directory / "data") as mock,
        running_broker_process("--config", str(file), "-C", mock.bootstrap) as process,
    ):
        ready = process.ready()
        exit_code, later_output = process.end()
    assert exit_code == 0
    assert later_output == ""

    (record,) = (record for record in dump_records(directory) if record["type"] == "REGISTER_BROKER_RECORD")
    assert record["version"] == STATIC_CONFIGS_RECORD_VERSION
    configs = {config["name"]: config["value"] for config in record["data"]["staticConfigs"]}
    assert len(configs) == len(record["data"]["staticConfigs"]) == ready["static_configs"]
    return configs


@pytest.fixture(scope="module")
def default_configs(tmp_path_factory):
    """The configs that a broker with only the required properties reports."""
    return register_and_read_configs(tmp_path_factory.mktemp("defaults"))


def test_default_value_is_reported(default_configs):
    one_gibibyte = 2**30
    assert default_configs["log.segment.bytes"] == str(one_gibibyte)


def test_configured_value_replaces_the_default(default_configs, tmp_path):
    configs = register_and_read_configs(tmp_path, extra_lines="log.segment.bytes=20000000\n")
    assert configs == default_configs | {"log.segment.bytes": "20000000"}


def test_secret_is_reported_as_null_and_unknown_config_is_omitted(default_configs, tmp_path):
    configs = register_and_read_configs(tmp_path, extra_lines=f"ssl.key.password={CANARY}\nacme={CANARY}\n")
    assert configs == default_configs | {"ssl.key.password": None}


def test_configs_without_a_value_are_omitted(default_configs):
    """Null is reserved for secrets."""
    assert None not in default_configs.values()
    assert {"broker.rack", "ssl.key.password", "log.retention.ms"}.isdisjoint(default_configs)


def test_internal_configs_are_omitted(default_configs):
    definitions = json.loads(CONFIG_DEFINITIONS.read_text())["broker"]
    internal_names = {config["name"] for config in definitions if config["internal"]}
    assert len(internal_names) > 10, "too few internal configs were found for a meaningful check"
    assert internal_names.isdisjoint(default_configs)

"""``kafka-cluster`` reports unusable addresses and client settings.

``-C`` is --bootstrap-controller, ``-b`` is --bootstrap-server, and ``-c`` is --command-config.
Nothing listens on port 1.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.kafka.kafka_cluster import main
from tests.client.tools import served_node
from tests.client.tools.served_node import ServedNode, read_error_line
from tests.support.client.scripted import CLUSTER_ID, RawResponse

Capture = pytest.CaptureFixture[str]


DEFAULT_API_TIMEOUT_S = 60

controller = served_node.controller
one_retry = served_node.one_retry


def test_controller_is_rejected_as_a_bootstrap_server(controller: ServedNode, capsys: Capture) -> None:
    assert main(["decommission-controller", "-b", controller.bootstrap, "-i", "9990"]) == 1
    assert "is a controller, not a broker" in read_error_line(capsys)


def test_retry_notice_is_printed_once_even_without_a_terminal(capsys: Capture, tmp_path: Path) -> None:
    (tmp_path / "client.properties").write_text("retries=5\nretry.backoff.ms=1\n")
    assert main(["cluster-id", "-C", "127.0.0.1:1", "-c", str(tmp_path / "client.properties")]) == 1
    error_line = "kafka-cluster: can't reach 127.0.0.1:1: Connection refused"
    assert capsys.readouterr().err.splitlines() == [
        f"{error_line}; trying again for up to {DEFAULT_API_TIMEOUT_S} s",
        error_line,
    ]


@pytest.mark.parametrize("command", ["cluster-id", "decommission-controller -i 1"])
def test_unreachable_cluster_is_reported(capsys: Capture, one_retry: list[str], command: str) -> None:
    assert main([*command.split(), "-C", "127.0.0.1:1", *one_retry]) == 1
    assert "can't reach 127.0.0.1:1: " in read_error_line(capsys)


def test_http_server_is_reported(controller: ServedNode, capsys: Capture) -> None:
    controller.node.handlers[ApiKey.API_VERSIONS] = RawResponse(b"HTTP/1.1 400 Bad Request\r\n\r\n")
    assert main(["cluster-id", "-C", controller.bootstrap]) == 1
    assert "it speaks HTTP" in read_error_line(capsys)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("security.protocol=SASL_SSL", "sasl.jaas.config: is missing"),
        ("request.timeout.ms=soon", "request.timeout.ms: not an integer"),
    ],
)
def test_invalid_setting_is_reported_with_its_file(capsys: Capture, tmp_path: Path, text: str, reason: str) -> None:
    file = tmp_path / "client.properties"
    file.write_text(text)
    assert main(["cluster-id", "-C", "127.0.0.1:1", "--command-config", str(file)]) == 1
    assert f"{file}: {reason}" in read_error_line(capsys)


def test_missing_settings_file_is_reported(capsys: Capture, tmp_path: Path) -> None:
    assert main(["cluster-id", "-C", "127.0.0.1:1", "-c", str(tmp_path / "absent")]) == 1
    assert "absent: No such file or directory" in read_error_line(capsys)


def test_address_without_a_port_is_reported(capsys: Capture) -> None:
    assert main(["cluster-id", "-C", "127.0.0.1"]) == 1
    assert "bootstrap.controllers: '127.0.0.1' has no port" in read_error_line(capsys)


def test_deprecated_config_option_works_with_a_warning(controller: ServedNode, capsys: Capture, tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text("nonsense=1\n")
    assert main(["cluster-id", "-C", controller.bootstrap, "--config", str(file)]) == 0
    out, err = capsys.readouterr()
    warning_line, id_line = out.splitlines()
    assert "--config is deprecated" in warning_line
    assert id_line == f"Cluster ID: {CLUSTER_ID}"
    assert "nonsense" in err


def test_deprecated_config_option_excludes_the_new_one(controller: ServedNode, capsys: Capture, tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.touch()
    assert main(["cluster-id", "-C", controller.bootstrap, "--config", str(file), "-c", str(file)]) == 1
    assert "two names of one option" in read_error_line(capsys)

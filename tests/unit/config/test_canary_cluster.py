"""Tests that a secret config appears in no response, server log or tool output of a running cluster (C8).

A canary stands in for the secret. The mock runs as a process and logs at debug level.
"""

from __future__ import annotations

import socket
import struct
import subprocess
import sys
import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto import SchemaSet
from kafkaproto.config.secrets import HIDDEN
from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import AlterConfigsRequest, CreateTopicsRequest, DescribeConfigsRequest
from kafkaproto.messages import IncrementalAlterConfigsRequest as IncrementalRequest
from kafkaproto.messages import alter_configs_request as alter
from kafkaproto.messages import incremental_alter_configs_request as incremental
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.static_configs.broker_registration_request import (
    BrokerRegistrationRequest,
    Feature,
    Listener,
    StaticConfig,
)
from kafkaproto.protocol.releases import release_facts
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.kafka import kafka_configs, kafka_features
from mockcontroller.command import explain_upgrade
from tests.unit.command.process import MockProcess
from tests.unit.tools.in_process import run

CANARY = "canary-7e55"
CODEC = SchemaSet.bundled("static-configs")
SECRET = "ssl.key.password"
LISTENER_SECRET = "listener.name.x.ssl.key.password"
UNKNOWN = "my.own"
CONSTRAINED = "sasl.jaas.config"
TOPIC = ConfigResourceType.TOPIC
BROKER = ConfigResourceType.BROKER
INVALID_OPERATION = 9
INVALID_RESOURCE_TYPE = 77
TIMEOUT_S = 30.0
CLUSTER_ID = "AAAAAAAAAAAAAAAAAAAAAA"

RULES = "".join(
    f'[[constraint]]\nconfig = "{name}"\nfrom = {level}\npattern = "x"\nsource = "illustrative"\n'
    for name, level in ((SECRET, 33), (CONSTRAINED, 30))
)


def _build_incremental_alter(
    name: str, value: str, *, resource_type: int = BROKER, entity: str = "", operation: int = ConfigOperation.SET
) -> Message:
    config = incremental.AlterableConfig(name=name, value=value, config_operation=operation)
    resource = incremental.AlterConfigsResource(resource_type=resource_type, resource_name=entity, configs=[config])
    return IncrementalRequest(resources=[resource])


def _build_alter(name: str, resource_type: int = BROKER, entity: str = "3000") -> Message:
    config = alter.AlterableConfig(name=name, value=CANARY)
    resource = alter.AlterConfigsResource(resource_type=resource_type, resource_name=entity, configs=[config])
    return AlterConfigsRequest(resources=[resource])


def _build_registration() -> Message:
    ranges = release_facts("4.4").feature_ranges()
    return BrokerRegistrationRequest(
        broker_id=1,
        cluster_id=CLUSTER_ID,
        incarnation_id=uuid.UUID(int=1),
        log_dirs=[uuid.UUID(int=200)],
        listeners=[Listener(name="PLAINTEXT", host="b.example", port=9092)],
        features=[
            Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in ranges.items()
        ],
        static_configs=[StaticConfig(name=name, value=CANARY) for name in (LISTENER_SECRET, SECRET, UNKNOWN)],
    )


def _build_describe(resource_type: int, entity: str) -> Message:
    resource = DescribeConfigsResource(resource_type=resource_type, resource_name=entity, configuration_keys=None)
    return DescribeConfigsRequest(resources=[resource], include_synonyms=True)


def _build_create_topic(name: str) -> Message:
    configs = [CreatableTopicConfig(name=name, value=CANARY)]
    return CreateTopicsRequest(topics=[CreatableTopic(name="new", num_partitions=1, configs=configs)])


# Each request with its version.
REQUESTS: list[tuple[Message, int]] = [
    # Accepted, and written to the metadata log.
    (_build_incremental_alter(SECRET, CANARY), 1),
    (_build_incremental_alter(LISTENER_SECRET, CANARY), 1),
    (_build_incremental_alter(UNKNOWN, CANARY), 1),
    (_build_alter(SECRET), 2),
    (_build_alter(UNKNOWN, entity=""), 2),
    (_build_incremental_alter(SECRET, CANARY), 1),
    (_build_registration(), 6),
    # Rejected: by a constraint, as an unknown topic config, or as malformed.
    (_build_incremental_alter(CONSTRAINED, CANARY), 1),
    (_build_alter(CONSTRAINED), 2),
    (_build_incremental_alter(UNKNOWN, CANARY, resource_type=TOPIC, entity="t"), 1),
    (_build_incremental_alter(SECRET, CANARY, operation=ConfigOperation.APPEND), 1),
    (_build_incremental_alter(SECRET, CANARY, operation=INVALID_OPERATION), 1),
    (_build_incremental_alter(SECRET, CANARY, resource_type=INVALID_RESOURCE_TYPE), 1),
    (_build_incremental_alter(SECRET, CANARY, entity="no id"), 1),
    (_build_create_topic(UNKNOWN), 7),
    # Read back.
    (_build_describe(BROKER, ""), 4),
    (_build_describe(BROKER, "3000"), 4),
    (_build_describe(TOPIC, "t"), 4),
]


def _send(port: int, frame: bytes) -> bytes:
    """Send bytes, and return everything that arrives until the connection closes."""
    with socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S) as client:
        client.sendall(frame)
        client.shutdown(socket.SHUT_WR)
        received = bytearray()
        while chunk := client.recv(65_536):
            received += chunk
    return bytes(received)


def _check_response_hides_the_secret(port: int, request: Message, version: int) -> None:
    frame = CODEC.encode_request(request, version, correlation_id=1)
    assert CANARY.encode() in frame or isinstance(request, DescribeConfigsRequest), "a write must carry the canary"
    response = _send(port, frame)
    (length,) = struct.unpack_from(">i", response)
    assert length == len(response) - 4
    assert CANARY.encode() not in response


def _build_invalid_frames() -> list[bytes]:
    frame = CODEC.encode_request(_build_incremental_alter(SECRET, CANARY), version=1)
    value_offset = frame.index(CANARY.encode())
    return [
        frame[:6] + b"\0\x63" + frame[8:],  # unsupported version
        frame[:5] + b"\x70" + frame[6:],  # unknown API key
        frame[: value_offset - 1] + b"\x7f" + frame[value_offset:],  # oversized value length
        frame + CANARY.encode(),  # trailing bytes
        struct.pack(">i", len(frame) - 2) + frame[4:],  # oversized frame length
        CANARY.encode() * 10,  # not a frame
    ]


def _check_tool(main: Callable[[list[str]], int], arguments: list[str], *, exit_codes=(0,), prints=()) -> None:
    """Check a tool's exit code, and that its output has each text of ``prints`` but not the canary."""
    code, out, err = run(main, *arguments)
    assert code in exit_codes, out + err
    assert CANARY not in out + err
    for text in prints:
        assert text in out + err


def _check_responses(port: int) -> None:
    for request, version in REQUESTS:
        _check_response_hides_the_secret(port, request, version)
    for frame in _build_invalid_frames():
        assert CANARY.encode() not in _send(port, frame)


def _check_kafka_configs(bootstrap: list[str]) -> None:
    add_default = [*bootstrap, "--alter", "--entity-type", "brokers", "--entity-default", "--add-config"]
    _check_tool(kafka_configs.main, [*add_default, f"{SECRET}={CANARY},{UNKNOWN}={CANARY}"])
    _check_tool(
        kafka_configs.main,
        [*add_default, f"{CONSTRAINED}={CANARY}"],
        exit_codes={1},
        prints=[f"{CONSTRAINED}={HIDDEN}"],
    )

    describe = [*bootstrap, "--describe"]
    # Only the output matters here, whether or not a controller can describe the entity.
    for entity in (["--entity-type", "brokers"], ["--entity-type", "topics", "--all"], ["--broker-defaults", "--all"]):
        _check_tool(kafka_configs.main, [*describe, *entity], exit_codes={0, 1})
    _check_tool(kafka_configs.main, [*describe, "--broker-defaults"], prints=[f"{UNKNOWN}=null sensitive=true"])


def _check_upgrade_audit(bootstrap: list[str]) -> None:
    upgrade = [*bootstrap, "upgrade", "--feature", "metadata.version=33"]
    violations = [f"static {SECRET}={HIDDEN}", f"dynamic {SECRET}={HIDDEN}"]
    _check_tool(kafka_features.main, upgrade, exit_codes={1}, prints=violations)


def _check_dump_log(log_directory: Path) -> None:
    """The metadata log holds the secret, as in Kafka, but dump-log shows it only on request."""
    assert any(CANARY.encode() in file.read_bytes() for file in log_directory.iterdir() if file.is_file())
    for options in ([], ["--format", "json"], ["--print-data-log"]):
        _check_tool(dump_log.main, [str(log_directory), *options], prints=[HIDDEN])
    dump = run(dump_log.main, log_directory, "--show-secrets")
    assert dump.code == 0
    assert CANARY in dump.out


def _check_explain_upgrade(log_directory: Path, *, rules: Path) -> None:
    arguments = ["--from", str(log_directory), "--release-version", "4.4", "--config-constraints", str(rules)]
    for report_format in ("text", "json"):
        _check_tool(explain_upgrade.main, [*arguments, "--format", report_format], exit_codes={1}, prints=[HIDDEN])


def _check_replay(log_directory: Path, log_options: list[str]) -> None:
    with MockProcess("--from", str(log_directory), "--static-configs", *log_options) as mock:
        _check_response_hides_the_secret(mock.port, _build_describe(BROKER, ""), version=4)
        process = mock.end()
    assert CANARY not in process.stdout + process.stderr


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_secret_appears_in_no_output_of_a_cluster(log_format: str, tmp_path: Path) -> None:
    rules = tmp_path / "rules.toml"
    rules.write_text(RULES)
    data = tmp_path / "data"
    log_options = ["--log-format", log_format, "--log-level", "debug"]
    options = ["--metadata-version", "30", "--static-configs", "--config-constraints", str(rules)]
    options += ["--topic", "t", "--cluster-id", CLUSTER_ID, "--node-id", "3000", "--data-dir", str(data)]
    with MockProcess(*log_options, *options) as mock:
        bootstrap = ["--bootstrap-controller", f"127.0.0.1:{mock.port}"]
        _check_responses(mock.port)
        _check_kafka_configs(bootstrap)
        _check_upgrade_audit(bootstrap)
        process = mock.end()
    assert process.returncode == 0
    assert CANARY not in process.stdout + process.stderr
    assert HIDDEN in process.stderr

    log_directory = next(data.rglob("__cluster_metadata-0"))
    _check_dump_log(log_directory)
    _check_explain_upgrade(log_directory, rules=rules)
    _check_replay(log_directory, log_options)


def test_mock_broker_reports_an_invalid_config_without_any_value(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    text = f"node.id=5\n{SECRET}={CANARY}\n{LISTENER_SECRET}={CANARY}\n{UNKNOWN}={CANARY}\n"
    path.write_text(f"{text}num.io.threads={CANARY}\n")
    arguments = [sys.executable, "-m", "mockcontroller.broker", "-C", "127.0.0.1:1", "--config", str(path)]
    for overrides in ([], ["--override", f"{SECRET}={CANARY}"], ["--override", f"log.segment.bytes={CANARY}"]):
        process = subprocess.run(
            [*arguments, *overrides], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
        assert process.returncode == 2
        assert CANARY not in process.stdout + process.stderr
        assert "must be a whole number" in process.stderr

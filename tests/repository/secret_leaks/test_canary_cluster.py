"""Tests that a secret config appears in no response, server log or tool output of a cluster.

A canary stands in for the secret. The mock runs as a process and logs at debug level.

Covers C8 of docs/dev/requirements.md.
"""

from __future__ import annotations

import socket
import struct
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from kafkaproto import SchemaSet
from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.config.secrets import HIDDEN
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
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.protocol.releases import release_facts
from kafkaproto.tools.inspect import dump_log
from kafkaproto.tools.kafka import kafka_configs, kafka_features
from kafkaupgrade.commands import kafka_upgrade
from tests.support.commands.in_process import run
from tests.support.mocks.controller_process import MockProcess, ProcessResult

pytestmark = pytest.mark.extended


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

NODE_ID = "3000"
ALL_BROKERS = ""
INITIAL_LEVEL = 30  # metadata.version 4.3-IV0
TARGET_LEVEL = 33  # metadata.version 4.4-IV2
API_KEY_OFFSET = LENGTH_BYTES
API_VERSION_OFFSET = API_KEY_OFFSET + 2
REQUEST_VERSIONS = {
    IncrementalRequest: 1,
    AlterConfigsRequest: 2,
    BrokerRegistrationRequest: 6,
    CreateTopicsRequest: 7,
    DescribeConfigsRequest: 4,
}

RULES = "".join(
    f'[[constraint]]\nconfig = "{name}"\nfrom = {level}\npattern = "x"\nsource = "illustrative"\n'
    for name, level in ((SECRET, TARGET_LEVEL), (CONSTRAINED, INITIAL_LEVEL))
)
"""The canary matches neither pattern. So ``CONSTRAINED`` is rejected at once, and ``SECRET`` blocks the upgrade."""


def _build_incremental_alter(
    name: str,
    value: str,
    *,
    resource_type: int = BROKER,
    entity: str = ALL_BROKERS,
    operation: int = ConfigOperation.SET,
) -> Message:
    config = incremental.AlterableConfig(name=name, value=value, config_operation=operation)
    resource = incremental.AlterConfigsResource(resource_type=resource_type, resource_name=entity, configs=[config])
    return IncrementalRequest(resources=[resource])


def _build_alter(name: str, resource_type: int = BROKER, entity: str = NODE_ID) -> Message:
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


def _build_requests() -> list[Message]:
    """Build the requests that write the canary and read it back, in the order in which they must be sent."""
    return [
        # Accepted, and written to the metadata log.
        _build_incremental_alter(SECRET, CANARY),
        _build_incremental_alter(LISTENER_SECRET, CANARY),
        _build_incremental_alter(UNKNOWN, CANARY),
        _build_alter(SECRET),
        _build_alter(UNKNOWN, entity=ALL_BROKERS),
        # AlterConfigs replaced all defaults, so set the secret again.
        _build_incremental_alter(SECRET, CANARY),
        _build_registration(),
        # Rejected: by a constraint, as an unknown topic config, or as malformed.
        _build_incremental_alter(CONSTRAINED, CANARY),
        _build_alter(CONSTRAINED),
        _build_incremental_alter(UNKNOWN, CANARY, resource_type=TOPIC, entity="t"),
        _build_incremental_alter(SECRET, CANARY, operation=ConfigOperation.APPEND),
        _build_incremental_alter(SECRET, CANARY, operation=INVALID_OPERATION),
        _build_incremental_alter(SECRET, CANARY, resource_type=INVALID_RESOURCE_TYPE),
        _build_incremental_alter(SECRET, CANARY, entity="no id"),
        _build_create_topic(UNKNOWN),
        # Read back.
        _build_describe(BROKER, ALL_BROKERS),
        _build_describe(BROKER, NODE_ID),
        _build_describe(TOPIC, "t"),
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


def _check_response_hides_the_secret(port: int, request: Message) -> None:
    frame = CODEC.encode_request(request, REQUEST_VERSIONS[type(request)], correlation_id=1)
    assert CANARY.encode() in frame or isinstance(request, DescribeConfigsRequest), "a write must carry the canary"
    response = _send(port, frame)
    (length,) = struct.unpack_from(">i", response)
    assert length == len(response) - LENGTH_BYTES
    assert CANARY.encode() not in response


def _overwrite(frame: bytes, *, offset: int, data: bytes) -> bytes:
    return frame[:offset] + data + frame[offset + len(data) :]


def _build_invalid_frames() -> list[bytes]:
    frame = CODEC.encode_request(_build_incremental_alter(SECRET, CANARY), version=1)
    value_offset = frame.index(CANARY.encode())
    return [
        _overwrite(frame, offset=API_VERSION_OFFSET, data=struct.pack(">h", 99)),  # unsupported version
        _overwrite(frame, offset=API_KEY_OFFSET, data=struct.pack(">h", 112)),  # unknown API key
        _overwrite(frame, offset=value_offset - 1, data=b"\x7f"),  # oversized value length
        frame + CANARY.encode(),  # trailing bytes
        _overwrite(frame, offset=0, data=struct.pack(">i", len(frame) - LENGTH_BYTES + 2)),  # oversized frame length
        CANARY.encode() * 10,  # not a frame
    ]


def _run_and_check(main: Callable[[list[str]], int], arguments: list[str], *, exit_codes=(0,), prints=()) -> None:
    """Check a tool's exit code, and that its output has each text of ``prints`` but not the canary."""
    code, out, err = run(main, *arguments)
    assert code in exit_codes, out + err
    assert CANARY not in out + err
    for text in prints:
        assert text in out + err


def _send_requests_and_check_responses(port: int) -> None:
    for request in _build_requests():
        _check_response_hides_the_secret(port, request)
    for frame in _build_invalid_frames():
        assert CANARY.encode() not in _send(port, frame)


def _alter_and_describe_with_kafka_configs(bootstrap: list[str]) -> None:
    add_default = [*bootstrap, "--alter", "--entity-type", "brokers", "--entity-default", "--add-config"]
    _run_and_check(kafka_configs.main, [*add_default, f"{SECRET}={CANARY},{UNKNOWN}={CANARY}"])
    _run_and_check(
        kafka_configs.main,
        [*add_default, f"{CONSTRAINED}={CANARY}"],
        exit_codes={1},
        prints=[f"{CONSTRAINED}={HIDDEN}"],
    )

    describe = [*bootstrap, "--describe"]
    # Only the output matters here, whether or not a controller can describe the entity.
    for entity in (["--entity-type", "brokers"], ["--entity-type", "topics", "--all"], ["--broker-defaults", "--all"]):
        _run_and_check(kafka_configs.main, [*describe, *entity], exit_codes={0, 1})
    _run_and_check(kafka_configs.main, [*describe, "--broker-defaults"], prints=[f"{UNKNOWN}=null sensitive=true"])


def _attempt_blocked_upgrade(bootstrap: list[str]) -> None:
    upgrade = [*bootstrap, "upgrade", "--feature", f"metadata.version={TARGET_LEVEL}"]
    violations = [f"static {SECRET}={HIDDEN}", f"dynamic {SECRET}={HIDDEN}"]
    _run_and_check(kafka_features.main, upgrade, exit_codes={1}, prints=violations)


class StoppedCluster(NamedTuple):
    process: ProcessResult
    log_directory: Path
    rules: Path
    log_options: list[str]


@pytest.fixture(scope="module", params=["text", "json"])
def stopped_cluster(request, tmp_path_factory) -> StoppedCluster:
    """A mock that has received the canary from requests and tools. Each step checks that it did not come back."""
    log_format = request.param
    tmp_path = tmp_path_factory.mktemp("cluster")
    rules = tmp_path / "rules.toml"
    rules.write_text(RULES)
    data = tmp_path / "data"
    log_options = ["--log-format", log_format, "--log-level", "debug"]
    options = ["--metadata-version", str(INITIAL_LEVEL), "--static-configs", "--config-constraints", str(rules)]
    options += ["--topic", "t", "--cluster-id", CLUSTER_ID, "--node-id", NODE_ID, "--data-dir", str(data)]
    with MockProcess(*log_options, *options) as mock:
        bootstrap = ["--bootstrap-controller", f"127.0.0.1:{mock.port}"]
        _send_requests_and_check_responses(mock.port)
        _alter_and_describe_with_kafka_configs(bootstrap)
        _attempt_blocked_upgrade(bootstrap)
        process = mock.end()
    log_directory = next(data.rglob("__cluster_metadata-0"))
    return StoppedCluster(process, log_directory, rules, log_options)


def test_server_log_hides_the_secret(stopped_cluster):
    process = stopped_cluster.process
    assert process.returncode == 0
    assert CANARY not in process.stdout + process.stderr
    assert HIDDEN in process.stderr


def test_dump_log_shows_the_stored_secret_only_on_request(stopped_cluster):
    """The metadata log holds the secret in plain text, as in Kafka."""
    log_directory = stopped_cluster.log_directory
    assert any(CANARY.encode() in file.read_bytes() for file in log_directory.iterdir() if file.is_file())
    for options in ([], ["--format", "json"], ["--print-data-log"]):
        _run_and_check(dump_log.main, [str(log_directory), *options], prints=[HIDDEN])
    dump = run(dump_log.main, log_directory, "--show-secrets")
    assert dump.code == 0
    assert CANARY in dump.out


def test_planner_hides_the_secret_that_blocks_the_upgrade(stopped_cluster):
    arguments = ["check", "--from", str(stopped_cluster.log_directory), "--release-version", "4.4"]
    arguments += ["--config-constraints", str(stopped_cluster.rules)]
    for report_format in ("text", "json"):
        _run_and_check(kafka_upgrade.main, [*arguments, "--format", report_format], exit_codes={1}, prints=[HIDDEN])


def test_mock_that_replays_the_log_hides_the_secret(stopped_cluster):
    options = ["--from", str(stopped_cluster.log_directory), "--static-configs", *stopped_cluster.log_options]
    with MockProcess(*options) as mock:
        _check_response_hides_the_secret(mock.port, _build_describe(BROKER, ALL_BROKERS))
        process = mock.end()
    assert CANARY not in process.stdout + process.stderr

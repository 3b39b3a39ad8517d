"""Tests that the records of a ``mock-broker`` registration match those of a real broker, and that Kafka loads them.

Covers C1 and C2 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from pathlib import Path

import pytest

from kafkaproto.messages import BrokerRegistrationChangeRecord, RegisterBrokerRecord
from kafkaproto.protocol.releases import release_of
from kafkaproto.records.state_files import read_meta_properties
from kafkaproto.tools.kafka import kafka_storage
from mockcontroller import MockOptions, running
from tests.support.mocks.broker_process import ExitResult, running_broker_process
from tests.support.real_kafka.nodes import CLUSTER_ID, NodeFailedError, RealBroker, RealController, wait_until
from tests.support.releases import VERSIONS_SINCE_4_0

from .broker_states import list_broker_states, read_log_entries

KAFKA_REQUEST_VERSION = 4
"""The version of BrokerRegistration that the mock broker negotiates with Kafka 4.0 to 4.4."""
STATIC_CONFIGS_REQUEST_VERSION = 6
"""The proposed version of BrokerRegistration that carries static configs."""
CLEAN_EXIT = ExitResult(code=0, stdout="")


@pytest.fixture
def broker_id(controller_id: int) -> int:
    """A node id that no other test uses at the shared controller."""
    return controller_id


def summarize_registration(controller: RealController, broker_id: int) -> dict[str, object]:
    """Return the comparable parts of a broker's registration: no ids, no ports, and features in any order."""
    (entry,) = (
        entry
        for entry in read_log_entries(controller)
        if isinstance(entry.message, RegisterBrokerRecord) and entry.message.broker_id == broker_id
    )
    record = entry.message
    assert isinstance(record, RegisterBrokerRecord)
    features = {
        feature.name: (feature.min_supported_version, feature.max_supported_version) for feature in record.features
    }
    return {
        "version": entry.version,
        "features": features,
        "endpoints": [(endpoint.name, endpoint.host, endpoint.security_protocol) for endpoint in record.end_points],
        "log_dir_count": len(record.log_dirs),
        "rack": record.rack,
        "fenced": record.fenced,
        "in_controlled_shutdown": record.in_controlled_shutdown,
        "is_migrating_zk_broker": record.is_migrating_zk_broker,
        "cordoned_log_dirs": record.cordoned_log_dirs,
    }


@pytest.mark.parametrize("version", VERSIONS_SINCE_4_0)
def test_registration_matches_a_real_broker_of_each_release(
    make_real_controller: Callable[..., RealController], tmp_path: Path, version: str
) -> None:
    release = release_of(version)
    controller = make_real_controller(version)
    with (
        RealBroker(controller, node_id=1, folder=tmp_path),
        running_broker_process("-C", controller.bootstrap, "--id", "2", "--release", release) as process,
    ):
        ready = process.ready()
        assert ready["state"] == "unfenced"
        assert ready["registration_version"] == KAFKA_REQUEST_VERSION
        wait_until(
            lambda: list_broker_states(controller, broker_id=2) == ["registered", "unfenced"],
            "its records are on the disk",
        )
        assert summarize_registration(controller, broker_id=2) == summarize_registration(controller, broker_id=1)
        assert process.end() == CLEAN_EXIT
        assert "stopped: controlled shutdown completed" in process.log()


def list_cordoned_dirs(controller: RealController, broker_id: int, directory: Path) -> list[list[str]]:
    """Return the names of the cordoned directories in each of the broker's change records."""
    names = {read_meta_properties(file).directory_id: file.parent.name for file in directory.rglob("meta.properties")}
    history = []
    for entry in read_log_entries(controller):
        record = entry.message
        if not isinstance(record, BrokerRegistrationChangeRecord) or record.broker_id != broker_id:
            continue
        if record.cordoned_log_dirs is not None:
            history.append(sorted(names[directory_id] for directory_id in record.cordoned_log_dirs))
    return history


def cordon_at_real_broker(controller: RealController, broker_id: int, directory: Path, cordoned: str) -> None:
    """Run a real broker with the log directories a and b, until the controller has recorded the cordoned ones."""
    properties = {"log.dirs": f"{directory}/a,{directory}/b", "cordoned.log.dirs": cordoned.format(directory=directory)}
    with RealBroker(controller, broker_id, folder=directory, properties=properties):
        wait_until(lambda: list_cordoned_dirs(controller, broker_id, directory) != [], "the real broker's record")


@pytest.mark.parametrize(
    ("cordoned", "expected"),
    [
        pytest.param("{directory}/b", ["b"], id="one"),
        pytest.param("*", ["a", "b"], id="all"),
        pytest.param("", [], id="none"),
    ],
)
def test_cordoned_directories_match_a_real_broker(real_controller, broker_id, tmp_path, cordoned, expected):
    """``cordoned`` is the value of cordoned.log.dirs (KIP-1066)."""
    real_dir = tmp_path / "real"
    cordon_at_real_broker(real_controller, broker_id, real_dir, cordoned)

    # The mock broker gets the real broker's config, with its own id and directories.
    mock_id = 10_000 + broker_id  # Far above the ids that other tests get.
    mock_dir = tmp_path / "mock"
    config = tmp_path / "server.properties"
    properties = (real_dir / "server.properties").read_text().replace(str(real_dir), str(mock_dir))
    config.write_text(properties.replace(f"node.id={broker_id}", f"node.id={mock_id}"))
    assert kafka_storage.main(["format", "-t", CLUSTER_ID, "-c", str(config)]) == 0
    with running_broker_process("-C", real_controller.bootstrap, "--config", str(config)) as process:
        process.ready()
        wait_until(lambda: list_cordoned_dirs(real_controller, mock_id, mock_dir) != [], "the mock broker's record")
        assert process.end().code == 0

    assert list_cordoned_dirs(real_controller, broker_id, real_dir) == [expected]
    assert list_cordoned_dirs(real_controller, mock_id, mock_dir) == [expected]


def dump_record_types(controller: RealController) -> list[str]:
    """The types of the records that Kafka's dump tool shows."""
    logs: Iterable[Path] = controller.data_folder.rglob("__cluster_metadata-0/*.log")
    result = controller.tools.dump_log("--cluster-metadata-decoder", "--files", ",".join(map(str, logs)))
    assert result.returncode == 0, result.stderr
    payloads = (line.partition("payload: ")[2] for line in result.stdout.splitlines())
    return [json.loads(payload)["type"] for payload in payloads if payload.startswith("{")]


def register_through_mock(controller: RealController, *, static_configs: bool) -> int:
    """Register a broker at a mock that uses the stopped controller's directory, and return the request's version."""
    options: MockOptions = {
        "data_dir": controller.data_folder,
        "listen": controller.bootstrap,
        "cluster_id": CLUSTER_ID,
        "static_configs": static_configs,
    }
    with running(**options) as mock, running_broker_process("-C", mock.bootstrap, "--id", "1") as process:
        return process.ready()["registration_version"]


def test_real_controller_loads_a_registration_without_static_configs(
    make_unstarted_controller: Callable[..., RealController],
) -> None:
    controller = make_unstarted_controller(formatted=False)
    assert register_through_mock(controller, static_configs=False) == KAFKA_REQUEST_VERSION
    assert "REGISTER_BROKER_RECORD" in dump_record_types(controller)
    controller.launch()
    controller.wait_until_ready()


def test_real_controller_fails_on_a_registration_with_static_configs(
    make_unstarted_controller: Callable[..., RealController],
) -> None:
    """Static configs need RegisterBrokerRecord v5, which stops a 4.4.0 controller and which its dump tool omits."""
    controller = make_unstarted_controller(formatted=False)
    assert register_through_mock(controller, static_configs=True) == STATIC_CONFIGS_REQUEST_VERSION
    assert "REGISTER_BROKER_RECORD" not in dump_record_types(controller)
    controller.launch()
    with pytest.raises(NodeFailedError, match="version 5"):
        controller.wait_until_ready()

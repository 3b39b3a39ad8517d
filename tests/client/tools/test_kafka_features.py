"""The output and exit codes of the ``kafka-features`` commands that describe or update a cluster.

See S1 and D2 in docs/dev/requirements.md. ``tests/client/interop`` compares the output with that of Kafka's own tool.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.client.views import NodeApiVersions
from kafkaproto.common.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_response import UpdatableFeatureResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka import kafka_cluster
from kafkaproto.tools.kafka.kafka_features import description_lines, main
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController
from tests.client.tools.served_node import serve_as_only_node
from tests.support.client.scripted import CONTROLLER_APIS, ScriptedNode
from tests.support.commands import in_process
from tests.support.releases import NEWEST_FACTS

DEFAULT_NODE_ID = 3000
FEATURE_COUNT = 7
"""The number of features in Kafka 4.2, including metadata.version."""
METADATA_LEVELS = {"3.3": 7, "3.9": 21, "4.0": 25, "4.2": 29}
"""The metadata.version level of each release. A 4.0 controller supports those from 3.3 to its own."""
MAX_READABLE_LENGTH = 1000
"""The number of characters that the report of a rejected upgrade must stay below."""


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


@pytest.fixture
def mock(make_mock_controller: MakeMockController) -> MockController:
    """A controller at metadata.version 3.9, with a stale registration of a 4.0 controller."""
    return make_mock_controller(release="4.2", metadata_version="3.9", register=["9990=4.0"])


def run_at(mock: MockController, *arguments: str) -> in_process.RunResult:
    return run("--bootstrap-controller", mock.bootstrap, *arguments)


def test_describe_lists_the_features_by_name(mock: MockController) -> None:
    code, out, err = run_at(mock, "describe")
    assert code == 0
    assert err == ""
    lines = out.splitlines()
    names = [line.split()[1] for line in lines]
    assert names == sorted(names)
    assert len(lines) == FEATURE_COUNT
    (line,) = (line for line in lines if "metadata.version" in line)
    assert line == (
        "Feature: metadata.version                          SupportedMinVersion: 3.3-IV3          "
        "SupportedMaxVersion: 4.2-IV1          FinalizedVersionLevel: 3.9-IV0          "
        f"Epoch: {line.split()[-1]}"
    )


def test_describe_with_the_only_nodes_id_prints_the_same(mock: MockController) -> None:
    out = run_at(mock, "describe").out
    assert run_at(mock, "describe", "--node-id", str(DEFAULT_NODE_ID)) == (0, out, "")


def test_describe_fails_for_an_unknown_node(mock: MockController, tmp_path: Path) -> None:
    one_retry = tmp_path / "one-retry.properties"
    one_retry.write_text("retries=1\nretry.backoff.ms=1\n")
    code, out, err = run_at(mock, "--command-config", str(one_retry), "describe", "--node-id", "77")
    assert code == 1
    assert out == ""
    assert "77" in err


def test_upgrade_of_a_disabled_feature_to_level_0_succeeds(mock: MockController) -> None:
    code, out, _ = run_at(mock, "upgrade", "--feature", "streams.version=0")
    assert (code, out) == (0, "streams.version was upgraded to 0.\n")


def test_unknown_levels_are_shown_by_number() -> None:
    versions = NodeApiVersions(
        apis={},
        supported_features={"metadata.version": (METADATA_LEVELS["3.3"], 99)},
        finalized_features={},
        finalized_features_epoch=-1,
    )
    (line,) = description_lines(versions)
    assert "SupportedMinVersion: 3.3-IV3 " in line
    assert "SupportedMaxVersion: UNKNOWN 99 " in line
    assert line.endswith("FinalizedVersionLevel: UNKNOWN 0        Epoch: -")


@pytest.mark.parametrize(("options", "verb"), [(["--dry-run"], "Can not"), ([], "Could not")])
def test_blocked_upgrade_names_the_stale_controller(mock: MockController, options: list[str], verb: str) -> None:
    code, out, err = run_at(mock, "upgrade", "--release-version", "4.2", *options)
    assert code == 1
    assert err == f"{FEATURE_COUNT} out of {FEATURE_COUNT} operation(s) failed.\n"
    *feature_lines, reason = out.splitlines()
    assert feature_lines == sorted(feature_lines)
    assert f"{verb} upgrade metadata.version to {METADATA_LEVELS['4.2']}." in feature_lines
    assert f"controller 9990 supports only level {METADATA_LEVELS['3.3']} to {METADATA_LEVELS['4.0']}" in reason
    assert "kafka-cluster decommission-controller --controller-id 9990" in reason


def decommission_stale_controller(mock: MockController) -> None:
    arguments = ["decommission-controller", "--bootstrap-controller", mock.bootstrap, "--controller-id", "9990"]
    assert kafka_cluster.main(arguments) == 0


def test_successful_dry_run_writes_nothing(mock: MockController) -> None:
    decommission_stale_controller(mock)
    before = mock.records
    code, out, err = run_at(mock, "upgrade", "--release-version", "4.2", "--dry-run")
    assert code == 0
    assert err == ""
    assert f"metadata.version can be upgraded to {METADATA_LEVELS['4.2']}." in out.splitlines()
    assert mock.records == before


def test_blocked_upgrade_succeeds_after_decommissioning(mock: MockController) -> None:
    assert run_at(mock, "upgrade", "--release-version", "4.2").code == 1
    decommission_stale_controller(mock)
    code, out, err = run_at(mock, "upgrade", "--release-version", "4.2")
    assert code == 0
    assert err == ""
    assert f"metadata.version was upgraded to {METADATA_LEVELS['4.2']}." in out.splitlines()
    assert "__decommissioned_controller" not in run_at(mock, "describe").out


def test_reason_shared_by_all_features_is_printed_once(make_mock_controller: MakeMockController) -> None:
    mock = make_mock_controller(
        release="4.2", metadata_version="3.9", voters=[DEFAULT_NODE_ID, 9991], register=["9990=4.0", "9991=4.1"]
    )
    _, out, _ = run_at(mock, "upgrade", "--release-version", "4.2", "--dry-run")
    assert out.count("controller 9990 supports") == out.count("controller 9991 supports") == 1
    assert len(out) < MAX_READABLE_LENGTH


def list_upgrade_types(mock: MockController) -> list[int]:
    """Return the upgrade type of each feature update that the mock has received."""
    upgrade_types = []
    for request in mock.received:
        if isinstance(request.body, UpdateFeaturesRequest):
            upgrade_types += [update.upgrade_type for update in request.body.feature_updates]
    return upgrade_types


def test_upgrade_sends_each_feature_without_surrounding_spaces(mock: MockController) -> None:
    result = run_at(mock, "upgrade", "--feature", "group.version=1", "--feature", " transaction.version = 2")
    assert result == (0, "group.version was upgraded to 1.\ntransaction.version was upgraded to 2.\n", "")
    assert list_upgrade_types(mock) == [UpgradeType.UPGRADE, UpgradeType.UPGRADE]


@pytest.fixture
def upgraded_mock(make_mock_controller: MakeMockController) -> MockController:
    """A controller with the default levels of release 4.0, which include group.version 1 and transaction.version 2."""
    return make_mock_controller(release="4.2", metadata_version="4.0")


def test_downgrade_is_safe_by_default(upgraded_mock: MockController) -> None:
    result = run_at(upgraded_mock, "downgrade", "--feature", "transaction.version=1")
    assert result == (0, "transaction.version was downgraded to 1.\n", "")
    assert list_upgrade_types(upgraded_mock) == [UpgradeType.SAFE_DOWNGRADE]


def test_disable_is_a_safe_downgrade_by_default(upgraded_mock: MockController) -> None:
    result = run_at(
        upgraded_mock, "disable", "--feature", "transaction.version", "--feature", "group.version", "--dry-run"
    )
    assert result == (0, "group.version can be disabled.\ntransaction.version can be disabled.\n", "")
    assert list_upgrade_types(upgraded_mock) == [UpgradeType.SAFE_DOWNGRADE, UpgradeType.SAFE_DOWNGRADE]


def test_unsafe_option_sends_an_unsafe_downgrade(upgraded_mock: MockController) -> None:
    assert run_at(upgraded_mock, "disable", "--feature", "group.version", "--unsafe").code == 0
    assert list_upgrade_types(upgraded_mock) == [UpgradeType.UNSAFE_DOWNGRADE]


def test_rejected_release_downgrade_fails_every_feature(mock: MockController) -> None:
    code, out, err = run_at(mock, "downgrade", "--release-version", "3.7", "--dry-run")
    assert code == 1
    # The tool sends each feature that it knows, including metadata.version.
    count = len(NEWEST_FACTS.features) + 1
    assert err == f"{count} out of {count} operation(s) failed.\n"
    assert out.startswith("Can not downgrade eligible.leader.replicas.version to 0.\n")


def test_deprecated_metadata_option_works_with_a_warning(mock: MockController) -> None:
    code, out, err = run_at(mock, "upgrade", "--metadata", "3.9-IV0")
    assert code == 0
    assert out.splitlines()[-1] == f"metadata.version was upgraded to {METADATA_LEVELS['3.9']}."
    assert err == ""
    assert "deprecated" in out


def make_controller(max_version: int, response: UpdateFeaturesResponse) -> ScriptedNode:
    apis = {**CONTROLLER_APIS, ApiKey.UPDATE_FEATURES: (0, max_version)}
    return ScriptedNode(apis=apis, handlers={ApiKey.UPDATE_FEATURES: response})


def upgrade_at(node: ScriptedNode, *options: str) -> in_process.RunResult:
    with serve_as_only_node(node) as served:
        return run("--bootstrap-controller", served.bootstrap, "upgrade", *options)


def test_top_level_error_is_reported_for_every_feature() -> None:
    response = UpdateFeaturesResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED, error_message="no\nALTER")
    node = make_controller(max_version=2, response=response)

    code, out, err = upgrade_at(node, "--feature", "a=1", "--feature", "b=2")

    assert code == 1
    assert err == "2 out of 2 operation(s) failed.\n"
    assert out.splitlines() == [
        "Could not upgrade a to 1.",
        "Could not upgrade b to 2.",
        "The reason for each: CLUSTER_AUTHORIZATION_FAILED (31): no ALTER",
    ]


def test_server_before_4_0_may_reject_a_single_feature() -> None:
    results = [
        UpdatableFeatureResult(feature="a"),
        UpdatableFeatureResult(feature="b", error_code=ErrorCode.INVALID_UPDATE_VERSION),
    ]
    node = make_controller(max_version=1, response=UpdateFeaturesResponse(results=results))

    code, out, err = upgrade_at(node, "--feature", "a=1", "--feature", "b=2")

    assert code == 1
    assert err == "1 out of 2 operation(s) failed.\n"
    assert out.splitlines()[0] == "a was upgraded to 1."
    assert "INVALID_UPDATE_VERSION (95)" in out


def test_no_update_is_sent_in_version_0() -> None:
    node = make_controller(max_version=0, response=UpdateFeaturesResponse())

    code, out, _ = upgrade_at(node, "--feature", "a=1")

    assert code == 1
    assert "can't tell an upgrade from a downgrade" in out
    assert set(node.keys()) == {ApiKey.DESCRIBE_CLUSTER}

"""Tests the output and exit codes of ``kafka-features``, mostly against the mock (S1).

``tests/interop`` compares the output with that of Kafka's own tool.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.client.views import NodeApiVersions
from kafkaproto.constants import UpgradeType
from kafkaproto.messages import UpdateFeaturesRequest, UpdateFeaturesResponse
from kafkaproto.messages.update_features_response import UpdatableFeatureResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka import kafka_cluster
from kafkaproto.tools.kafka.kafka_features import description_lines, main
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController
from tests.unit.client.scripted import CONTROLLER_APIS, ScriptedNode, build_cluster_response, serve_over_tcp
from tests.unit.tools import in_process


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


@pytest.fixture
def mock(make_mock_controller: MakeMockController) -> MockController:
    """A controller at metadata.version 3.9, with a stale registration of a 4.0 controller."""
    return make_mock_controller(release="4.2", metadata_version="3.9", register=["9990=4.0"])


def run_at(mock: MockController, *arguments: str) -> in_process.RunResult:
    return run("--bootstrap-controller", mock.bootstrap, *arguments)


def test_version_mapping_defaults_to_the_latest_release() -> None:
    code, out, err = run("version-mapping")
    assert code == 0
    assert err == ""
    assert out.splitlines() == [
        "metadata.version=33 (4.4-IV2)",
        "kraft.version=1",
        "transaction.version=2",
        "group.version=1",
        "eligible.leader.replicas.version=1",
        "share.version=2",
        "streams.version=1",
    ]


def test_version_mapping_lists_the_default_levels_of_a_release() -> None:
    code, out, _ = run("version-mapping", "--release-version", "3.9")
    assert code == 0
    assert out.splitlines()[:3] == ["metadata.version=21 (3.9)", "kraft.version=1", "transaction.version=0"]


@pytest.mark.parametrize(
    ("text", "level"), [("3.3-IV3", 7), ("3.7", 19), ("4.4.0", 33), ("4.4.7", 33), ("4.5-IV0", 34), ("3.7-IV0", 15)]
)
def test_release_version_resolves_to_its_level(text: str, level: int) -> None:
    code, out, _ = run("version-mapping", "--release-version", text)
    assert code == 0
    assert out.splitlines()[0] == f"metadata.version={level} ({text})"


@pytest.mark.parametrize("text", ["33", "3.2", "4.5", "4", "4.4-IV9", "x", ""])
def test_unknown_release_version_lists_the_valid_ones(text: str) -> None:
    code, out, err = run("version-mapping", "--release-version", text)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert "3.3-IV3" in err


def test_feature_dependencies_are_printed_up_to_an_unknown_feature() -> None:
    features = (
        "eligible.leader.replicas.version=1",
        "metadata.version=34",
        "share.version=0",
        "nope=1",
        "group.version=0",
    )
    arguments = []
    for feature in features:
        arguments += ["--feature", feature]
    code, out, err = run("feature-dependencies", *arguments)
    assert code == 1
    assert out.splitlines() == (
        [
            "eligible.leader.replicas.version=1 requires:",
            "    metadata.version=23 (4.0-IV1)",
            "metadata.version=34 (4.5-IV0) has no dependencies.",
            "share.version=0 has no dependencies.",
        ]
    )
    assert "'nope'" in err


@pytest.mark.parametrize("entry", ["group.version=9", "metadata.version=99", "group.version", "group.version=x"])
def test_feature_dependencies_rejects_an_invalid_level(entry: str) -> None:
    code, out, err = run("feature-dependencies", "--feature", entry)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1


def test_describe_lists_the_features_by_name(mock: MockController) -> None:
    code, out, err = run_at(mock, "describe")
    assert code == 0
    assert err == ""
    lines = out.splitlines()
    names = [line.split()[1] for line in lines]
    assert names == sorted(names)
    assert len(lines) == 7
    (line,) = (line for line in lines if "metadata.version" in line)
    assert line == (
        "Feature: metadata.version                          SupportedMinVersion: 3.3-IV3          "
        "SupportedMaxVersion: 4.2-IV1          FinalizedVersionLevel: 3.9-IV0          "
        f"Epoch: {line.split()[-1]}"
    )


def test_describe_with_the_only_nodes_id_prints_the_same(mock: MockController) -> None:
    out = run_at(mock, "describe").out
    assert run_at(mock, "describe", "--node-id", "3000") == (0, out, "")


def test_describe_fails_for_an_unknown_node(mock: MockController, tmp_path: Path) -> None:
    one_retry = tmp_path / "hurry.properties"
    one_retry.write_text("retries=1\nretry.backoff.ms=1\n")
    code, out, err = run_at(mock, "--command-config", str(one_retry), "describe", "--node-id", "77")
    assert code == 1
    assert out == ""
    assert "77" in err


def test_unknown_levels_are_shown_by_number() -> None:
    (line,) = description_lines(NodeApiVersions({}, {"metadata.version": (7, 99)}, {}, finalized_features_epoch=-1))
    assert "SupportedMinVersion: 3.3-IV3 " in line
    assert "SupportedMaxVersion: UNKNOWN 99 " in line
    assert line.endswith("FinalizedVersionLevel: UNKNOWN 0        Epoch: -")


@pytest.mark.parametrize(("options", "verb"), [(["--dry-run"], "Can not"), ([], "Could not")])
def test_d2_blocked_upgrade_names_the_stale_controller(mock: MockController, options: list[str], verb: str) -> None:
    code, out, err = run_at(mock, "upgrade", "--release-version", "4.2", *options)
    assert code == 1
    assert err == "7 out of 7 operation(s) failed.\n"
    *feature_lines, reason = out.splitlines()
    assert feature_lines == sorted(feature_lines)
    assert f"{verb} upgrade metadata.version to 29." in feature_lines
    assert "controller 9990 supports only level 7 to 25" in reason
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
    assert "metadata.version can be upgraded to 29." in out.splitlines()
    assert mock.records == before


def test_d2_blocked_upgrade_succeeds_after_decommissioning(mock: MockController) -> None:
    assert run_at(mock, "upgrade", "--release-version", "4.2").code == 1
    decommission_stale_controller(mock)
    code, out, err = run_at(mock, "upgrade", "--release-version", "4.2")
    assert code == 0
    assert err == ""
    assert "metadata.version was upgraded to 29." in out.splitlines()
    assert "__decommissioned_controller" not in run_at(mock, "describe").out


def test_reason_shared_by_all_features_is_printed_once(make_mock_controller: MakeMockController) -> None:
    mock = make_mock_controller(
        release="4.2", metadata_version="3.9", voters=[3000, 9991], register=["9990=4.0", "9991=4.1"]
    )
    _, out, _ = run_at(mock, "upgrade", "--release-version", "4.2", "--dry-run")
    assert out.count("controller 9990 supports") == out.count("controller 9991 supports") == 1
    assert len(out) < 1000


def test_upgrade_downgrade_and_disable_send_their_upgrade_types(mock: MockController) -> None:
    upgrade = run_at(mock, "upgrade", "--feature", "group.version=1", "--feature", " transaction.version = 2")
    downgrade = run_at(mock, "downgrade", "--feature", "transaction.version=1")
    disable = run_at(mock, "disable", "--feature", "transaction.version", "--feature", "group.version", "--dry-run")
    unsafe_disable = run_at(mock, "disable", "--feature", "group.version", "--unsafe")

    assert upgrade == (0, "group.version was upgraded to 1.\ntransaction.version was upgraded to 2.\n", "")
    assert downgrade == (0, "transaction.version was downgraded to 1.\n", "")
    assert disable == (0, "group.version can be disabled.\ntransaction.version can be disabled.\n", "")
    assert unsafe_disable.code == 0
    types = []
    for request in mock.received:
        if isinstance(request.body, UpdateFeaturesRequest):
            types += [update.upgrade_type for update in request.body.feature_updates]
    assert types == [UpgradeType.UPGRADE] * 2 + [UpgradeType.SAFE_DOWNGRADE] * 3 + [UpgradeType.UNSAFE_DOWNGRADE]


def test_rejected_release_downgrade_fails_every_feature(mock: MockController) -> None:
    code, out, err = run_at(mock, "downgrade", "--release-version", "3.7", "--dry-run")
    assert code == 1
    assert err == "7 out of 7 operation(s) failed.\n"
    assert out.startswith("Can not downgrade eligible.leader.replicas.version to 0.\n")


def test_deprecated_metadata_option_works_with_a_warning(mock: MockController) -> None:
    code, out, err = run_at(mock, "upgrade", "--metadata", "3.9-IV0")
    assert code == 0
    assert out.splitlines()[-1] == "metadata.version was upgraded to 21."
    assert err == ""
    assert "deprecated" in out


def make_controller(max_version: int, response: UpdateFeaturesResponse) -> ScriptedNode:
    apis = {**CONTROLLER_APIS, ApiKey.UPDATE_FEATURES: (0, max_version)}
    return ScriptedNode(apis=apis, handlers={ApiKey.UPDATE_FEATURES: response})


def upgrade_at(node: ScriptedNode, *options: str) -> in_process.RunResult:
    with serve_over_tcp(node) as (address,):
        node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(3000, (3000, address))
        return run("--bootstrap-controller", str(address), "upgrade", *options)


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


@pytest.mark.parametrize(
    "arguments",
    [
        [],
        ["nope"],
        ["describe"],
        ["upgrade", "--feature", "a=1"],
        ["--bootstrap-controller", "a:1", "--bootstrap-server", "b:1", "describe"],
        ["describe", "--bootstrap-controller", "a:1"],
        ["feature-dependencies"],
        ["--bootstrap-controller", "a:1", "describe", "--node-id", "x"],
    ],
)
def test_usage_error_exits_with_1(arguments: list[str]) -> None:
    code, out, err = run(*arguments)
    assert code == 1
    assert out == ""
    assert err.splitlines()[-1].startswith("kafka-features: error: ")


@pytest.mark.parametrize(
    "arguments",
    [
        ["upgrade"],
        ["downgrade", "--dry-run"],
        ["disable"],
        ["upgrade", "--feature", "a=1", "--feature", "a=2"],
        ["disable", "--feature", "a", "--feature", "a"],
        ["upgrade", "--feature", "a=-1"],
        ["upgrade", "--feature", "a=99999"],
        ["upgrade", "--feature", "a"],
        ["upgrade", "--feature", "a=b=c"],
        ["upgrade", "--release-version", "4.0", "--feature", "a=1"],
        ["upgrade", "--release-version", "4.0", "--metadata", "4.0"],
        ["upgrade", "--release-version", "nope"],
    ],
)
def test_invalid_levels_are_rejected_before_connecting(arguments: list[str]) -> None:
    code, out, err = run("--bootstrap-controller", "127.0.0.1:1", *arguments)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("kafka-features: ")


def test_f2_help_succeeds_and_gives_the_remedy_for_each_kind_of_node() -> None:
    assert run("--help").code == 0
    code, out, _ = run("upgrade", "--help")
    assert code == 0
    for phrase in ("kafka-cluster unregister --id", "decommission-controller", "controller.quorum.voters", "--dry-run"):
        assert phrase in out

"""Tests the exit codes and reports of ``kafka-upgrade`` for a log directory.

``write_log`` writes a cluster at metadata.version 3.9, whose voters 3000 and 3001 run Kafka 4.4. The target is 4.2
unless a test gives ``version``, so a node registered with the feature ranges of 4.0 blocks the upgrade.

Covers F2, D16 of docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.constants import ConfigResourceType
from mockcontroller import running
from tests.support.kraft.contexts import RANGES_4_0, build_broker, build_controller
from tests.support.plan_texts import unwrap
from tests.support.releases import UNSTABLE_LEVEL
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, ERROR, PASSED, check, plan_as_json
from tests.upgrade.commands.upgrade_logs import append_records, write_log
from tests.upgrade.config_records import build_config

LEVEL_4_2 = 29


def test_upgrade_without_obstacles_is_not_blocked(tmp_path: Path) -> None:
    code, out, err = check(write_log(tmp_path))
    assert code == PASSED
    assert out.splitlines()[0] == "Upgrade from 3.9-IV0 to 4.2-IV1: ready"
    assert err == ""


def test_report_lists_every_blocking_node_and_changes_no_file(tmp_path: Path) -> None:
    decommissioned = build_controller(9992, RANGES_4_0, marker=True)
    root = write_log(
        tmp_path,
        build_controller(9990, RANGES_4_0),
        build_broker(5, RANGES_4_0),
        build_controller(3001, RANGES_4_0),
        decommissioned,
    )
    before = sorted((path, path.stat().st_mtime_ns) for path in root.rglob("*"))
    code, out, _ = check(root)
    assert code == BLOCKED
    lines = out.splitlines()
    for phrases in (
        ("Broker 5", "metadata.version 7 (3.3-IV3) to 25 (4.0-IV3)", "Start with Kafka 4.2"),
        ("pass --gone 5",),
        ("Install Kafka 4.2", "on node 3001"),
        ("decommission-controller --bootstrap-controller", "--controller-id 9990 --reregister"),
        ("9992  non-voter  decommissioned",),
    ):
        assert any(all(phrase in line for phrase in phrases) for line in lines), phrases
    assert sorted((path, path.stat().st_mtime_ns) for path in root.rglob("*")) == before


def test_json_report_lists_obstacles_and_updates(tmp_path: Path) -> None:
    report = plan_as_json(write_log(tmp_path, build_controller(9990, RANGES_4_0)))
    assert report["blocked"] is True
    assert {obstacle["nodeId"] for obstacle in report["obstacles"]} == {9990}
    assert {"feature": "metadata.version", "level": LEVEL_4_2} in report["updates"]


def test_static_voters_default_to_those_of_the_last_election(tmp_path):
    root = write_log(tmp_path, dynamic=False)
    assert check(root, version="3.9").code == PASSED


def test_unregistered_static_voter_blocks(tmp_path):
    root = write_log(tmp_path, dynamic=False)
    code, out, _ = check(root, "--static-voters", "3000,7")
    assert code == BLOCKED
    assert "controller 7 is in controller.quorum.voters and has not registered" in unwrap(out)


def test_empty_list_of_static_voters_leaves_the_voters_unchecked(tmp_path):
    root = write_log(tmp_path, dynamic=False)
    report = plan_as_json(root, "--static-voters", "")
    assert report["outcome"] == "incomplete"
    assert report["notChecked"][0].startswith("Which controllers are voters")


def test_static_list_is_the_voter_set_of_a_static_quorum(tmp_path: Path) -> None:
    """A node that is missing from the list is not a voter, even if it was one in the last election."""
    root = write_log(tmp_path, build_controller(3001, RANGES_4_0), dynamic=False)
    report = plan_as_json(root)
    assert report["obstacles"][0]["role"] == "voter"
    report = plan_as_json(root, "--static-voters", "3000")
    assert report["obstacles"][0]["role"] == "registration without a voter"


def test_static_list_does_not_change_the_voters_of_a_dynamic_quorum(tmp_path: Path) -> None:
    root = write_log(tmp_path / "dynamic", build_controller(3001, RANGES_4_0))
    report = plan_as_json(root, "--static-voters", "3000")
    assert report["obstacles"][0]["role"] == "voter"


def test_decommissioned_controller_blocks_unless_the_cluster_is_declared_patched(tmp_path):
    """Only patched Kafka honours the decommission marker, and a marker in the log does not prove a patched cluster."""
    root = write_log(tmp_path, build_controller(9990, RANGES_4_0, marker=True))
    assert check(root).code == BLOCKED
    assert check(root, "--behaviour", "patched").code == PASSED


def test_release_of_an_unregistered_controller_is_reported_as_unchecked(tmp_path):
    """Controllers register only from metadata.version 3.7."""
    with running(data_dir=tmp_path, node_id=3000, release="4.2", metadata_version="3.6"):
        pass  # Starting the node writes its log.
    report = plan_as_json(tmp_path, version="4.4")
    assert "the check is incomplete" in report["verdict"]
    assert any(line.startswith("The release of node 3000") for line in report["notChecked"])


def test_truncated_log_gives_an_incomplete_report(tmp_path):
    append_records(write_log(tmp_path), build_controller(9990, RANGES_4_0))
    (segment,) = tmp_path.rglob("*.log")
    missing_bytes = 9  # Any cut inside the last batch will do.
    segment.write_bytes(segment.read_bytes()[:-missing_bytes])
    report = plan_as_json(tmp_path)
    assert report["complete"] is False
    assert "not blocked" not in report["verdict"]
    assert "truncated" in report["notChecked"][0]


def test_log_without_metadata_version_gets_no_verdict(tmp_path):
    disabled_level = 0
    code, _, err = check(write_log(tmp_path, metadata_version=disabled_level))
    assert code == ERROR
    assert "has a metadata.version" in unwrap(err)


def test_markdown_report_escapes_config_names_and_values(tmp_path):
    name = "listener.name.a$(echo  hi);b.max.connections"
    root = write_log(
        tmp_path, build_config(ConfigResourceType.BROKER, "", name, "[link](x) ![i](y.png) &amp; http://z\n# title")
    )
    code, out, _ = check(root, "--config-validation", "on", "--format", "markdown")
    assert code == BLOCKED
    assert r"\[link\](x) !\[i\](y.png) \&amp; http\://z\n# title" in out
    assert f'set "{name}"'.replace("$", r"\$") in out
    assert "--add-config" not in out, "kafka-configs rejects such a name"


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(["--release-version", "nope"], id="malformed release"),
        pytest.param(["--release-version", UNSTABLE_LEVEL.version], id="unstable metadata version"),
        pytest.param(["--static-voters", "x"], id="voter id that is not a number"),
        pytest.param(["--format", "yaml"], id="unknown format"),
        pytest.param(["--from", "/nowhere/at/all"], id="missing directory"),
        pytest.param(["surplus"], id="surplus argument"),
        pytest.param(["--gone", "77"], id="unknown node declared gone"),
        pytest.param(["--gone", "3001"], id="one of two voters declared gone"),
        pytest.param(["--server-properties", "/nowhere"], id="missing properties file"),
        pytest.param(["--server-properties", "/dev/null"], id="empty properties file"),
        pytest.param(["--schemas", "/nowhere"], id="missing schemas"),
    ],
)
def test_invalid_usage_is_reported_in_one_line(tmp_path: Path, arguments: list[str]) -> None:
    code, out, err = check(write_log(tmp_path), *arguments)
    assert code == ERROR
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("kafka-upgrade: ")


def test_directory_without_metadata_gets_no_verdict(tmp_path: Path) -> None:
    code, _, err = check(tmp_path)
    assert code == ERROR
    assert "--from: " in unwrap(err)

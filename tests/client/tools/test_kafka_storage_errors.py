"""A failing ``kafka-storage format`` gives its reason, and writes nothing (C6 and C8 in docs/dev/requirements.md).

``node`` is the unformatted combined node 1 of a dynamic quorum. ``node.write`` changes its properties: ``_`` stands for
a dot, and ``None`` omits one. Kafka 4.4.0 has the metadata.version levels 7 (3.3-IV3) to 34 (4.5-IV0, unstable).
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.client.storage_node import CLUSTER_ID, Node, run_storage_tool
from tests.support.releases import UNSTABLE_LEVEL

OTHER_CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"


@pytest.fixture
def formatted_node(node: Node) -> Node:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    return node


def test_formatted_directory_is_rejected_unchanged(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    before = node.hash_files()
    code, _, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert f"{node.first_log_dir} is already formatted" in err
    assert node.hash_files() == before


def test_directory_of_another_cluster_is_rejected_despite_ignore_formatted(formatted_node: Node) -> None:
    code, _, err = run_storage_tool(
        "format",
        "--config",
        formatted_node.file,
        "--cluster-id",
        OTHER_CLUSTER_ID,
        "--standalone",
        "--ignore-formatted",
    )
    assert code == 1
    assert f"cluster.id is {CLUSTER_ID}, and not {OTHER_CLUSTER_ID}" in err


def test_directory_of_another_node_is_rejected_despite_ignore_formatted(formatted_node: Node) -> None:
    formatted_node.write(node_id="2")
    code, _, err = run_storage_tool(*formatted_node.format_arguments("--standalone", "--ignore-formatted"))
    assert code == 1
    assert "node.id is 1, and not 2" in err


# Quorum options: -I is --initial-controllers, -N is --no-initial-controllers, and -s is --standalone.
# Level options: -r is --release-version, and -f is --feature.
@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("", "one of --standalone"),
        ("-I x", "id@host:port:directory"),
        ("-I 1@h:0:JEXY6aqzQY-32P5TStzaFg", "out of range"),
        ("-I 1@h:1:short", "not a UUID"),
        ("-I 1@h:1:JEXY6aqzQY-32P5TStzaFg,1@h:1:JEXY6aqzQY-32P5TStzaFg", "more than once"),
        ("-N -r 9.9", "3.3-IV3"),
        (f"-N -r {UNSTABLE_LEVEL.version}", "not yet stable"),
        (f"-N -f metadata.version={UNSTABLE_LEVEL.level}", "not yet stable"),
        ("-N -f metadata.version=50", f"7 to {UNSTABLE_LEVEL.level}"),
        ("-N -r 4.1 -f metadata.version=20", "--release-version alone"),
        ("-N -f nope=1", "unknown feature 'nope'"),
        ("-N -f group.version=9", "no level 9"),
        ("-N -f kraft.version=0", "makes the quorum dynamic"),
        ("-N -f metadata.version=20 -f eligible.leader.replicas.version=1", "needs metadata.version 23"),
        ("-N -s", "not allowed with"),
    ],
)
def test_invalid_options_report_reason_and_write_nothing(node: Node, arguments: str, reason: str) -> None:
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments(*arguments.split()))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    assert reason in err


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"process_roles": None}, "process.roles is missing"),
        ({"process_roles": "king"}, "expected broker"),
        ({"node_id": None}, "node.id is missing"),
        ({"node_id": "x"}, "expected an integer"),
        ({"controller_quorum_bootstrap_servers": None}, "the quorum can't be found"),
        ({"listeners": None}, "listeners is missing"),
        ({"listeners": "PLAINTEXT://:9"}, "CONTROLLER is not among listeners"),
        ({"advertised_listeners": "CONTROLLER://0.0.0.0:9093"}, "needs a routable host"),
        ({"controller_quorum_voters": "1@h:1"}, "take that out"),
        ({"process_roles": "broker"}, "--standalone is for controllers"),
    ],
)
def test_invalid_standalone_properties_report_reason_and_write_nothing(
    node: Node, changes: dict[str, str | None], reason: str
) -> None:
    node.write(**changes)
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    assert reason in err


def test_missing_config_file_is_reported(tmp_path: Path) -> None:
    code, _, err = run_storage_tool("format", "--config", tmp_path / "none", "--cluster-id", CLUSTER_ID, "--standalone")
    assert code == 1
    assert err.count("\n") == 1
    assert "No such file" in err


@pytest.mark.parametrize("suffix", ["", "/below", "/far/below"])
def test_file_in_place_of_the_metadata_directory_is_an_error(node: Node, suffix: str) -> None:
    node.write(log_dirs=f"{node.file}{suffix},{node.first_log_dir}")
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert node.hash_files() == before
    assert "Not a directory" in err


def test_malformed_scram_credential_is_rejected_without_being_printed(node: Node) -> None:
    code, out, err = run_storage_tool(
        *node.format_arguments("--standalone", "--add-scram", "SCRAM-SHA-256=[name=a,password=x,canary]")
    )
    assert code == 1
    assert "canary" not in out + err
    assert "storedKey" not in out

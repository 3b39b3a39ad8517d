"""``kafka-storage info`` reports the metadata and the problems of a node's log directories.

``node`` has the id 1, and two log directories that do not exist until it is formatted with CLUSTER_ID.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.records.state_files import read_meta_properties
from tests.support.client.storage_node import CLUSTER_ID, Node, run_storage_tool

OTHER_CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"


@pytest.fixture
def formatted_node(node: Node) -> Node:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    return node


def test_info_reports_missing_directories(node: Node) -> None:
    code, out, err = run_storage_tool("info", "-c", node.file)
    assert code == 1
    assert err == ""
    assert out == f"Found problems:\n  {node.first_log_dir} does not exist\n  {node.second_log_dir} does not exist\n\n"


def test_info_shows_the_metadata_of_formatted_directories(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    directory_id = read_meta_properties(node.first_log_dir / "meta.properties").directory_id
    assert directory_id is not None
    metadata = f"{{cluster.id={CLUSTER_ID}, directory.id={uuid_to_text(directory_id)}, node.id=1, version=1}}"
    assert run_storage_tool("info", "-c", node.file) == (
        0,
        f"Found log directories:\n  {node.first_log_dir}\n  {node.second_log_dir}\n\nFound metadata: {metadata}\n\n",
        "",
    )


def test_info_reports_an_unformatted_directory(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    (node.second_log_dir / "meta.properties").unlink()
    code, out, _ = run_storage_tool("info", "-c", node.file)
    assert code == 1
    assert out.endswith(f"Found problem:\n  {node.second_log_dir} is not formatted.\n\n")


def test_info_reports_a_directory_of_another_cluster(formatted_node: Node) -> None:
    properties = f"version=1\ncluster.id={OTHER_CLUSTER_ID}\nnode.id=1\n"
    (formatted_node.second_log_dir / "meta.properties").write_text(properties)
    code, out, _ = run_storage_tool("info", "-c", formatted_node.file)
    assert code == 1
    assert f"cluster.id={OTHER_CLUSTER_ID}, node.id=1, version=1}}, and other directories" in out


def test_info_reports_an_unknown_version_of_meta_properties(formatted_node: Node) -> None:
    (formatted_node.second_log_dir / "meta.properties").write_text("version=7\n")
    code, out, _ = run_storage_tool("info", "-c", formatted_node.file)
    assert code == 1
    assert "version 7, not 1" in out

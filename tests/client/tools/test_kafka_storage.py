"""The files and the output that a successful ``kafka-storage format`` writes.

``node`` is the unformatted combined node 1 of a dynamic quorum, with two log directories and the controller listener
127.0.0.1:19093. Levels are those of Kafka 4.4.0: metadata.version 27 is 4.1-IV1, and 4.4-IV2 is the default.
``tests/client/interop`` checks that Kafka starts from these files, and compares the output with Kafka's own tool.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import FeatureLevelRecord, KRaftVersionRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.records.state_files import read_meta_properties
from tests.support.client.storage_node import CLUSTER_ID, OTHER_DIRECTORY_ID, OWN_DIRECTORY_ID, Node, run_storage_tool
from tests.support.releases import NEWEST_LEVEL, UNSTABLE_LEVEL
from tests.support.snapshot_reader import SnapshotReader


def get_feature_levels(records: list[Message]) -> dict[str, int]:
    return {record.name: record.feature_level for record in records if isinstance(record, FeatureLevelRecord)}


@pytest.fixture
def formatted_node(node: Node) -> Node:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    return node


def test_format_prints_the_bootstrap_metadata_and_each_directory(node: Node) -> None:
    code, out, err = run_storage_tool(*node.format_arguments("--standalone", "--release-version", "4.1"))
    assert code == 0
    assert err == ""
    assert out.splitlines() == [
        (
            "Bootstrap metadata: BootstrapMetadata(records=["
            "ApiMessageAndVersion(FeatureLevelRecord(name='metadata.version', featureLevel=27) at version 0), "
            "ApiMessageAndVersion(FeatureLevelRecord(name='eligible.leader.replicas.version', featureLevel=1) "
            "at version 0), ApiMessageAndVersion(FeatureLevelRecord(name='group.version', featureLevel=1) "
            "at version 0), "
            "ApiMessageAndVersion(FeatureLevelRecord(name='transaction.version', featureLevel=2) at version 0)], "
            "metadataVersionLevel=27, source=format command)"
        ),
        f"Formatting dynamic metadata voter directory {node.first_log_dir} with metadata.version 4.1-IV1.",
        f"Formatting data directory {node.second_log_dir} with metadata.version 4.1-IV1.",
    ]


def test_directories_differ_only_in_their_directory_id(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone", "--release-version", "4.1")).code == 0
    first = read_meta_properties(node.first_log_dir / "meta.properties")
    second = read_meta_properties(node.second_log_dir / "meta.properties")
    assert first.cluster_id == second.cluster_id == CLUSTER_ID
    assert first.node_id == second.node_id == 1
    assert first.directory_id != second.directory_id


def test_standalone_format_makes_the_node_the_only_voter(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone", "--release-version", "4.1")).code == 0
    _header, version, voters, *_ = node.read_snapshot()
    assert isinstance(version, KRaftVersionRecord)
    assert isinstance(voters, VotersRecord)
    (voter,) = voters.voters
    assert voter.voter_id == 1
    assert voter.voter_directory_id == read_meta_properties(node.first_log_dir / "meta.properties").directory_id
    assert [(endpoint.name, endpoint.host, endpoint.port) for endpoint in voter.endpoints] == [
        ("CONTROLLER", "127.0.0.1", 19093)
    ]


def test_levels_before_4_4_are_only_in_the_metadata_directorys_bootstrap_checkpoint(node: Node) -> None:
    """Controllers before 4.4 would never copy levels from the snapshot into their log."""
    assert run_storage_tool(*node.format_arguments("--standalone", "--release-version", "4.1")).code == 0
    assert not get_feature_levels(node.read_snapshot())
    with SnapshotReader(node.first_log_dir / "bootstrap.checkpoint") as reader:
        records = [entry.message for entry in reader]
    assert list(get_feature_levels(records).items()) == [
        ("metadata.version", 27),
        ("eligible.leader.replicas.version", 1),
        ("group.version", 1),
        ("transaction.version", 2),
    ]
    assert sorted(path.name for path in node.second_log_dir.iterdir()) == ["meta.properties"]


def test_initial_controllers_set_the_directory_id_and_the_sorted_voters(node: Node) -> None:
    voters = f"2@[::1]:8083:{OTHER_DIRECTORY_ID},1@127.0.0.1:19093:{OWN_DIRECTORY_ID}"
    code, out, _ = run_storage_tool(
        *node.format_arguments(
            "--initial-controllers", voters, "--release-version", "3.7", "--feature", "kraft.version=1"
        )
    )
    assert code == 0
    assert f"dynamic metadata voter directory {node.first_log_dir}" in out
    directory_id = read_meta_properties(node.first_log_dir / "meta.properties").directory_id
    assert directory_id is not None
    assert uuid_to_text(directory_id) == OWN_DIRECTORY_ID
    _header, _kraft_version, record, *_ = node.read_snapshot()
    assert isinstance(record, VotersRecord)
    assert [(voter.voter_id, voter.endpoints[0].host) for voter in record.voters] == [
        (1, "127.0.0.1"),
        (2, "0:0:0:0:0:0:0:1"),
    ]


def test_node_outside_the_initial_controllers_is_not_a_voter(node: Node) -> None:
    code, out, _ = run_storage_tool(*node.format_arguments("--initial-controllers", f"2@h:8083:{OTHER_DIRECTORY_ID}"))
    assert code == 0
    assert f"Formatting dynamic metadata directory {node.first_log_dir} " in out


def test_snapshot_without_initial_controllers_has_a_kraft_version_but_no_voters(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--no-initial-controllers")).code == 0
    assert [type(record).__name__ for record in node.read_snapshot()[:3]] == [
        "SnapshotHeaderRecord",
        "KRaftVersionRecord",
        "FeatureLevelRecord",
    ]


def test_snapshot_of_a_static_quorum_has_neither_kraft_version_nor_voters(node: Node) -> None:
    node.write(controller_quorum_bootstrap_servers=None, controller_quorum_voters="1@127.0.0.1:19093")
    code, out, _ = run_storage_tool(*node.format_arguments())
    assert code == 0
    assert f"Formatting metadata directory {node.first_log_dir} " in out
    assert [type(record).__name__ for record in node.read_snapshot()[:2]] == [
        "SnapshotHeaderRecord",
        "FeatureLevelRecord",
    ]


def test_broker_has_no_snapshot(node: Node) -> None:
    node.write(process_roles="broker", listeners="PLAINTEXT://127.0.0.1:19092")
    code, out, _ = run_storage_tool(*node.format_arguments())
    assert code == 0
    assert f"Formatting metadata directory {node.first_log_dir} " in out
    assert [path.name for path in node.first_log_dir.iterdir()] == ["meta.properties"]


def test_last_level_given_for_a_feature_wins_and_level_0_is_omitted(node: Node) -> None:
    options = []
    for feature in ("group.version=1", "group.version=0", "share.version=1", "metadata.version=31"):
        options += ["--feature", feature]
    assert run_storage_tool(*node.format_arguments("--no-initial-controllers", *options)).code == 0
    levels = get_feature_levels(node.read_snapshot())
    assert levels["metadata.version"] == 31
    assert levels["share.version"] == 1
    assert "group.version" not in levels


def test_metadata_log_dir_holds_the_snapshot(node: Node) -> None:
    node.write(metadata_log_dir=str(node.directory / "meta"))
    code, out, _ = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 0
    assert f"voter directory {node.directory / 'meta'} " in out
    assert f"data directory {node.first_log_dir} " in out
    assert (node.directory / "meta" / "__cluster_metadata-0").is_dir()
    assert not (node.first_log_dir / "__cluster_metadata-0").exists()


def test_empty_initial_controller_entries_are_ignored_as_in_kafka(node: Node) -> None:
    voters = f",1@h:8083:{OWN_DIRECTORY_ID},,2@h:8083:{OTHER_DIRECTORY_ID},"
    assert run_storage_tool(*node.format_arguments("--initial-controllers", voters)).code == 0
    _header, _kraft_version, record, *_ = node.read_snapshot()
    assert isinstance(record, VotersRecord)
    assert [voter.voter_id for voter in record.voters] == [1, 2]


def test_default_level_is_unstable_if_unstable_versions_are_enabled(node: Node) -> None:
    node.write(unstable_feature_versions_enable="true")
    assert (
        f"with metadata.version {UNSTABLE_LEVEL.version}."
        in run_storage_tool(*node.format_arguments("--standalone")).out
    )


def test_ignore_formatted_leaves_formatted_directories_unchanged(formatted_node: Node) -> None:
    before = formatted_node.hash_files()
    result = run_storage_tool(*formatted_node.format_arguments("--standalone", "--ignore-formatted"))
    assert result == (0, "All of the log directories are already formatted.\n", "")
    assert formatted_node.hash_files() == before


def hash_first_log_dir(node: Node) -> dict[str, str | None]:
    return {name: digest for name, digest in node.hash_files().items() if name.startswith(node.first_log_dir.name)}


def test_ignore_formatted_formats_only_the_unformatted_directory(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    before = hash_first_log_dir(node)

    (node.second_log_dir / "meta.properties").unlink()
    code, out, _ = run_storage_tool(*node.format_arguments("--standalone", "--ignore-formatted"))
    assert code == 0
    assert f"data directory {node.second_log_dir} " in out
    assert str(node.first_log_dir) not in out
    assert hash_first_log_dir(node) == before


def test_dry_run_writes_nothing(node: Node) -> None:
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("--standalone", "--dry-run"))
    assert code == 0
    assert err == ""
    assert node.hash_files() == before
    level = f"metadata.version {NEWEST_LEVEL.version}"
    assert f"Would format dynamic metadata voter directory {node.first_log_dir} with {level}." in out


@pytest.mark.parametrize("suffix", ["", "/below", "/far/below"])
def test_file_in_place_of_a_data_directory_is_skipped_as_in_kafka(node: Node, suffix: str) -> None:
    node.write(log_dirs=f"{node.first_log_dir},{node.file}{suffix}")
    code, out, _ = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 0
    assert out.count("Skipping") == 1
    assert out.count("Formatting") == 1


def test_scram_secrets_are_not_printed(node: Node) -> None:
    code, out, err = run_storage_tool(
        *node.format_arguments("--standalone", "--add-scram", "SCRAM-SHA-256=[name=a,password=canary]")
    )
    assert code == 0
    assert "canary" not in out + err
    assert "storedKey=[hidden]" in out


def test_initial_controller_keeps_the_zone_of_its_ipv6_address(node):
    voters = f"1@[fe80::1%eth0]:19093:{OWN_DIRECTORY_ID}"
    code, _, _ = run_storage_tool(*node.format_arguments("--initial-controllers", voters))
    assert code == 0
    (record,) = (record for record in node.read_snapshot() if isinstance(record, VotersRecord))
    assert record.voters[0].endpoints[0].host == "fe80::1%eth0"

"""Tests the files that ``kafka-storage`` writes, and that it writes nothing if it fails (C6, C8).

``tests/interop`` checks that Kafka starts from these files, and compares the output with Kafka's own tool.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.messages import FeatureLevelRecord, KRaftVersionRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.records.snapshot import SnapshotReader
from kafkaproto.records.state_files import read_meta_properties
from kafkaproto.uuids import uuid_to_text
from tests.unit.tools.kafka.storage_node import CLUSTER_ID, OTHER_DIRECTORY, OWN_DIRECTORY, Node, run_storage_tool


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
    voters = f"2@[::1]:8083:{OTHER_DIRECTORY},1@127.0.0.1:19093:{OWN_DIRECTORY}"
    code, out, _ = run_storage_tool(*node.format_arguments("-I", voters, "-r", "3.7", "-f", "kraft.version=1"))
    assert code == 0
    assert f"dynamic metadata voter directory {node.first_log_dir}" in out
    directory_id = read_meta_properties(node.first_log_dir / "meta.properties").directory_id
    assert directory_id is not None
    assert uuid_to_text(directory_id) == OWN_DIRECTORY
    _, _, record, *_ = node.read_snapshot()
    assert isinstance(record, VotersRecord)
    assert [(voter.voter_id, voter.endpoints[0].host) for voter in record.voters] == [
        (1, "127.0.0.1"),
        (2, "0:0:0:0:0:0:0:1"),
    ]


def test_node_outside_the_initial_controllers_is_not_a_voter(node: Node) -> None:
    code, out, _ = run_storage_tool(*node.format_arguments("-I", f"2@h:8083:{OTHER_DIRECTORY}"))
    assert code == 0
    assert f"Formatting dynamic metadata directory {node.first_log_dir} " in out


def test_snapshot_without_initial_controllers_has_a_kraft_version_but_no_voters(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-N")).code == 0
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
        options += ["-f", feature]
    assert run_storage_tool(*node.format_arguments("-N", *options)).code == 0
    levels = get_feature_levels(node.read_snapshot())
    assert levels["metadata.version"] == 31
    assert levels["share.version"] == 1
    assert "group.version" not in levels


def test_metadata_log_dir_holds_the_snapshot(node: Node) -> None:
    node.write(metadata_log_dir=str(node.directory / "meta"))
    code, out, _ = run_storage_tool(*node.format_arguments("-s"))
    assert code == 0
    assert f"voter directory {node.directory / 'meta'} " in out
    assert f"data directory {node.first_log_dir} " in out
    assert (node.directory / "meta" / "__cluster_metadata-0").is_dir()
    assert not (node.first_log_dir / "__cluster_metadata-0").exists()


def test_formatted_directory_is_rejected_unchanged(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-s")).code == 0
    before = node.hash_files()
    code, _, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert f"{node.first_log_dir} is already formatted" in err
    assert node.hash_files() == before


def test_ignore_formatted_leaves_formatted_directories_unchanged(formatted_node: Node) -> None:
    before = formatted_node.hash_files()
    result = run_storage_tool(*formatted_node.format_arguments("-s", "-g"))
    assert result == (0, "All of the log directories are already formatted.\n", "")
    assert formatted_node.hash_files() == before


def hash_first_log_dir(node: Node) -> dict[str, str]:
    return {name: digest for name, digest in node.hash_files().items() if name.startswith(node.first_log_dir.name)}


def test_ignore_formatted_formats_only_the_unformatted_directory(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-s")).code == 0
    before = hash_first_log_dir(node)

    (node.second_log_dir / "meta.properties").unlink()
    code, out, _ = run_storage_tool(*node.format_arguments("-s", "-g"))
    assert code == 0
    assert f"data directory {node.second_log_dir} " in out
    assert str(node.first_log_dir) not in out
    assert hash_first_log_dir(node) == before


def test_directory_of_another_cluster_or_node_is_rejected_despite_ignore_formatted(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-s")).code == 0
    code, _, err = run_storage_tool("format", "-c", node.file, "-t", OWN_DIRECTORY, "-s", "-g")
    assert code == 1
    assert f"cluster.id is {CLUSTER_ID}, and not {OWN_DIRECTORY}" in err
    node.write(node_id="2")
    code, _, err = run_storage_tool(*node.format_arguments("-s", "-g"))
    assert code == 1
    assert "node.id is 1, and not 2" in err


def test_dry_run_writes_nothing(node: Node) -> None:
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("-s", "--dry-run"))
    assert code == 0
    assert err == ""
    assert node.hash_files() == before
    assert f"Would format dynamic metadata voter directory {node.first_log_dir} with metadata.version 4.4-IV2." in out


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        ("", "one of --standalone"),
        ("-I x", "id@host:port:directory"),
        ("-I 1@h:0:JEXY6aqzQY-32P5TStzaFg", "out of range"),
        ("-I 1@h:1:short", "not a UUID"),
        ("-I 1@h:1:JEXY6aqzQY-32P5TStzaFg,1@h:1:JEXY6aqzQY-32P5TStzaFg", "more than once"),
        ("-N -r 9.9", "3.3-IV3"),
        ("-N -r 4.5-IV0", "not yet stable"),
        ("-N -f metadata.version=34", "not yet stable"),
        ("-N -f metadata.version=50", "7 to 34"),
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
    code, out, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    assert reason in err


def test_missing_config_file_is_reported(tmp_path: Path) -> None:
    code, _, err = run_storage_tool("format", "-c", tmp_path / "none", "-t", CLUSTER_ID, "-s")
    assert code == 1
    assert err.count("\n") == 1
    assert "No such file" in err


@pytest.mark.parametrize("suffix", ["", "/below", "/far/below"])
def test_file_in_place_of_the_metadata_directory_is_an_error(node: Node, suffix: str) -> None:
    node.write(log_dirs=f"{node.file}{suffix},{node.first_log_dir}")
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert node.hash_files() == before
    assert "Not a directory" in err


@pytest.mark.parametrize("suffix", ["", "/below", "/far/below"])
def test_file_in_place_of_a_data_directory_is_skipped_as_in_kafka(node: Node, suffix: str) -> None:
    node.write(log_dirs=f"{node.first_log_dir},{node.file}{suffix}")
    code, out, _ = run_storage_tool(*node.format_arguments("-s"))
    assert code == 0
    assert out.count("Skipping") == 1
    assert out.count("Formatting") == 1


def test_argument_file_with_bom_and_crlf_is_expanded(tmp_path: Path) -> None:
    file = tmp_path / "arguments"
    file.write_bytes(b"\xef\xbb\xbf-r\r\n4.0\r\n")
    assert run_storage_tool("version-mapping", f"@{file}") == run_storage_tool("version-mapping", "-r", "4.0")


def test_argument_file_must_not_include_itself(tmp_path: Path) -> None:
    file = tmp_path / "arguments"
    file.write_text(f"@{file}")
    assert "name itself" in run_storage_tool(f"@{file}").err


def test_scram_secrets_are_not_printed(node: Node) -> None:
    code, out, err = run_storage_tool(*node.format_arguments("-s", "-S", "SCRAM-SHA-256=[name=a,password=canary]"))
    assert code == 0
    assert "canary" not in out + err
    assert "storedKey=[hidden]" in out


def test_malformed_scram_credential_is_rejected_without_being_printed(node: Node) -> None:
    code, out, err = run_storage_tool(*node.format_arguments("-s", "-S", "SCRAM-SHA-256=[name=a,password=x,canary]"))
    assert code == 1
    assert "canary" not in out + err
    assert "storedKey" not in out


def test_empty_initial_controller_entries_are_ignored_as_in_kafka(node: Node) -> None:
    assert (
        run_storage_tool(*node.format_arguments("-I", f",1@h:8083:{OWN_DIRECTORY},,2@h:8083:{OTHER_DIRECTORY},")).code
        == 0
    )
    _, _, record, *_ = node.read_snapshot()
    assert isinstance(record, VotersRecord)
    assert [voter.voter_id for voter in record.voters] == [1, 2]


def test_default_level_is_unstable_if_unstable_versions_are_enabled(node: Node) -> None:
    node.write(unstable_feature_versions_enable="true")
    assert "with metadata.version 4.5-IV0." in run_storage_tool(*node.format_arguments("-s")).out


def test_info_reports_missing_directories(node: Node) -> None:
    code, out, err = run_storage_tool("info", "-c", node.file)
    assert code == 1
    assert err == ""
    assert out == f"Found problems:\n  {node.first_log_dir} does not exist\n  {node.second_log_dir} does not exist\n\n"


def test_info_shows_the_metadata_of_formatted_directories(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-s")).code == 0
    directory_id = read_meta_properties(node.first_log_dir / "meta.properties").directory_id
    assert directory_id is not None
    metadata = f"{{cluster.id={CLUSTER_ID}, directory.id={uuid_to_text(directory_id)}, node.id=1, version=1}}"
    assert run_storage_tool("info", "-c", node.file) == (
        0,
        f"Found log directories:\n  {node.first_log_dir}\n  {node.second_log_dir}\n\nFound metadata: {metadata}\n\n",
        "",
    )


def test_info_reports_an_unformatted_directory(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("-s")).code == 0
    (node.second_log_dir / "meta.properties").unlink()
    code, out, _ = run_storage_tool("info", "-c", node.file)
    assert code == 1
    assert out.endswith(f"Found problem:\n  {node.second_log_dir} is not formatted.\n\n")


def test_info_reports_a_directory_of_another_cluster(formatted_node: Node) -> None:
    properties = f"version=1\ncluster.id={OTHER_DIRECTORY}\nnode.id=1\n"
    (formatted_node.second_log_dir / "meta.properties").write_text(properties)
    code, out, _ = run_storage_tool("info", "-c", formatted_node.file)
    assert code == 1
    assert f"cluster.id={OTHER_DIRECTORY}, node.id=1, version=1}}, and other directories" in out


def test_info_reports_an_unknown_version_of_meta_properties(formatted_node: Node) -> None:
    (formatted_node.second_log_dir / "meta.properties").write_text("version=7\n")
    code, out, _ = run_storage_tool("info", "-c", formatted_node.file)
    assert code == 1
    assert "version 7, not 1" in out


def test_random_uuids_are_distinct_and_never_start_with_a_dash() -> None:
    lines = [run_storage_tool("random-uuid").out for _ in range(100)]
    assert len(set(lines)) == 100
    for line in lines:
        assert len(line) == 22 + len("\n")
        assert not line.startswith("-")


def test_version_mapping_and_feature_dependencies_are_available() -> None:
    assert run_storage_tool("version-mapping", "-r", "4.0").out.splitlines()[0] == "metadata.version=25 (4.0)"
    assert run_storage_tool("feature-dependencies", "-f", "group.version=1") == (
        0,
        "group.version=1 has no dependencies.\n",
        "",
    )


@pytest.mark.parametrize("arguments", [(), ("format",), ("info",), ("nope",)])
def test_usage_error_exits_with_1(arguments: tuple[str, ...]) -> None:
    code, out, err = run_storage_tool(*arguments)
    assert code == 1
    assert out == ""
    assert err.startswith("usage: kafka-storage")


@pytest.mark.parametrize("arguments", [("-h",), ("format", "--help"), ("info", "-h")])
def test_help_is_a_success(arguments: tuple[str, ...]) -> None:
    assert run_storage_tool(*arguments).code == 0


def test_command_may_be_abbreviated_unless_ambiguous() -> None:
    assert run_storage_tool("version", "-r", "4.0") == run_storage_tool("version-mapping", "-r", "4.0")
    code, _, err = run_storage_tool("f")
    assert code == 1
    assert "invalid choice: 'f'" in err

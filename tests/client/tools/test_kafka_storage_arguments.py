"""The command line of ``kafka-storage``: argument files, abbreviations, help, and commands that need no node."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.client.storage_node import CLUSTER_ID, Node, run_storage_tool

UUID_TEXT_LENGTH = 22
"""The length of 16 bytes in base64 without padding."""


def test_argument_file_with_bom_and_crlf_is_expanded(tmp_path: Path) -> None:
    file = tmp_path / "arguments"
    file.write_bytes(b"\xef\xbb\xbf-r\r\n4.0\r\n")
    assert run_storage_tool("version-mapping", f"@{file}") == run_storage_tool(
        "version-mapping", "--release-version", "4.0"
    )


def test_argument_file_must_not_include_itself(tmp_path: Path) -> None:
    file = tmp_path / "arguments"
    file.write_text(f"@{file}")
    assert "name itself" in run_storage_tool(f"@{file}").err


def test_random_uuids_are_distinct_and_never_start_with_a_dash() -> None:
    lines = [run_storage_tool("random-uuid").out for _ in range(100)]
    assert len(set(lines)) == 100
    for line in lines:
        assert len(line) == UUID_TEXT_LENGTH + len("\n")
        assert not line.startswith("-")


def test_version_mapping_prints_the_level_of_a_release() -> None:
    assert (
        run_storage_tool("version-mapping", "--release-version", "4.0").out.splitlines()[0]
        == "metadata.version=25 (4.0)"
    )


def test_feature_dependencies_reports_a_feature_without_any() -> None:
    assert run_storage_tool("feature-dependencies", "--feature", "group.version=1") == (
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


def test_command_may_be_abbreviated() -> None:
    assert run_storage_tool("version", "--release-version", "4.0") == run_storage_tool(
        "version-mapping", "--release-version", "4.0"
    )


def test_ambiguous_abbreviation_is_rejected() -> None:
    """Both ``format`` and ``feature-dependencies`` begin with it."""
    code, _, err = run_storage_tool("f")
    assert code == 1
    assert "invalid choice: 'f'" in err


def test_format_accepts_short_options(node: Node) -> None:
    credential = "SCRAM-SHA-256=[name=a,password=b]"
    code, out, _ = run_storage_tool("format", "-c", node.file, "-t", CLUSTER_ID, "-s", "-S", credential)
    assert code == 0
    assert "storedKey=[hidden]" in out
    assert "Formatting dynamic metadata voter directory" in out


def test_short_form_of_ignore_formatted_accepts_formatted_directories(node: Node) -> None:
    assert run_storage_tool(*node.format_arguments("--standalone")).code == 0
    before = node.hash_files()
    assert run_storage_tool(*node.format_arguments("--standalone", "-g")).code == 0
    assert node.hash_files() == before


@pytest.mark.parametrize(
    ("command", "short_option", "long_option", "value"),
    [
        ("version-mapping", "-r", "--release-version", "4.0"),
        ("feature-dependencies", "-f", "--feature", "group.version=1"),
    ],
)
def test_short_option_of_a_level_command_equals_the_long_one(command, short_option, long_option, value):
    result = run_storage_tool(command, short_option, value)
    assert result.code == 0
    assert result == run_storage_tool(command, long_option, value)

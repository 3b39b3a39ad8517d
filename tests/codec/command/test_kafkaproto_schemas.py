"""``kafkaproto schemas``, and the options that select other definitions (K2 in docs/dev/requirements.md).

``build_definition`` defines a flexible data message Sample with versions 0 to 2, whose fields are int32 by default.
NAME is UnregisterControllerRequest (API key 94), and FRAME is such a request.
"""

from __future__ import annotations

import json
import shutil
import zipfile
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.schema.directories import bundled_directory
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.messages.schema_sets import DEFINITION_COUNT, write_definitions
from tests.support.codec.command_runs import FRAME, NAME, Capture, run_failing
from tests.support.codec.definitions import build_definition, build_field, dump_definition
from tests.support.codec.forks import build_tagged_field
from tests.support.releases import get_versions

# The exit codes of the command.
FAILURE = 1
USAGE_ERROR = 2

HEADER_LINES = 1
SETS_DIFFER = 1
"""The exit code of ``schemas diff`` if it finds differences."""


@pytest.fixture
def definitions(tmp_path: Path) -> Path:
    """A directory with a definition that no Kafka has."""
    directory = tmp_path / "definitions"
    directory.mkdir()
    (directory / "Sample.json").write_text(
        dump_definition(build_definition(build_field("Number"), build_field("Added", versions="1+")))
    )
    return directory


def test_list_has_an_entry_for_each_definition(capsys: Capture) -> None:
    assert main(["schemas", "list"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert len(lines) == HEADER_LINES + DEFINITION_COUNT
    assert [line.split() for line in lines if line.startswith(NAME)] == [
        [NAME, "request", "94", str(get_versions(NAME)), "0+"]
    ]


def test_json_list_has_an_entry_for_each_definition(capsys: Capture) -> None:
    assert main(["schemas", "list", "--format", "json"]) == 0
    assert len(json.loads(capsys.readouterr().out)) == DEFINITION_COUNT


def test_show_prints_a_definition(capsys: Capture) -> None:
    assert main(["schemas", "show", "RequestHeader"]) == 0
    output = capsys.readouterr().out
    assert f"validVersions: {get_versions('RequestHeader')}" in output
    assert "ClientId           string  1+        nullable 1+" in output


def test_show_prints_api_key_0_but_no_unset_flag(capsys: Capture) -> None:
    assert main(["schemas", "show", "ProduceResponse"]) == 0
    output = capsys.readouterr().out
    assert "apiKey: 0" in output
    assert "latestVersionUnstable" not in output


def test_show_prints_the_layout_of_a_version(capsys: Capture) -> None:
    assert main(["schemas", "show", "RegisterBrokerRecord", "0"]) == 0
    rows = {}
    for line in capsys.readouterr().out.splitlines():
        name, *cells = line.split("  ")
        rows[name] = [cell.strip() for cell in cells if cell.strip()]
    assert rows["fenced"] == ["bool", "default true"]
    assert rows["end_points"] == ["compact []BrokerEndpoint"]
    assert rows["log_dirs"] == ["not in this version", "rejected if set"]


@pytest.mark.extended
def test_every_version_can_be_shown(capsys: Capture) -> None:
    schemas = kafkaproto.SchemaSet.bundled()
    for name in schemas.names:
        assert main(["schemas", "show", name]) == 0
        assert main(["schemas", "show", name, "--format", "json"]) == 0
        for version in schemas.schema(name).valid_versions:
            assert main(["schemas", "show", name, str(version)]) == 0
        capsys.readouterr()


def test_show_prints_a_layout_as_json(capsys: Capture) -> None:
    assert main(["schemas", "show", NAME, "0", "--format", "json"]) == 0
    assert json.loads(capsys.readouterr().out) == {
        "name": NAME,
        "version": 0,
        "flexible": True,
        "tagged": [],
        "absent": [],
        "fields": [
            {
                "name": "ControllerId",
                "attribute": "controller_id",
                "jsonName": "controllerId",
                "type": "int32",
                "default": 0,
            },
        ],
    }


@pytest.mark.extended
def test_diff_of_equal_sets_is_empty(capsys: Capture) -> None:
    assert main(["schemas", "diff", "bundled", str(bundled_directory())]) == 0
    assert capsys.readouterr().out == ""


def test_diff_lists_the_additions_of_an_overlay(capsys: Capture) -> None:
    assert main(["schemas", "diff", "bundled", "bundled+static-configs"]) == SETS_DIFFER
    lines = capsys.readouterr().out.splitlines()
    assert lines[:2] == [
        "~ BrokerRegistrationRequest",
        f"    validVersions: {get_versions('BrokerRegistrationRequest')} → 0-6",
    ]
    assert any(line.startswith("    + cordoned_log_dirs: compact []uuid, tag 0  (") for line in lines)
    assert [line for line in lines if line.startswith("    + static_configs")][:3] == [
        "    + static_configs: compact []StaticConfig  (new version 6)",
        "    + static_configs[].name: compact string  (new version 6)",
        "    + static_configs[].value: compact nullable string  (new version 6)",
    ]


@pytest.fixture
def revisions(tmp_path: Path) -> tuple[Path, Path]:
    """Two directories of definitions. The second changes the fields of Sample, and adds the message More."""
    before = tmp_path / "a"
    after = tmp_path / "b"
    old_fields = [
        build_field("First"),
        build_field("Second"),
        build_field("Gone", "string"),
        build_field("Kind", "int8"),
    ]
    new_fields = [
        build_field("Second"),
        build_field("First"),
        build_field("Kind", "int16"),
        build_field("New", "bool", versions="1+", default="true"),
    ]
    for directory, fields in ((before, old_fields), (after, new_fields)):
        directory.mkdir()
        (directory / "Sample.json").write_text(dump_definition(build_definition(*fields)))
    (after / "More.json").write_text(dump_definition({**build_definition(), "name": "More"}))
    return before, after


def test_diff_reports_added_removed_changed_and_reordered_fields(capsys: Capture, revisions: tuple[Path, Path]) -> None:
    before, after = revisions
    assert main(["schemas", "diff", str(before), str(after)]) == SETS_DIFFER
    assert capsys.readouterr().out.splitlines() == [
        "+ More  data, versions 0-2",
        "~ Sample",
        "    - gone: compact string  (versions 0-2)",
        "    ~ kind: int8 → int16  (versions 0-2)",
        "    ~ order of fields: first, second, kind → second, first, kind  (versions 0-2)",
        "    + new: bool, default true  (versions 1-2)",
        "    breaking: the two sets cannot exchange versions 0-2",
    ]


def test_json_diff_reports_removed_messages_and_added_fields(capsys: Capture, revisions: tuple[Path, Path]) -> None:
    before, after = revisions
    assert main(["schemas", "diff", str(after), str(before), "--format", "json"]) == SETS_DIFFER
    output = json.loads(capsys.readouterr().out)
    assert [entry["name"] for entry in output["removed"]] == ["More"]
    added = {"path": "gone", "before": None, "after": "compact string", "versions": [0, 1, 2], "newVersions": False}
    (sample,) = output["changed"]
    assert added in sample["fields"]


FIRST = build_field("First")
SECOND = build_field("Second")
NOTE = build_tagged_field("Note", "int8")
ALL_VERSIONS = [0, 1, 2]


@pytest.mark.parametrize(
    ("old_fields", "new_fields", "breaking_versions"),
    [
        pytest.param([FIRST], [FIRST, build_field("New", versions="2+")], [2], id="new untagged field"),
        pytest.param([FIRST], [FIRST, build_field("New", versions="3+")], [], id="field of a new version"),
        pytest.param([FIRST], [FIRST, NOTE], [], id="new tagged field"),
        pytest.param([FIRST], [FIRST, build_tagged_field("Tagged", "Inner", fields=[SECOND])], [], id="tagged struct"),
        pytest.param([FIRST], [SECOND], [], id="renamed field"),
        pytest.param([FIRST, SECOND], [SECOND, FIRST], ALL_VERSIONS, id="swapped fields"),
        pytest.param([FIRST], [build_field("First", "int64")], ALL_VERSIONS, id="wider field"),
        pytest.param([FIRST], [FIRST | {"default": "1"}], [], id="default of an untagged field"),
        pytest.param([NOTE], [NOTE | {"default": "1"}], ALL_VERSIONS, id="default of a tagged field"),
        pytest.param([NOTE], [NOTE | {"tag": 0}], ALL_VERSIONS, id="another tag"),
        pytest.param([build_tagged_field("Note", "int8", versions="1+")], [NOTE], [0], id="tag in an older version"),
        pytest.param(
            [build_field("Items", "[]Item", fields=[FIRST])],
            [build_field("Items", "[]Item", fields=[FIRST, SECOND])],
            ALL_VERSIONS,
            id="new nested field",
        ),
    ],
)
def test_diff_names_the_versions_that_a_change_breaks(old_fields, new_fields, breaking_versions, tmp_path, capsys):
    before = write_definitions(tmp_path / "a", Sample=dump_definition(build_definition(*old_fields)))
    new_definition = build_definition(*new_fields, validVersions="0-3")
    after = write_definitions(tmp_path / "b", Sample=dump_definition(new_definition))
    assert main(["schemas", "diff", str(before), str(after), "--json"]) == SETS_DIFFER
    (sample,) = json.loads(capsys.readouterr().out)["changed"]
    assert sample["breakingVersions"] == breaking_versions


def test_source_of_a_definition_is_its_file(capsys: Capture) -> None:
    assert main(["schemas", "show", NAME, "--source"]) == 0
    assert capsys.readouterr().out == (bundled_directory() / "message" / f"{NAME}.json").read_text("utf-8")


def test_source_has_no_control_characters(capsys: Capture, tmp_path: Path) -> None:
    directory = write_definitions(tmp_path, Sample="// \x1b[2J\r\n" + dump_definition(build_definition()))
    assert main(["schemas", "show", "Sample", "--source", "--schemas", str(directory)]) == 0
    assert capsys.readouterr().out.startswith("// \\u001b[2J\n{")


def test_source_of_one_version_is_a_usage_error(capsys: Capture) -> None:
    assert "--source takes no VERSION" in run_failing(capsys, USAGE_ERROR, "schemas", "show", NAME, "0", "--source")


def test_diff_of_a_missing_path_is_a_usage_error(capsys: Capture, tmp_path: Path) -> None:
    missing_path = str(tmp_path / "none")
    assert 'a path, or "bundled"' in run_failing(capsys, USAGE_ERROR, "schemas", "diff", "bundled", missing_path)


def test_diff_of_an_unknown_overlay_is_a_usage_error(capsys: Capture) -> None:
    assert "no overlay 'none'" in run_failing(capsys, USAGE_ERROR, "schemas", "diff", "bundled", "bundled+none")


@pytest.mark.parametrize(
    "command",
    [
        "--schemas {directory} decode Sample 1 {body} --compact",
        "decode Sample 1 {body} --compact --schemas {directory}",
    ],
)
def test_schemas_option_works_before_or_after_the_command(capsys: Capture, definitions: Path, command: str) -> None:
    body = "00000001 00000002 00"  # Number, Added, and no tagged fields.
    arguments = [argument.format(directory=definitions, body=body) for argument in command.split()]
    assert main(arguments) == 0
    assert json.loads(capsys.readouterr().out) == {"number": 1, "added": 2}


def test_every_command_accepts_a_jar(capsys: Capture, definitions: Path, tmp_path: Path) -> None:
    jar = tmp_path / "kafka-clients-9.9.jar"
    with zipfile.ZipFile(jar, "w") as archive:
        archive.write(definitions / "Sample.json", "common/message/Sample.json")
    source = ["--schemas", str(jar)]
    assert main([*source, "explain", "Sample", "0", "00000001 00"]) == 0
    assert main([*source, "encode", "Sample", "0", '{"number": 1}']) == 0
    assert main([*source, "schemas", "list"]) == 0
    assert main([*source, "schemas", "show", "Sample", "2"]) == 0
    assert main(["schemas", "show", "Sample", *source]) == 0
    assert main(["schemas", "diff", str(jar), str(definitions)]) == 0
    assert "common/message/Sample.json" in capsys.readouterr().out


def test_several_sources_are_one_set(capsys: Capture, definitions: Path) -> None:
    arguments = ["--schemas", str(definitions), "schemas", "list", "--schemas", str(bundled_directory())]
    assert main(arguments) == 0
    assert len(capsys.readouterr().out.splitlines()) == HEADER_LINES + DEFINITION_COUNT + 1


def test_overlay_before_the_command_renames_a_message(capsys: Capture) -> None:
    assert main(["--overlay", "decommission", "explain", "--request-frame", FRAME]) == 0
    assert capsys.readouterr().out.startswith("request frame of DecommissionControllerRequest")


def test_overlay_after_the_command_adds_a_field(capsys: Capture) -> None:
    assert main(["schemas", "show", "RegisterBrokerRecord", "5", "--overlay", "static-configs"]) == 0
    assert "static_configs" in capsys.readouterr().out


def test_invalid_definition_reports_file_line_field_and_rule(capsys: Capture, definitions: Path) -> None:
    (definitions / "Sample.json").write_text(dump_definition(build_definition(build_field("Number", "int33"))))
    # The file has one key per line, and its field begins after the five keys of the message.
    assert run_failing(capsys, FAILURE, "--schemas", str(definitions), "schemas", "list") == (
        "definitions/Sample.json:8: Sample.Number: unknown type 'int33', int32 is meant?"
    )


def test_trailing_comma_is_reported(capsys: Capture, definitions: Path) -> None:
    (definitions / "Sample.json").write_text('{\n "name": "Sample",\n}\n')
    error = run_failing(capsys, FAILURE, "--schemas", str(definitions), "decode", "Sample", "0", "00")
    assert error == "definitions/Sample.json:2: not JSON: a comma with nothing after it"


def test_conflicting_sources_are_both_reported(capsys: Capture, tmp_path: Path) -> None:
    for name in ("a", "b"):
        shutil.copytree(bundled_directory() / "raft", tmp_path / name)
    error = run_failing(
        capsys, FAILURE, "--schemas", str(tmp_path / "a"), "--schemas", str(tmp_path / "b"), "schemas", "list"
    )
    assert "b/" in error
    assert "is defined in a/" in error

"""Tests the ``kafkaproto`` command with message definitions from Kafka's jars.

Covers K2 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.codec.command_runs import run_failing
from tests.support.real_kafka.release_jars import fetch_jars
from tests.support.releases import NEWEST

EXIT_DIFFERENT = 1
EXIT_INVALID_INPUT = 1
EXIT_USAGE = 2
API_VERSIONS_BODY = "0261 0231 00"
"""An ApiVersions request with the compact strings "a" and "1", and no tagged fields."""


def test_the_jars_of_4_4_0_are_the_bundled_set(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["schemas", "diff", "bundled", str(fetch_jars(NEWEST))]) == 0
    assert capsys.readouterr().out == ""


def test_diff_lists_the_additions_from_4_2_1_to_4_4_0(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["schemas", "diff", str(fetch_jars("4.2.1")), str(fetch_jars(NEWEST))]
    assert main(arguments) == EXIT_DIFFERENT
    lines = capsys.readouterr().out.splitlines()
    assert not [line for line in lines if line.startswith("- ")]
    assert [line for line in lines if line.startswith("+ ")] == [
        "+ AbortedTxn  data, version 0",
        "+ ControlRecordTypeSchema  data, version 0",
        "+ StreamsGroupTopologyDescriptionUpdateRequest  request, api key 93, version 0",
        "+ StreamsGroupTopologyDescriptionUpdateResponse  response, api key 93, version 0",
        "+ UnregisterControllerRecord  metadata, api key 29, version 0",
        "+ UnregisterControllerRequest  request, api key 94, version 0",
        "+ UnregisterControllerResponse  response, api key 94, version 0",
    ]
    start = lines.index("~ RegisterBrokerRecord")
    assert lines[start + 1 : start + 3] == [
        "    validVersions: 0-3 → 0-4",
        "    + cordoned_log_dirs: compact nullable []uuid, tag 1, default null  (new version 4)",
    ]


def test_json_diff_lists_the_added_api_keys(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["schemas", "diff", str(fetch_jars("4.2.1")), str(fetch_jars(NEWEST))]
    assert main([*arguments, "--format", "json"]) == EXIT_DIFFERENT
    diff = json.loads(capsys.readouterr().out)
    added_keys = {schema["apiKey"] for schema in diff["added"] if schema["type"] == "request"}
    assert added_keys == {ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, ApiKey.UNREGISTER_CONTROLLER}


def test_schemas_option_accepts_a_single_jar(capsys: pytest.CaptureFixture[str]) -> None:
    jar = fetch_jars("4.0.2") / "kafka-clients-4.0.2.jar"
    assert main(["--schemas", str(jar), "decode", "ApiVersionsRequest", "4", API_VERSIONS_BODY, "--compact"]) == 0
    assert json.loads(capsys.readouterr().out) == {"clientSoftwareName": "a", "clientSoftwareVersion": "1"}


def test_version_that_the_jar_lacks_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    jar = fetch_jars("4.0.2") / "kafka-clients-4.0.2.jar"
    error = run_failing(capsys, EXIT_USAGE, "--schemas", str(jar), "decode", "ApiVersionsRequest", "5", "00")
    assert "has the versions 0-4, not 5" in error


def test_invalid_definition_in_a_jar_is_reported_with_its_location(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    jar = tmp_path / "kafka-clients-4.4.1.jar"
    member = "common/message/UnregisterControllerRequest.json"
    with zipfile.ZipFile(fetch_jars(NEWEST) / f"kafka-clients-{NEWEST}.jar") as source:
        text = source.read(member).decode()
    broken = text.replace('"int32"', '"int31"')
    with zipfile.ZipFile(jar, "w") as target:
        target.writestr(member, broken)
    line = broken[: broken.index('"ControllerId"')].count("\n") + 1
    location = f"{jar.name}!{member}:{line}: UnregisterControllerRequest.ControllerId"
    expected = f"{location}: unknown type 'int31', int32 is meant?"
    with pytest.raises(SchemaError) as caught:
        SchemaSet.from_path(jar)
    assert str(caught.value) == expected
    assert run_failing(capsys, EXIT_INVALID_INPUT, "--schemas", str(jar), "schemas", "list") == expected

"""K2: the definitions of each release's own jars load and work, and two releases can be compared."""

from __future__ import annotations

import json
import os
import re
import zipfile
from functools import cache
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.explanation.types import fields_of, type_name
from kafkaproto.layout.nodes import Layout
from kafkaproto.layout.resolve import resolve
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect.kafkaproto_command import main
from mockcontroller.real_kafka.distribution import KafkaDistribution
from mockcontroller.real_kafka.errors import KafkaUnavailable
from tests.unit.tools.inspect.command_runs import run_failing

pytestmark = pytest.mark.interop

DEFINITIONS = {
    # definitions, those with versions, (schema, version) pairs
    "4.0.2": (256, 248, 667),
    "4.1.2": (279, 271, 705),
    "4.2.1": (279, 271, 721),
    "4.3.1": (280, 272, 728),
    "4.4.0": (286, 278, 744),
}
UNSTABLE_FORMATS = {"4.0.2": {("ReadShareGroupStateSummaryResponse", 0)}}
"""By release, the message versions whose wire format changed later."""


@cache
def fetch_jars(release: str) -> Path:
    """Return the directory of a release's jars."""
    try:
        return KafkaDistribution.fetch(release).folder / "lib"
    except KafkaUnavailable as error:
        if os.environ.get("CI"):
            raise
        pytest.skip(str(error))


@pytest.mark.parametrize("release", DEFINITIONS)
def test_every_definition_of_a_release_loads_and_round_trips(release: str) -> None:
    schemas = SchemaSet.from_path(fetch_jars(release))
    definitions = [schemas.schema(name) for name in schemas.names]
    pairs = [(schema, version) for schema in definitions for version in schema.valid_versions]
    definition_count, versioned_count, pair_count = DEFINITIONS[release]
    assert len(definitions) == definition_count
    assert sum(bool(schema.valid_versions) for schema in definitions) == versioned_count
    assert len(pairs) == pair_count

    for schema, version in pairs:
        message = schemas.message(schema.name)()
        data = schemas.encode(message, version)
        assert schemas.decode(schema.name, version, data) == message
        view = schemas.explain(schema.name, version, data)
        assert view.fault is None
        assert view.rest == b""


def describe_wire_format(layout: Layout) -> list[object]:
    """Describe the parts of a layout that affect the bytes, which excludes names."""
    fields: list[object] = []
    for path, field, tag in fields_of(layout):
        depth = path.count(".")
        anonymous_type = re.sub("[A-Z][A-Za-z]*", "struct", type_name(field.node))
        # A default only matters for a tagged field, which is omitted at that value.
        default = None if tag is None else field.default
        fields.append((depth, anonymous_type, tag, default))
    return fields


def list_differing_versions(schema, counterpart) -> list[int]:
    """Return the versions that both schemas support, but with different wire formats."""
    common_versions = [version for version in schema.valid_versions if version in counterpart.valid_versions]
    return [
        version
        for version in common_versions
        if describe_wire_format(resolve(schema, version)) != describe_wire_format(resolve(counterpart, version))
    ]


@pytest.mark.parametrize("release", DEFINITIONS)
def test_wire_formats_match_the_bundled_set(release: str) -> None:
    """One set serves all releases, except for one unstable response of 4.0."""
    schemas = SchemaSet.from_path(fetch_jars(release))
    bundled = SchemaSet.bundled()
    kinds = (MessageKind.REQUEST, MessageKind.RESPONSE)
    differences = set()
    for schema in (schemas.schema(name) for name in schemas.names):
        if schema.kind not in kinds:
            continue
        # By key: key 74 got another name in 4.1.
        counterpart = bundled.definitions.by_key(schema.kind, schema.api_key or 0)
        differences.update((schema.name, version) for version in list_differing_versions(schema, counterpart))
    assert differences == UNSTABLE_FORMATS.get(release, set())


def test_the_jars_of_4_4_0_are_the_bundled_set(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["schemas", "diff", "bundled", str(fetch_jars("4.4.0"))]) == 0
    assert capsys.readouterr().out == ""


def test_diff_lists_the_additions_from_4_2_1_to_4_4_0(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["schemas", "diff", str(fetch_jars("4.2.1")), str(fetch_jars("4.4.0"))]
    assert main(arguments) == 1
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
    arguments = ["schemas", "diff", str(fetch_jars("4.2.1")), str(fetch_jars("4.4.0"))]
    assert main([*arguments, "--format", "json"]) == 1
    diff = json.loads(capsys.readouterr().out)
    added_keys = {schema["apiKey"] for schema in diff["added"] if schema["type"] == "request"}
    assert added_keys == {ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, ApiKey.UNREGISTER_CONTROLLER}


def test_schemas_option_accepts_a_single_jar(capsys: pytest.CaptureFixture[str]) -> None:
    jar = fetch_jars("4.0.2") / "kafka-clients-4.0.2.jar"
    assert main(["--schemas", str(jar), "decode", "ApiVersionsRequest", "4", "0261 0231 00", "--compact"]) == 0
    assert json.loads(capsys.readouterr().out) == {"clientSoftwareName": "a", "clientSoftwareVersion": "1"}


def test_version_that_the_jar_lacks_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    jar = fetch_jars("4.0.2") / "kafka-clients-4.0.2.jar"
    error = run_failing(capsys, 2, "--schemas", str(jar), "decode", "ApiVersionsRequest", "5", "00")
    assert "has the versions 0-4, not 5" in error


def test_invalid_definition_in_a_jar_is_reported_with_its_location(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    jar = tmp_path / "kafka-clients-4.4.1.jar"
    member = "common/message/UnregisterControllerRequest.json"
    with zipfile.ZipFile(fetch_jars("4.4.0") / "kafka-clients-4.4.0.jar") as source:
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
    assert run_failing(capsys, 1, "--schemas", str(jar), "schemas", "list") == expected

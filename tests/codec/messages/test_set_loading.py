"""Tests how a schema set is loaded from directories and jars.

See K1 and K2 in docs/dev/requirements.md.
``build_definition`` defines a message named Sample, by default with the flexible versions 0 to 2.
``build_field`` takes a name and a type, by default int32, and defines the field for all versions.
"""

from __future__ import annotations

import shutil
import zipfile
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.directories import bundled_directory
from tests.codec.messages.schema_sets import (
    DEFINITION_COUNT,
    summarize,
    write_definitions,
)
from tests.support.codec.definitions import build_definition, build_field, dump_definition

BUNDLED = SchemaSet.bundled()
UNREGISTER_CONTROLLER_RECORD_KEY = 29
UNUSED_API_KEY = 900
ENCODED_REQUEST = bytes.fromhex("00002706 00")
"""An UnregisterControllerRequest: a controller id, and no tags."""
# For each of Kafka's jars: the directory of its definitions, and the bundled directory with the same ones.
JARS = {
    "kafka-clients-4.4.0.jar": ("common/message", "message"),
    "kafka-metadata-4.4.0.jar": ("common/metadata", "metadata"),
    "kafka-raft-4.4.0.jar": ("common/message", "raft"),
    "kafka-storage-4.4.0.jar": ("message", "storage"),
    "kafka-group-coordinator-4.4.0.jar": ("common/message", "group-coordinator"),
    "kafka-share-coordinator-4.4.0.jar": ("common/message", "share-coordinator"),
    "kafka-transaction-coordinator-4.4.0.jar": ("common/message", "transaction-coordinator"),
}
DEFINITIONS_PER_JAR = {jar: len(list((bundled_directory() / module).iterdir())) for jar, (_, module) in JARS.items()}


def test_duplicate_name_reports_both_files(tmp_path: Path) -> None:
    directory = write_definitions(
        tmp_path / "set", A=dump_definition(build_definition()), B=dump_definition(build_definition())
    )
    with pytest.raises(SchemaError) as caught:
        SchemaSet.from_path(directory)
    assert caught.value.file == "set/B.json"
    assert "set/A.json" in caught.value.rule


def test_duplicate_api_key_reports_both_files(tmp_path: Path) -> None:
    directory = write_definitions(
        tmp_path / "set",
        A=dump_definition(build_definition(name="ARequest", type="request", apiKey=UNUSED_API_KEY)),
        B=dump_definition(build_definition(name="BRequest", type="request", apiKey=UNUSED_API_KEY)),
        C=dump_definition(build_definition(name="CResponse", type="response", apiKey=UNUSED_API_KEY)),
    )
    with pytest.raises(SchemaError) as caught:
        SchemaSet.from_path(directory)
    assert caught.value.file == "set/B.json"
    assert "set/A.json" in caught.value.rule


def test_request_and_response_may_share_an_api_key(tmp_path: Path) -> None:
    directory = write_definitions(
        tmp_path / "set",
        A=dump_definition(build_definition(name="ARequest", type="request", apiKey=UNUSED_API_KEY)),
        C=dump_definition(build_definition(name="CResponse", type="response", apiKey=UNUSED_API_KEY)),
    )
    assert SchemaSet.from_path(directory).response(UNUSED_API_KEY).NAME == "CResponse"


def test_replacing_an_unknown_definition_is_an_error(tmp_path: Path) -> None:
    directory = write_definitions(tmp_path / "set", A=dump_definition(build_definition(replaces="Gone")))
    with pytest.raises(SchemaError, match=r"set/A\.json: replaces Gone, which is not in the set"):
        SchemaSet.from_path(directory)


def test_set_loads_from_nested_directories() -> None:
    schemas = SchemaSet.from_path(bundled_directory())
    assert summarize(schemas) == summarize(BUNDLED)
    assert len(schemas.names) == DEFINITION_COUNT


@pytest.fixture(scope="module")
def flat_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the bundled definitions without subdirectories."""
    directory = tmp_path_factory.mktemp("definitions")
    for path in bundled_directory().rglob("*.json"):
        shutil.copy(path, directory)
    return directory


def test_set_from_a_flat_directory_has_its_own_working_classes(flat_directory: Path) -> None:
    schemas = SchemaSet.from_path(flat_directory)
    assert summarize(schemas) == summarize(BUNDLED)
    message = schemas.decode("UnregisterControllerRequest", version=0, data=ENCODED_REQUEST)
    assert schemas.encode(message, version=0) == ENCODED_REQUEST
    assert type(message) is schemas.request(ApiKey.UNREGISTER_CONTROLLER)
    assert type(message) is not BUNDLED.request(ApiKey.UNREGISTER_CONTROLLER)


def test_all_sets_share_the_classes_of_an_overlay(flat_directory: Path) -> None:
    patched = SchemaSet.from_path(flat_directory, overlays=["decommission"])
    overlay_class = SchemaSet.bundled("decommission").request(ApiKey.UNREGISTER_CONTROLLER)
    assert patched.request(ApiKey.UNREGISTER_CONTROLLER) is overlay_class


@pytest.fixture
def jars(tmp_path: Path) -> Path:
    """A directory like the `libs` of a release, including files and a jar that hold no definitions."""
    for jar, (jar_directory, module) in JARS.items():
        with zipfile.ZipFile(tmp_path / jar, "w") as archive:
            for path in (bundled_directory() / module).glob("*.json"):
                archive.write(path, f"{jar_directory}/{path.name}")
            archive.writestr("META-INF/MANIFEST.MF", "")
            archive.writestr(f"{jar_directory}/README.md", "no definition")
            archive.writestr(f"{jar_directory}/deeper/Other.json", "no definition")
    with zipfile.ZipFile(tmp_path / "other-1.0.jar", "w") as archive:
        archive.writestr("org/other/message/config.json", "[]")
        archive.writestr("config.json", "[]")
    (tmp_path / "LICENSE").write_text("not a jar")
    return tmp_path


def test_set_loads_from_a_directory_of_jars(jars: Path) -> None:
    schemas = SchemaSet.from_path(jars)
    assert summarize(schemas) == summarize(BUNDLED)
    assert (
        schemas.record(UNREGISTER_CONTROLLER_RECORD_KEY).schema().file
        == "kafka-metadata-4.4.0.jar!common/metadata/UnregisterControllerRecord.json"
    )


def test_set_loads_from_a_single_jar(jars: Path) -> None:
    for jar, definition_count in DEFINITIONS_PER_JAR.items():
        assert len(SchemaSet.from_path(jars / jar).names) == definition_count


def test_set_combines_jars_given_as_paths_or_strings(jars: Path) -> None:
    clients = "kafka-clients-4.4.0.jar"
    metadata = "kafka-metadata-4.4.0.jar"
    combined = SchemaSet.from_path(jars / clients, str(jars / metadata))
    assert len(combined.names) == DEFINITIONS_PER_JAR[clients] + DEFINITIONS_PER_JAR[metadata]


def test_overlay_applies_to_a_jar(jars: Path) -> None:
    overlaid = SchemaSet.from_path(jars / "kafka-clients-4.4.0.jar", overlays=["decommission"])
    assert overlaid.request(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerRequest"


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("missing", "neither a directory nor a jar"),
        ("LICENSE", "can't be read as a jar"),
        ("other-1.0.jar", r"other-1\.0\.jar: no message definitions"),
    ],
)
def test_path_without_definitions_is_rejected(jars: Path, name: str, reason: str) -> None:
    with pytest.raises(SchemaError, match=reason):
        SchemaSet.from_path(jars / name)


def test_empty_directory_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(SchemaError, match="no message definitions"):
        SchemaSet.from_path(tmp_path)


def test_directory_of_unrelated_jars_is_rejected(tmp_path: Path, jars: Path) -> None:
    unrelated_jars = tmp_path / "unrelated"
    unrelated_jars.mkdir()
    shutil.copy(jars / "other-1.0.jar", unrelated_jars)
    with pytest.raises(SchemaError, match="no jar in this directory contains message definitions"):
        SchemaSet.from_path(unrelated_jars)


@pytest.fixture
def intact_jar(tmp_path: Path) -> Path:
    intact_jar = tmp_path / "good.jar"
    with zipfile.ZipFile(intact_jar, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("common/message/Sample.json", dump_definition(build_definition(build_field("A"))) * 9)
    return intact_jar


def test_jar_with_corrupt_compressed_data_is_rejected(tmp_path: Path, intact_jar: Path) -> None:
    data = bytearray(intact_jar.read_bytes())
    # A member's compressed data follows its name.
    start = data.index(b"Sample.json") + len("Sample.json")
    data[start : start + 8] = bytes(8)
    (tmp_path / "broken.jar").write_bytes(data)
    with pytest.raises(SchemaError, match="can't be read as a jar"):
        SchemaSet.from_path(tmp_path / "broken.jar")


def test_truncated_jar_is_rejected(tmp_path: Path, intact_jar: Path) -> None:
    (tmp_path / "cut.jar").write_bytes(intact_jar.read_bytes()[:-30])
    with pytest.raises(SchemaError, match="can't be read as a jar"):
        SchemaSet.from_path(tmp_path / "cut.jar")


def test_invalid_definition_reports_its_jar_and_member(tmp_path: Path) -> None:
    with zipfile.ZipFile(tmp_path / "x.jar", "w") as archive:
        archive.writestr("message/Sample.json", dump_definition(build_definition(build_field("A", "in32"))))
    with pytest.raises(SchemaError) as caught:
        SchemaSet.from_path(tmp_path / "x.jar")
    assert caught.value.file == "x.jar!message/Sample.json"
    assert caught.value.field == "Sample.A"


def test_file_with_invalid_utf8_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "Bad.json").write_bytes(b"\xff\xff{}")
    with pytest.raises(SchemaError, match="can't be read"):
        SchemaSet.from_path(tmp_path)

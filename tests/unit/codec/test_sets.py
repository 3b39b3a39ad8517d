"""Tests schema sets: the bundled set, overlays, conflicts, and loading from directories and jars (K1, K2, D14)."""

from __future__ import annotations

import shutil
import threading
import zipfile
from functools import cache
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto import Message, SchemaError, SchemaSet, UnknownMessageError
from kafkaproto.messages.static_configs import BrokerRegistrationRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema import definitions
from kafkaproto.schema.definitions import bundled_definition
from kafkaproto.schema.directories import bundled_directory
from kafkaproto.schema.model import MessageKind
from tests.unit.codec.samples import build_definition, build_field, dump_definition

BUNDLED = SchemaSet.bundled()
OVERLAYS = ("decommission", "static-configs")
DEFINITION_COUNT = 286
VERSION_COUNT = 744
CLEAR_ELR_RECORD_KEY = 28
UNREGISTER_CONTROLLER_RECORD_KEY = 29


def count_versions(schema_set: SchemaSet) -> int:
    return sum(len(list(schema_set.schema(name).valid_versions)) for name in schema_set.names)


def summarize(schema_set: SchemaSet) -> dict[str, object]:
    """Return the contents of a set without its file names, for comparison."""
    summary = {}
    for name in schema_set.names:
        schema = schema_set.schema(name)
        summary[name] = (
            schema.kind,
            schema.api_key,
            schema.valid_versions,
            schema.flexible_versions,
            schema.root,
            schema.structs,
        )
    return summary


def write_definitions(directory: Path, **definitions: str) -> Path:
    for name, source in definitions.items():
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{name}.json").write_text(source, encoding="utf-8")
    return directory


def test_bundled_set_is_that_of_4_4_0() -> None:
    schemas = [BUNDLED.schema(name) for name in BUNDLED.names]
    assert len(schemas) == len(BUNDLED.definitions) == DEFINITION_COUNT
    assert sum(bool(schema.valid_versions) for schema in schemas) == 278
    assert count_versions(BUNDLED) == VERSION_COUNT
    assert sum(len(schema.valid_versions & schema.flexible_versions) for schema in schemas) == 445


def test_every_bundled_message_is_found_by_name() -> None:
    for name in BUNDLED.names:
        schema = BUNDLED.schema(name)
        message = BUNDLED.message(name)
        assert message.NAME == message.__name__ == name
        assert message.schema() is schema


@pytest.mark.parametrize(
    ("kind", "find_by_key"),
    [
        (MessageKind.REQUEST, BUNDLED.request),
        (MessageKind.RESPONSE, BUNDLED.response),
        (MessageKind.METADATA, BUNDLED.record),
    ],
)
def test_requests_responses_and_records_are_found_by_key(kind, find_by_key) -> None:
    # The records of tiered storage reuse the keys of metadata records.
    schemas = [BUNDLED.schema(name) for name in BUNDLED.names if not name.startswith("Remote")]
    keyed_schemas = [schema for schema in schemas if schema.kind is kind and schema.api_key is not None]
    assert keyed_schemas
    for schema in keyed_schemas:
        assert find_by_key(schema.api_key) is BUNDLED.message(schema.name)


def test_module_functions_use_the_cached_bundled_set() -> None:
    assert SchemaSet.bundled() is BUNDLED
    assert SchemaSet.bundled(*OVERLAYS) is SchemaSet.bundled(*OVERLAYS)
    data = bytes.fromhex("0000270600")
    expected = BUNDLED.decode("UnregisterControllerRequest", version=0, data=data)
    assert kafkaproto.decode("UnregisterControllerRequest", version=0, data=data) == expected


def test_unknown_name_or_key_is_an_error() -> None:
    with pytest.raises(UnknownMessageError, match="UnregisterControllerRequest is meant"):
        BUNDLED.message("UnregisterControlerRequest")
    with pytest.raises(UnknownMessageError, match="no request with API key 95"):
        BUNDLED.request(95)
    with pytest.raises(UnknownMessageError, match="no response with API key -1"):
        BUNDLED.response(-1)
    with pytest.raises(UnknownMessageError, match="no metadata with API key 30"):
        BUNDLED.record(30)
    with pytest.raises(UnknownMessageError):
        kafkaproto.decode("NoSuchThing", version=0, data=b"")
    with pytest.raises(LookupError):
        kafkaproto.from_json("NoSuchThing", version=0, value={})


def test_concurrent_threads_load_a_definition_once(monkeypatch) -> None:
    """A second schema would get a second class, which would break ``isinstance``."""
    # An empty cache for this test alone. Clearing the real one would give later tests such second schemas.
    monkeypatch.setattr(definitions, "_bundled_definition", cache(definitions._bundled_definition.__wrapped__))
    results: list[object] = []
    ready = threading.Barrier(8)

    def load_definition() -> None:
        ready.wait()
        results.append(bundled_definition("FetchRequest"))

    threads = [threading.Thread(target=load_definition) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len({id(result) for result in results}) == 1


def test_decommission_overlay_renames_key_94() -> None:
    """D14: in a patched set below 4.4 the key has the fork's names and upstream's are not there."""
    patched = SchemaSet.bundled("decommission")
    assert patched.request(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerRequest"
    assert patched.response(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerResponse"
    assert len(patched.names) == DEFINITION_COUNT
    with pytest.raises(UnknownMessageError):
        patched.message("UnregisterControllerRequest")
    assert patched.message("FetchRequest") is BUNDLED.message("FetchRequest")


def test_static_configs_overlay_adds_versions() -> None:
    """C1, C2: versions 5 and 6 of BrokerRegistration, version 5 of RegisterBrokerRecord."""
    overlaid = SchemaSet.bundled("static-configs")
    assert overlaid.request(ApiKey.BROKER_REGISTRATION) is BrokerRegistrationRequest
    for name, versions in (
        ("BrokerRegistrationRequest", "0-6"),
        ("BrokerRegistrationResponse", "0-6"),
        ("RegisterBrokerRecord", "0-5"),
    ):
        assert str(overlaid.schema(name).valid_versions) == versions
        for version in BUNDLED.schema(name).valid_versions:
            expected = BUNDLED.encode(BUNDLED.message(name)(), version)
            assert overlaid.encode(overlaid.message(name)(), version) == expected


def test_order_of_overlays_does_not_matter() -> None:
    forward = SchemaSet.bundled(*OVERLAYS)
    backward = SchemaSet.bundled(*reversed(OVERLAYS))
    assert forward.names == backward.names
    assert summarize(forward) == summarize(backward)
    assert summarize(BUNDLED.overlaid("static-configs").overlaid("decommission")).keys() == summarize(forward).keys()


@pytest.mark.parametrize("name", ["nothing", "", "../overlays/decommission", "/decommission"])
def test_unknown_overlay_is_rejected(name: str) -> None:
    with pytest.raises(SchemaError):
        SchemaSet.bundled("decommission", name)


def test_overlay_without_replaces_conflicts_with_the_original(tmp_path: Path) -> None:
    """Two schemas on one API key: the error names both files."""
    for path in bundled_directory("decommission").rglob("*.json"):
        lines = path.read_text(encoding="utf-8").splitlines()
        kept = [line for line in lines if '"replaces"' not in line]
        assert len(kept) == len(lines) - 1
        write_definitions(tmp_path / "overlay", **{path.stem: "\n".join(kept)})
    with pytest.raises(SchemaError) as caught:
        BUNDLED.overlaid(tmp_path / "overlay")
    error_text = str(caught.value)
    assert "overlay/DecommissionControllerRequest.json" in error_text
    assert "kafka-4.4.0/message/UnregisterControllerRequest.json" in error_text
    assert '"replaces": "UnregisterControllerRequest"' in error_text
    assert "API key 94" in error_text


def test_custom_overlay_replaces_a_definition(tmp_path: Path) -> None:
    replacement = build_definition(
        build_field("Note", "string"),
        name="ClearElrRecord",
        type="metadata",
        apiKey=CLEAR_ELR_RECORD_KEY,
        replaces="ClearElrRecord",
    )
    overlay = write_definitions(tmp_path / "mine", ClearElrRecord=dump_definition(replacement))
    schemas = BUNDLED.overlaid(overlay)
    assert schemas.record(CLEAR_ELR_RECORD_KEY).FIELDS == ("note",)
    assert BUNDLED.record(CLEAR_ELR_RECORD_KEY).FIELDS == ("topic_name",)
    assert len(schemas.names) == DEFINITION_COUNT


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
        A=dump_definition(build_definition(name="ARequest", type="request", apiKey=900)),
        B=dump_definition(build_definition(name="BRequest", type="request", apiKey=900)),
        C=dump_definition(build_definition(name="CResponse", type="response", apiKey=900)),
    )
    with pytest.raises(SchemaError) as caught:
        SchemaSet.from_path(directory)
    assert caught.value.file == "set/B.json"
    assert "set/A.json" in caught.value.rule


def test_request_and_response_may_share_an_api_key(tmp_path: Path) -> None:
    directory = write_definitions(
        tmp_path / "set",
        A=dump_definition(build_definition(name="ARequest", type="request", apiKey=900)),
        C=dump_definition(build_definition(name="CResponse", type="response", apiKey=900)),
    )
    assert SchemaSet.from_path(directory).response(900).NAME == "CResponse"


def test_replacing_an_unknown_definition_is_an_error(tmp_path: Path) -> None:
    directory = write_definitions(tmp_path / "set", A=dump_definition(build_definition(replaces="Gone")))
    with pytest.raises(SchemaError, match=r"set/A\.json: replaces Gone, which is not in the set"):
        SchemaSet.from_path(directory)


def test_set_loads_from_nested_directories() -> None:
    schemas = SchemaSet.from_path(bundled_directory())
    assert summarize(schemas) == summarize(BUNDLED)
    assert len(schemas.names) == DEFINITION_COUNT
    assert count_versions(schemas) == VERSION_COUNT


def test_set_from_a_flat_directory_has_its_own_working_classes(tmp_path: Path) -> None:
    for path in bundled_directory().rglob("*.json"):
        shutil.copy(path, tmp_path)
    schemas = SchemaSet.from_path(tmp_path)
    assert summarize(schemas) == summarize(BUNDLED)
    message = schemas.decode("UnregisterControllerRequest", version=0, data=bytes.fromhex("0000270600"))
    assert schemas.encode(message, version=0).hex() == "0000270600"
    assert type(message) is schemas.request(ApiKey.UNREGISTER_CONTROLLER)
    assert type(message) is not BUNDLED.request(ApiKey.UNREGISTER_CONTROLLER)

    # An overlay's classes are the exception: all sets share them.
    patched = SchemaSet.from_path(tmp_path, overlays=["decommission"])
    overlay_class = SchemaSet.bundled("decommission").request(ApiKey.UNREGISTER_CONTROLLER)
    assert patched.request(ApiKey.UNREGISTER_CONTROLLER) is overlay_class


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


def test_set_loads_from_individual_jars(jars: Path) -> None:
    clients = SchemaSet.from_path(jars / "kafka-clients-4.4.0.jar")
    assert len(clients.names) == 203
    assert len(SchemaSet.from_path(jars / "kafka-metadata-4.4.0.jar").names) == 27
    assert len(SchemaSet.from_path(jars / "kafka-storage-4.4.0.jar").names) == 5
    combined = SchemaSet.from_path(jars / "kafka-clients-4.4.0.jar", str(jars / "kafka-metadata-4.4.0.jar"))
    assert len(combined.names) == 230


def test_overlay_applies_to_a_jar(jars: Path) -> None:
    overlaid = SchemaSet.from_path(jars / "kafka-clients-4.4.0.jar", overlays=["decommission"])
    assert overlaid.request(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerRequest"


def test_path_without_definitions_is_rejected(tmp_path: Path, jars: Path) -> None:
    empty = tmp_path / "empty"
    empty.mkdir()
    with pytest.raises(SchemaError, match="neither a directory nor a jar"):
        SchemaSet.from_path(tmp_path / "missing")
    with pytest.raises(SchemaError, match="no message definitions"):
        SchemaSet.from_path(empty)
    with pytest.raises(SchemaError, match="can't be read as a jar"):
        SchemaSet.from_path(jars / "LICENSE")
    with pytest.raises(SchemaError, match=r"other-1\.0\.jar: no message definitions"):
        SchemaSet.from_path(jars / "other-1.0.jar")
    unrelated_jars = tmp_path / "only"
    unrelated_jars.mkdir()
    shutil.copy(jars / "other-1.0.jar", unrelated_jars)
    with pytest.raises(SchemaError, match="no jar in this directory contains message definitions"):
        SchemaSet.from_path(unrelated_jars)


def test_corrupt_or_truncated_jar_is_rejected(tmp_path: Path) -> None:
    intact_jar = tmp_path / "good.jar"
    with zipfile.ZipFile(intact_jar, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("common/message/Sample.json", dump_definition(build_definition(build_field("A"))) * 9)
    data = bytearray(intact_jar.read_bytes())
    start = data.index(b"Sample.json") + len("Sample.json")
    data[start : start + 8] = bytes(8)
    (tmp_path / "broken.jar").write_bytes(data)
    with pytest.raises(SchemaError, match="can't be read as a jar"):
        SchemaSet.from_path(tmp_path / "broken.jar")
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


def test_class_belongs_to_its_set(tmp_path: Path) -> None:
    """Any set decodes a class by that class's definition, but looks up a name only among its own."""
    schemas = SchemaSet.from_path(
        write_definitions(tmp_path / "set", Sample=dump_definition(build_definition(build_field("A"))))
    )
    sample = schemas.message("Sample")
    assert isinstance(BUNDLED.decode(sample, version=0, data=bytes.fromhex("0000000100")), sample)
    with pytest.raises(UnknownMessageError):
        BUNDLED.decode("Sample", version=0, data=b"")
    assert issubclass(sample, Message)

"""``kafkaproto fixtures`` writes complete, deterministic files in the documented format.

Each file is a JSON document with the valid and invalid test vectors of one message. The directory ``key-94`` has
additional files for UnregisterController, whose API key is 94.
"""

import json
import os
import subprocess
import sys

import jsonschema
import pytest

from kafkaproto import SchemaSet
from kafkaproto.fixtures.files import JSON_SCHEMA, KEY_94
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.directories import data_directory
from kafkaproto.schema.model import MessageKind
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.commands.in_process import run
from tests.support.recordings.fixture_files import (
    check_field_types,
    find_valid_vector,
    has_label,
    list_vectors,
    read_documents,
)

# The exit codes of the command.
FAILURE = 1
USAGE_ERROR = 2

BUNDLED = SchemaSet.bundled()
MAX_SAFE_INTEGER = 2**53 - 1
MIN_MESSAGE_VERSIONS = 600
"""A lower bound on the versions of all bundled messages together, to detect a filter that misses vectors."""


def export(directory, *arguments):
    """Run the command, check that it succeeds, and return the written documents by their paths."""
    code, _, stderr = run(main, "fixtures", "--out", directory, *arguments)
    assert code == 0
    assert stderr == ""
    return read_documents(directory)


def read_json_files(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*.json")}


def write_definition(directory, **definition):
    directory.mkdir(exist_ok=True)
    (directory / f"{definition['name']}.json").write_text(json.dumps(definition))


@pytest.fixture(scope="module")
def full_export(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fixtures")
    export(directory)
    return directory


@pytest.fixture(scope="module")
def generated(full_export):
    """The documents by path, except the key-94 files, which are committed rather than generated."""
    return {path: document for path, document in read_documents(full_export).items() if not path.startswith("key-94")}


@pytest.mark.extended
def test_every_version_of_every_exported_message_has_unlabelled_vectors(generated):
    kinds = (MessageKind.REQUEST, MessageKind.RESPONSE, MessageKind.METADATA)
    schemas = [BUNDLED.schema(name) for name in BUNDLED.names]
    exported = [schema for schema in schemas if schema.kind in kinds or schema.name.startswith("ConsumerProtocol")]
    expected = {(schema.name, version) for schema in exported for version in schema.valid_versions}
    unlabelled = [(document, vector) for document, vector in list_vectors(generated, "valid") if not has_label(vector)]
    assert {(document["name"], vector["version"]) for document, vector in unlabelled} == expected


def test_most_populated_vectors_have_no_label(generated):
    populated = [vector for _, vector in list_vectors(generated, "valid") if vector["category"] != "defaults"]
    assert sum(map(has_label, populated)) < len(populated) / 2


def test_no_vector_with_all_fields_has_arbitrary_values(generated):
    categories = {vector["category"] for _, vector in list_vectors(generated, "valid") if "arbitraryFields" in vector}
    assert "all-fields" not in categories


@pytest.mark.extended
def test_field_types_describe_every_value_and_header(full_export):
    for document in read_documents(full_export).values():
        check_field_types(document)


def test_key_94_files_have_the_generated_types_and_invalid_vectors(generated):
    for name, source in read_documents(KEY_94).items():
        if source["type"] != "exchanges":
            document = generated[f"{source['type']}s/{name}"]
            assert source["fieldTypes"] == document["fieldTypes"]
            assert source["invalid"] == document["invalid"]


def test_consumer_message_follows_its_version_in_a_directory_of_its_own(generated):
    document = generated["consumer-messages/ConsumerProtocolSubscription.json"]
    assert find_valid_vector(document, "defaults", version=1)["frame"] == "000100000000ffffffff00000000"


def test_name_identifies_a_vector_within_its_version(full_export):
    for document in read_documents(full_export).values():
        vectors = [*document.get("valid", ()), *document.get("invalid", ())]
        assert len({(vector["version"], vector["name"]) for vector in vectors}) == len(vectors)


@pytest.mark.extended
def test_every_file_follows_the_json_schema(full_export):
    schema = json.loads((full_export / JSON_SCHEMA.name).read_text("ascii"))
    jsonschema.Draft202012Validator.check_schema(schema)
    validator = jsonschema.Draft202012Validator(schema)
    documents = read_documents(full_export)
    for document in documents.values():
        validator.validate(document)


def test_json_schema_rejects_a_request_vector_without_a_header(full_export):
    schema = json.loads((full_export / JSON_SCHEMA.name).read_text("ascii"))
    document = json.loads((full_export / "requests/MetadataRequest.json").read_text("ascii"))
    del document["valid"][0]["header"]
    assert not jsonschema.Draft202012Validator(schema).is_valid(document)


def test_json_schema_lists_every_category(full_export):
    definitions = json.loads(JSON_SCHEMA.read_text("ascii"))["$defs"]
    documents = read_documents(full_export)
    for section in ("valid", "invalid"):
        categories = {vector["category"] for _, vector in list_vectors(documents, section)}
        assert categories == set(definitions[f"{section}Vector"]["properties"]["category"]["examples"])


def test_no_number_exceeds_what_javascript_holds_exactly(full_export):
    def assert_safe_integer(text):
        assert abs(int(text)) <= MAX_SAFE_INTEGER

    for text in read_json_files(full_export).values():
        json.loads(text, parse_int=assert_safe_integer, parse_constant=pytest.fail)


def test_largest_int64_is_written_as_a_string(full_export):
    assert f'"{2**63 - 1}"' in (full_export / "requests/FetchRequest.json").read_text("ascii")


def iter_default_fields(message, json_value):
    """Yield the fields that are at their default. ``json_value`` shows which fields the message's version has."""
    defaults = type(message)()
    json_names = {name.lower() for name in json_value}
    for attribute in message.FIELDS:
        is_in_version = attribute.replace("_", "").lower() in json_names
        if is_in_version and getattr(message, attribute) == getattr(defaults, attribute):
            yield attribute


def test_vector_with_all_fields_leaves_none_at_its_default(generated):
    vectors = [
        (document, vector) for document, vector in list_vectors(generated, "valid") if vector["name"] == "all-fields"
    ]
    assert len(vectors) > MIN_MESSAGE_VERSIONS
    for document, vector in vectors:
        message = BUNDLED.decode(document["name"], vector["version"], bytes.fromhex(vector["body"]))
        assert list(iter_default_fields(message, vector["value"])) == []


@pytest.mark.extended
def test_export_without_the_c_extension_is_identical(full_export, tmp_path):
    environment = {**os.environ, "KAFKAPROTO_PURE": "1", "PYTHONHASHSEED": "1"}
    command = [sys.executable, "-m", "kafkaproto.tools.inspect.kafkaproto_command"]
    version = subprocess.run([*command, "--version"], env=environment, capture_output=True, text=True, check=True)
    assert "(pure)" in version.stdout
    subprocess.run([*command, "fixtures", "--out", tmp_path], env=environment, capture_output=True, check=True)
    assert read_json_files(tmp_path) == read_json_files(full_export)


@pytest.mark.parametrize(
    ("arguments", "paths"),
    [
        pytest.param(
            ["Heartbeat"], ["requests/HeartbeatRequest.json", "responses/HeartbeatResponse.json"], id="API name"
        ),
        pytest.param(
            [ApiKey.HEARTBEAT.value, "HEARTBEAT"],
            ["requests/HeartbeatRequest.json", "responses/HeartbeatResponse.json"],
            id="same API by key and by name",
        ),
        pytest.param(
            ["END_TXN_REQUEST", "TopicRecord"],
            ["metadata-records/TopicRecord.json", "requests/EndTxnRequest.json"],
            id="single messages",
        ),
        pytest.param(["RecordBatch"], ["record-batches/RecordBatch.json"], id="record batches"),
        pytest.param(
            ["record_batch", "TopicRecord"],
            ["metadata-records/TopicRecord.json", "record-batches/RecordBatch.json"],
            id="record batches and a message",
        ),
    ],
)
def test_selection_has_the_same_files_as_the_full_export(generated, tmp_path, arguments, paths):
    assert export(tmp_path, *arguments) == {path: generated[path] for path in paths}


def test_key_94_comes_with_the_committed_files(tmp_path):
    export(tmp_path, "94")
    assert read_json_files(tmp_path / "key-94") == read_json_files(KEY_94)


def test_only_vectors_of_the_bundled_definitions_claim_kafkas_confirmation(tmp_path):
    """The overlay changes BrokerRegistrationRequest, and leaves HeartbeatRequest as it is."""
    documents = export(tmp_path, "--overlay", "static-configs", "BrokerRegistrationRequest", "HeartbeatRequest")
    confirmations = {
        (document["name"], vector["confirmedBy"])
        for section in ("valid", "invalid")
        for document, vector in list_vectors(documents, section)
    }
    assert confirmations == {("BrokerRegistrationRequest", "codec"), ("HeartbeatRequest", "kafka")}


def test_schemas_exports_the_versions_that_kafka_4_removed(tmp_path):
    documents = export(tmp_path, "--schemas", data_directory() / "removed-in-4.0", "ControlledShutdown")
    vectors = documents["requests/ControlledShutdownRequest.json"]["valid"]
    # Version 0 has the header without a client id, and version 3 is the first flexible one.
    assert {(vector["version"], vector["headerVersion"]) for vector in vectors} == {(0, 0), (1, 1), (2, 1), (3, 2)}


def test_version_that_cannot_be_encoded_is_reported(tmp_path):
    write_definition(
        tmp_path / "fork",
        name="ProbeRequest",
        type="request",
        apiKey=999,
        validVersions="0-1",
        flexibleVersions="none",
        fields=[{"name": "Items", "type": "[]Item", "versions": "0+"}],
        commonStructs=[
            {"name": "Item", "versions": "1+", "fields": [{"name": "Id", "type": "int8", "versions": "1+"}]}
        ],
    )
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "--schemas", tmp_path / "fork", "Probe")
    assert code == 0
    assert stderr.startswith("kafkaproto: skipped ProbeRequest version 0: ")
    vectors = list_vectors(read_documents(tmp_path / "out"), "valid")
    assert {vector["version"] for _, vector in vectors} == {1}


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["Metdata"], "did you mean Metadata?"),
        (["RecordBatches"], "did you mean RecordBatch?"),
        (["999"], "no such API or message"),
        (["LeaderAndIsr"], "it has no versions in these definitions"),
        (["RequestHeader"], "metadata records and consumer protocol messages have fixtures"),
        (["--overlay", "decommission", "UnregisterController"], "replaces it with DecommissionControllerRequest"),
    ],
)
def test_api_without_fixtures_is_rejected_before_anything_is_written(tmp_path, arguments, error):
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "Heartbeat", *arguments)
    assert code == USAGE_ERROR
    assert error in stderr
    assert not (tmp_path / "out").exists()


def test_earlier_export_is_overwritten_and_other_files_are_kept(tmp_path):
    first = export(tmp_path, "Heartbeat")
    (tmp_path / "requests/notes.txt").write_text("mine")
    (tmp_path / "requests/HeartbeatRequest.json").write_text('{"format": "kafkaproto-fixtures", "trunca')
    assert export(tmp_path, "Heartbeat") == first
    assert (tmp_path / "requests/notes.txt").read_text() == "mine"


def test_foreign_file_of_the_same_name_stops_the_export(tmp_path):
    foreign = tmp_path / "responses/HeartbeatResponse.json"
    foreign.parent.mkdir()
    foreign.write_text('{"apiKey": 12}')
    code, _, stderr = run(main, "fixtures", "--out", tmp_path, "Heartbeat")
    assert code == FAILURE
    assert f"{foreign} exists and is not a fixture file" in stderr
    assert read_json_files(tmp_path) == {foreign.relative_to(tmp_path): b'{"apiKey": 12}'}


def test_dangling_link_is_not_followed(tmp_path):
    (tmp_path / "out").mkdir()
    (tmp_path / "out" / JSON_SCHEMA.name).symlink_to(tmp_path / "elsewhere")
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "Heartbeat")
    assert code == FAILURE
    assert not (tmp_path / "elsewhere").exists()
    assert "is a link to a missing file" in stderr


@pytest.mark.parametrize("directory", ["", "~no-such-user/out"])
def test_unusable_directory_name_is_a_usage_error(directory):
    code, _, stderr = run(main, "fixtures", "--out", directory, "Heartbeat")
    assert code == USAGE_ERROR
    assert stderr.startswith("kafkaproto: --out:")


def test_request_without_an_api_key_is_reported(tmp_path):
    definition = {"type": "request", "validVersions": "0", "flexibleVersions": "none", "fields": []}
    write_definition(tmp_path / "fork", name="ProbeRequest", **definition)
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "--schemas", tmp_path / "fork", "Probe")
    assert code == FAILURE
    assert not (tmp_path / "out").exists()
    assert stderr.startswith("kafkaproto: skipped ProbeRequest: fork/ProbeRequest.json has no apiKey")


def test_open_range_of_versions_is_rejected(tmp_path):
    definition = {"type": "request", "apiKey": 999, "validVersions": "0+", "flexibleVersions": "none", "fields": []}
    write_definition(tmp_path / "fork", name="ProbeRequest", **definition)
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "--schemas", tmp_path / "fork", "Probe")
    assert code == FAILURE
    assert "ProbeRequest.json: validVersions is 0+" in stderr


def test_tagged_struct_with_only_unknown_tags_has_a_vector(generated):
    value = find_valid_vector(generated["requests/FetchRequest.json"], "only-unknown-tags", version=15)["value"]
    replica_state = dict(value["replicaState"])
    unknown_tags = replica_state.pop("_unknownTaggedFields")
    default_fields = {"replicaId": -1, "replicaEpoch": "-1"}
    assert unknown_tags
    assert replica_state == default_fields


@pytest.mark.parametrize("length", [126, 127])
def test_records_have_vectors_on_both_sides_of_a_two_byte_length(generated, length):
    """A compact length is the varint of length + 1, so 127 is the first that takes two bytes."""
    body = find_valid_vector(generated["requests/ProduceRequest.json"], f"length-{length}", version=9)["body"]
    request = BUNDLED.decode("ProduceRequest", version=9, data=bytes.fromhex(body))
    assert len(request.topic_data[0].partition_data[0].records) == length


def test_file_in_place_of_the_directory_is_an_error_that_names_it(tmp_path):
    (tmp_path / "out").write_text("")
    code, _, stderr = run(main, "fixtures", "--out", tmp_path / "out", "Heartbeat")
    assert code == FAILURE
    assert stderr.startswith(f"kafkaproto: --out: cannot write {tmp_path / 'out'}")

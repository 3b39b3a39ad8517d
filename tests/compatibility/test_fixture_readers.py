"""The files of consumer protocol messages and of record batches suit the readers of each release that has fixtures."""

import json
from pathlib import Path

import jsonschema
import pytest

from kafkaproto.common.constants import CONSUMER_MESSAGES
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.inspect.kafkaproto_command import main

RELEASED_SCHEMA = Path(__file__).with_name("data") / "8f642ac_fixtures.schema.json"


@pytest.fixture(scope="module", params=[*CONSUMER_MESSAGES, "RecordBatch"])
def document(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("fixtures")
    assert main(["fixtures", "--out", str(directory), request.param]) == 0
    (path,) = directory.glob(f"*/{request.param}.json")
    return json.loads(path.read_bytes())


def test_file_has_an_api_key_that_no_api_has(document):
    """A program for 0.4.0 reads that key of every file with vectors."""
    assert document["apiKey"] == 32767
    assert document["apiKey"] not in set(ApiKey)


def test_file_has_the_lists_of_a_message_with_only_vectors_of_messages(document):
    versions = {entry["version"] for entry in document["fieldTypes"]}
    assert {vector["version"] for vector in document["valid"] + document["invalid"]} == versions


def test_file_follows_the_released_schema(document):
    jsonschema.validate(document, json.loads(RELEASED_SCHEMA.read_bytes()))

"""Tests the decoding of the API versions that Kafka 4.0 removed.

kafka-3.9.pcap holds four exchanges in such versions between the client "meter" and a 3.9.1 broker. Exchange 3 contains
a record with the value "second". `LABEL` is the text that marks a removed version in the output.
"""

import json

import pytest

from kafkaproto import DecodeError, SchemaSet
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.removed_versions import LABEL, explain_request, is_removed, removed_schemas
from kafkaproto.schema.secrets import SECRETS
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.command.explain_runs import run
from tests.support.user_files.samples import DATA

BUNDLED = SchemaSet.bundled()
EXPLAIN_CAPTURE = ("explain", "--file", DATA / "kafka-3.9.pcap")


def test_capture_lists_the_outdated_clients(capsys):
    lines = run(capsys, *EXPLAIN_CAPTURE).splitlines()
    assert f"Produce 0 ({LABEL}) topic_data readings (0 (1 record)), acks 1 → responses readings (0)" in lines[1]
    assert lines[-1].startswith("  client id 'meter' at 127.0.0.1: Produce 0 (1×), Produce 2 (1×), Fetch 2 (1×), List")


def test_opened_exchange_of_a_removed_version_shows_its_records(capsys):
    assert '"second"' in run(capsys, *EXPLAIN_CAPTURE, "--open", 3)


def test_json_names_the_release_that_removed_each_version(capsys):
    json_lines = run(capsys, *EXPLAIN_CAPTURE, "--json").splitlines()
    assert [json.loads(line)["removedIn"] for line in json_lines] == ["4.0"] * 4


def encode_removed_requests():
    """Yield a frame for each removed version of each request."""
    removed = removed_schemas()
    request_names = [name for name in removed.names if name.endswith("Request")]
    for name in request_names:
        for version in removed.schema(name).valid_versions:
            yield removed.encode_request(removed.message(name)(), version, client_id="old")


def test_each_removed_version_is_explained():
    for frame in encode_removed_requests():
        explanation = explain_request(BUNDLED, frame)
        assert explanation.fault is None
        assert explanation.rest == b""
        assert LABEL in explanation.subject


def test_bundled_definitions_reject_each_removed_version():
    for frame in encode_removed_requests():
        with pytest.raises(DecodeError):
            BUNDLED.decode_request(frame)


def test_oldest_supported_version_is_not_removed():
    assert not is_removed(ApiKey.PRODUCE, version=3)


def test_request_whose_header_has_no_client_id_is_decoded(capsys):
    # The length, API key, version, correlation id and broker id.
    assert main(["decode", "--request-frame", "0000000c 0007 0000 00000009 00000005"]) == 0
    printed = capsys.readouterr()
    assert json.loads(printed.out)["body"] == {"brokerId": 5}
    assert f"ControlledShutdownRequest version 0 was {LABEL}" in printed.err


def test_secrets_have_the_same_names_in_removed_versions():
    removed = removed_schemas()
    structs_added_later = ("CreatableTopicConfigs", "DescribeConfigsSynonym")
    secrets = [
        secret for secret in SECRETS if secret.message in removed.names and secret.struct not in structs_added_later
    ]
    assert secrets
    for secret in secrets:
        struct = removed.schema(secret.message).struct(secret.struct)
        assert secret.field in [field.attribute for field in struct.fields]

"""The mock serves clients whose request header has further fields, as that of Kafka's trunk does."""

import json
import socket
import uuid

import pytest

from kafkaproto import SchemaSet, encode
from kafkaproto.fixtures.samples import Preset, SampleBuilder
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse, RequestHeader, UnregisterControllerRequest
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, header_of, with_length
from kafkaproto.protocol.releases import RELEASES
from mockcontroller.controller import forwarding
from mockcontroller.faults import forwarding as envelope_faults
from tests.support.mocks.blocking_client import TIMEOUT_S
from tests.support.next_release import read_next_definitions, write_next_definitions
from tests.support.real_kafka.kafka_frames import receive_exactly

INSTANCE_ID = uuid.UUID(int=7)


@pytest.fixture(scope="module")
def next_schemas(tmp_path_factory):
    return SchemaSet.from_path(write_next_definitions(tmp_path_factory.mktemp("next")))


def connect(address):
    host, _, port = address.rpartition(":")
    return socket.create_connection((host, int(port)), TIMEOUT_S)


def exchange(connection, frame):
    connection.sendall(frame)
    return with_length(receive_exactly(connection, int.from_bytes(receive_exactly(connection, LENGTH_BYTES))))


def encode_in_highest_version(schemas, name, **fields):
    message = schemas.message(name)(**fields)
    return schemas.encode_request(message, message.schema().valid_versions.highest, client_instance_id=INSTANCE_ID)


@pytest.mark.extended
@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("listener", ["bootstrap", "bootstrap_server"])
def test_client_of_trunk_gets_the_versions_after_one_retry(make_mock_controller, next_schemas, release, listener):
    mock = make_mock_controller(release=release, roles="broker,controller")
    with connect(getattr(mock, listener)) as connection:
        frame = exchange(connection, encode_in_highest_version(next_schemas, "ApiVersionsRequest"))
        rejection = next_schemas.decode_response(frame, ApiVersionsResponse, 0).body
        version = rejection.api_keys[0].max_version
        retry = ApiVersionsRequest(client_software_name="trunk", client_software_version="1")
        frame = exchange(connection, next_schemas.encode_request(retry, version))

    assert rejection.error_code == ErrorCode.UNSUPPORTED_VERSION
    assert next_schemas.decode_response(frame, ApiVersionsResponse, version).body.error_code == ErrorCode.NONE


def test_history_has_the_header_of_an_overlay(make_mock_controller, next_schemas, tmp_path):
    for name in ("RequestHeader", "UnregisterControllerRequest", "UnregisterControllerResponse"):
        definition = read_next_definitions()[f"message/{name}.json"] | {"replaces": name}
        (tmp_path / f"{name}.json").write_text(json.dumps(definition))
    mock = make_mock_controller(overlay=tmp_path, roles="broker,controller", register="9990=4.0")
    with connect(mock.bootstrap_server) as connection:
        exchange(connection, encode_in_highest_version(next_schemas, "UnregisterControllerRequest", controller_id=9990))

    assert mock.received[0].header.client_instance_id == INSTANCE_ID
    assert 9990 not in mock.registrations


def test_broker_forwards_the_whole_header(make_mock_controller, monkeypatch):
    envelopes = []

    def keep_envelope(*arguments):
        envelopes.append(forwarding.build_envelope(*arguments))
        return envelopes[-1]

    monkeypatch.setattr(envelope_faults, "build_envelope", keep_envelope)
    mock = make_mock_controller(release=RELEASES[-1], roles="broker,controller", register="9990=4.0")
    # Within one process, a broker builds an Envelope only for a fault.
    mock.fault("Envelope", delay=0.001)
    request = UnregisterControllerRequest(controller_id=9990)
    # The header has each field of the newest release.
    version = request.schema().stable_versions.highest
    header_schema, header_version = header_of(SchemaSet.bundled().definitions, request.schema(), version)
    builder = SampleBuilder(resolve(header_schema, header_version), RequestHeader)
    header = builder.build(lambda _: Preset.TYPICAL, with_unknown_tags=True)
    header.request_api_key, header.request_api_version = request.schema().api_key, version
    frame = with_length(encode(header, header_version) + encode(request, version))
    with connect(mock.bootstrap_server) as connection:
        exchange(connection, frame)

    assert [with_length(envelope.request_data) for envelope in envelopes] == [frame]
    assert 9990 not in mock.registrations

"""Tests that the codec and the mock agree with every byte of the fixtures in ``kafkaproto/fixtures/key-94``.

API key 94 is UnregisterController upstream (KIP-1312), and DecommissionController in the fork aiven/kafka. Both have
the same bytes. A vector is one encoded message, and an exchange is a sequence of requests with their responses and the
records that they write. This covers D14 in docs/dev/requirements.md.
"""

import pytest

import kafkaproto
from kafkaproto import DecodeError, SchemaSet
from kafkaproto.fixtures.values import format_value
from kafkaproto.messages import UnregisterControllerRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from kafkaproto.protocol.prefixes import decode_metadata_record, encode_metadata_record
from tests.support.mocks.controller_process import MockProcess
from tests.support.recordings.exchanges import find_mock_address, list_expected_records, read_mock_records, send_request
from tests.support.recordings.fixture_files import KEY_94_DOCUMENTS, KEY_94_EXCHANGES, list_vectors, name_vector
from tests.support.releases import get_versions

UPSTREAM = SchemaSet.bundled()
PATCHED = SchemaSet.bundled("decommission")
KEY = ApiKey.UNREGISTER_CONTROLLER

with_both_definitions = pytest.mark.parametrize("schemas", [UPSTREAM, PATCHED], ids=["upstream", "patched"])
with_each_exchange = pytest.mark.parametrize("exchange", KEY_94_EXCHANGES.values(), ids=KEY_94_EXCHANGES)


def with_each_vector(section, *, having=None):
    """Parametrize a test with the ``valid`` or ``invalid`` vectors, optionally only those with a key."""
    vectors = list_vectors(KEY_94_DOCUMENTS, section)
    if having is not None:
        vectors = [(document, vector) for document, vector in vectors if having in vector]
    return pytest.mark.parametrize(("document", "vector"), vectors, ids=[name_vector(*pair) for pair in vectors])


class MessageType:
    """The codec's operations for one ``type`` of the fixtures. Subclasses supply the class lookup and the framing."""

    def __init__(self, schemas):
        self.schemas = schemas

    def check_encoding(self, key, encoding):
        """Assert that the value, the header, the body and the frame are one message, in both directions."""
        version = encoding["version"]
        body = bytes.fromhex(encoding["body"])
        message = self.schemas.decode(self.find_class(key), version, body)
        assert format_value(self.schemas, message, version) == encoding["value"]
        assert self.schemas.encode(message, version) == body
        self.check_frame(message, encoding)


class MetadataRecordType(MessageType):
    def find_class(self, key):
        return self.schemas.record(key)

    def decode_frame(self, frame):
        return decode_metadata_record(self.schemas, frame)

    def check_frame(self, message, encoding):
        frame = bytes.fromhex(encoding["frame"])
        decoded = self.decode_frame(frame)
        assert decoded.trailing == 0
        assert decoded.message == message
        assert decoded.version == encoding["version"]
        assert encode_metadata_record(self.schemas, message, encoding["version"]) == frame


class RpcType(MessageType):
    """A request or response, whose frame has a length and a header."""

    def check_frame(self, message, encoding):
        body = bytes.fromhex(encoding["body"])
        frame = bytes.fromhex(encoding["frame"])
        decoded = self.decode_frame(frame)
        assert decoded.trailing == 0
        assert decoded.body == message
        assert decoded.header_version == encoding["headerVersion"]
        assert format_value(self.schemas, decoded.header, decoded.header_version) == encoding["header"]
        assert with_length(self.schemas.encode(decoded.header, decoded.header_version) + body) == frame
        # The functions for whole frames have no argument for a header's tags.
        if not decoded.header.unknown_tagged_fields:
            assert self.encode_frame(decoded) == frame


class RequestType(RpcType):
    def find_class(self, key):
        return self.schemas.request(key)

    def decode_frame(self, frame):
        return self.schemas.decode_request(frame)

    def encode_frame(self, decoded):
        return self.schemas.encode_request(
            decoded.body, version=0, correlation_id=decoded.correlation_id, client_id=decoded.client_id
        )


class ResponseType(RpcType):
    def find_class(self, key):
        return self.schemas.response(key)

    def decode_frame(self, frame):
        return self.schemas.decode_response(frame, KEY, version=0)

    def encode_frame(self, decoded):
        return self.schemas.encode_response(decoded.body, version=0, correlation_id=decoded.correlation_id)


@pytest.fixture
def message_type(schemas, document):
    type_classes = {"request": RequestType, "response": ResponseType, "metadata-record": MetadataRecordType}
    type_class = type_classes[document["type"]]
    return type_class(schemas)


@with_both_definitions
@with_each_vector("valid")
def test_valid_vector_is_decoded_to_its_value_and_encoded_to_its_bytes(message_type, document, vector):
    message_type.check_encoding(document["apiKey"], vector)


@with_both_definitions
@with_each_vector("invalid")
def test_invalid_frame_is_rejected(message_type, vector):
    with pytest.raises(DecodeError):
        message_type.decode_frame(bytes.fromhex(vector["frame"]))


@with_both_definitions
@with_each_vector("invalid", having="body")
def test_invalid_body_is_rejected(schemas, message_type, document, vector):
    message_class = message_type.find_class(document["apiKey"])
    with pytest.raises(DecodeError):
        schemas.decode_prefix(message_class, vector["version"], bytes.fromhex(vector["body"]))


@with_each_exchange
def test_values_of_an_exchange_match_its_bytes(exchange):
    for step in exchange["steps"]:
        RequestType(UPSTREAM).check_encoding(KEY, step["request"])
        if step["response"] is not None:
            ResponseType(UPSTREAM).check_encoding(KEY, step["response"])
        for record in step["records"]:
            MetadataRecordType(UPSTREAM).check_encoding(UPSTREAM.schema(record["name"]).api_key, record)


@pytest.mark.core
@pytest.mark.extended
@with_each_exchange
def test_mock_options_of_an_exchange_reproduce_its_responses_and_records(exchange):
    with MockProcess(*exchange["mockOptions"], "--control", "127.0.0.1:0") as mock:
        address = find_mock_address(mock, exchange["nodeId"])
        for step in exchange["steps"]:
            log_length = len(read_mock_records(mock))
            expected_frame = None if step["response"] is None else step["response"]["frame"]
            assert send_request(address, step) == expected_frame
            assert read_mock_records(mock)[log_length:] == list_expected_records(step)


def test_every_error_of_an_exchange_has_a_vector():
    steps = [step for exchange in KEY_94_EXCHANGES.values() for step in exchange["steps"]]
    exchanged_codes = {step["response"]["value"]["errorCode"] for step in steps if step["response"]}
    assert exchanged_codes == {
        ErrorCode.NONE,
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        ErrorCode.UNSUPPORTED_VERSION,
        ErrorCode.NOT_CONTROLLER,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
    }
    vectors = KEY_94_DOCUMENTS["UnregisterControllerResponse.json"]["valid"]
    assert exchanged_codes <= {vector["value"]["errorCode"] for vector in vectors}


@pytest.mark.parametrize("kind", ["Request", "Response"])
def test_forks_definition_is_version_0_with_another_name(kind):
    patched = PATCHED.schema(f"DecommissionController{kind}")
    upstream = UPSTREAM.schema(f"UnregisterController{kind}")
    assert patched.replaces == upstream.name
    assert list(patched.valid_versions) == [0]
    for fact in ("kind", "api_key", "flexible_versions", "listeners"):
        assert getattr(patched, fact) == getattr(upstream, fact), fact

    def describe_fields(schema):
        return [(field.name, field.type, field.versions, field.nullable, field.tagged) for field in schema.root.fields]

    assert describe_fields(patched) == describe_fields(upstream)


def test_error_136_is_controller_id_not_registered():
    assert ErrorCode(136) is ErrorCode.CONTROLLER_ID_NOT_REGISTERED


@pytest.mark.parametrize("version", [-1, get_versions("UnregisterControllerRequest").highest + 1])
def test_key_94_has_no_other_version(version):
    with pytest.raises(kafkaproto.UnsupportedVersionError):
        kafkaproto.encode(UnregisterControllerRequest(), version)

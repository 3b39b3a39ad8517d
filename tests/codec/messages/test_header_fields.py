"""A request's header has the fields that its definition has, in each back end."""

import json
import uuid

import pytest

from kafkaproto import EncodeError, SchemaSet, UnknownTag, UnsupportedVersionError, codec
from tests.support.next_release import write_next_definitions

INSTANCE_ID = uuid.UUID(bytes=bytes(range(1, 17)))


@pytest.fixture(autouse=True, params=sorted({codec.backend, "pure"}))
def _back_end(request, monkeypatch):
    monkeypatch.setattr(codec, "backend", request.param)


@pytest.fixture(scope="module")
def next_definitions(tmp_path_factory):
    return SchemaSet.from_path(write_next_definitions(tmp_path_factory.mktemp("next"))).definitions


@pytest.fixture
def schemas(next_definitions):
    return SchemaSet(next_definitions)


def encode(schemas, version=None, **header_fields):
    message = schemas.message("UnregisterControllerRequest")(controller_id=9990)
    version = message.schema().valid_versions.highest if version is None else version
    return schemas.encode_request(message, version, correlation_id=7, client_id="me", **header_fields)


def load_with_header_field(directory, field):
    """Return the next release's definitions, with this field in place of the header's new one."""
    path = write_next_definitions(directory) / "message/RequestHeader.json"
    header = json.loads(path.read_text())
    header["fields"][-1] = field
    path.write_text(json.dumps(header))
    return SchemaSet.from_path(directory)


def test_client_instance_id_is_a_tagged_field_of_the_header(schemas):
    frame = encode(schemas, client_instance_id=INSTANCE_ID)

    assert frame[8:] == bytes.fromhex(f"00000007 0002 6d65 01 00 10 {INSTANCE_ID.hex} 00002706 00")
    assert schemas.decode_request(frame).header.client_instance_id == INSTANCE_ID


@pytest.mark.parametrize("header_fields", [{}, {"client_instance_id": uuid.UUID(int=0)}])
@pytest.mark.parametrize("version", [0, None])
def test_default_is_not_written_and_can_be_read_in_each_version(schemas, version, header_fields):
    frame = encode(schemas, version, **header_fields)

    assert frame[8:] == bytes.fromhex("00000007 0002 6d65 00 00002706 00")
    assert schemas.decode_request(frame).header.client_instance_id.int == 0


def test_field_that_the_header_version_lacks_is_rejected(schemas):
    with pytest.raises(UnsupportedVersionError, match=r"(?i)client_?instance_?id"):
        encode(schemas, 0, client_instance_id=INSTANCE_ID)


@pytest.mark.extended
def test_ignorable_field_that_the_header_version_lacks_is_dropped(tmp_path):
    schemas = load_with_header_field(tmp_path, {"name": "Tenant", "type": "int8", "versions": "3+", "ignorable": True})

    assert encode(schemas, 0, tenant=5) == encode(schemas, 0)


@pytest.mark.extended
def test_plain_field_of_a_header_has_its_default_unless_it_is_given(tmp_path):
    schemas = load_with_header_field(tmp_path, {"name": "Tenant", "type": "string", "versions": "3+", "default": "a"})

    assert schemas.decode_request(encode(schemas)).header.tenant == "a"
    assert schemas.decode_request(encode(schemas, tenant="b")).header.tenant == "b"


@pytest.mark.parametrize("name", ["client_instanceid", "request_api_key"])
def test_keyword_that_is_no_further_field_is_rejected(schemas, name):
    with pytest.raises(TypeError, match=name):
        encode(schemas, **{name: 1})


def test_value_of_another_type_is_rejected(schemas):
    with pytest.raises(EncodeError, match="client_instance_id"):
        encode(schemas, client_instance_id=str(INSTANCE_ID))


def test_request_is_encoded_again_with_its_whole_header(schemas):
    frame = encode(schemas, client_instance_id=INSTANCE_ID, unknown_tagged_fields=[UnknownTag(9, b"x")])

    assert schemas.decode_request(frame).header.unknown_tagged_fields == (UnknownTag(9, b"x"),)
    assert schemas.reencode_request(schemas.decode_request(frame)) == frame

"""No valid message or frame falls back from a fast back end, which would show only as a longer time.

Unknown tagged fields are left out, since compiled Python passes them to the reference codec by design.
"""

import pytest

from kafkaproto import SchemaSet, codec
from kafkaproto.fixtures.samples import Preset, SampleBuilder
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol.frames import header_of
from kafkaproto.removed_versions import removed_schemas
from kafkaproto.schema.bundled_index import OVERLAYS
from kafkaproto.schema.model import MessageKind
from tests.support.next_release import write_next_definitions

FALLBACKS = (
    "_decode_request_in_parts",
    "_decode_response_in_parts",
    "_encode_request_in_parts",
    "_encode_response_in_parts",
)


def fail(*_, **__):
    pytest.fail("a valid value fell back to a slower path")


@pytest.fixture(autouse=True, params=sorted({codec.backend, "pure"}))
def _back_end_without_fallbacks(request, monkeypatch):
    monkeypatch.setattr(codec, "backend", request.param)
    monkeypatch.setattr(codec.Codec, "reference", property(fail))
    for name in FALLBACKS:
        monkeypatch.setattr(SchemaSet, name, fail)


@pytest.fixture(scope="module", params=["bundled", "removed", "rehearsed", *OVERLAYS])
def cases(request, tmp_path_factory):
    """Some definitions, and those of their messages and versions that no other set has."""
    if request.param == "rehearsed":
        schemas = SchemaSet.from_path(write_next_definitions(tmp_path_factory.mktemp("next")))
    elif request.param == "removed":
        schemas = removed_schemas()
    else:
        schemas = SchemaSet.bundled(*{request.param} & OVERLAYS.keys())
    bundled = SchemaSet.bundled().definitions

    def is_own(schema, version):
        if request.param in OVERLAYS:
            return schema.name in OVERLAYS[request.param]
        is_bundled = schema.name in bundled and version in bundled[schema.name].valid_versions
        return is_bundled == (request.param == "bundled")

    versions = [(schema, version) for schema in schemas.definitions.values() for version in schema.valid_versions]
    own_versions = [case for case in versions if is_own(*case)]
    assert own_versions
    return schemas.definitions, own_versions


def build_samples(schema, version):
    """Return the message with all defaults, and with a value in each field."""
    builder = SampleBuilder(resolve(schema, version), class_of(schema))
    return [builder.build(lambda _: Preset.DEFAULT), builder.build(lambda _: Preset.TYPICAL)]


@pytest.mark.extended
def test_every_message_stays_in_the_fast_back_end(cases):
    _, versions = cases
    for schema, version in versions:
        # These functions raise an error where their callers would fall back.
        fast = codec.Codec(resolve(schema, version), class_of(schema))
        for message in build_samples(schema, version):
            data = fast.write(message)
            assert fast.read(data, 0) == (message, len(data)), (schema.name, version)
            assert fast.from_json(fast.to_json(message)) == message, (schema.name, version)


def test_every_frame_stays_in_the_fast_back_end(cases):
    definitions, versions = cases
    schemas = SchemaSet(definitions)
    for schema, version in versions:
        if schema.kind not in (MessageKind.REQUEST, MessageKind.RESPONSE):
            continue
        header_schema, header_version = header_of(definitions, schema, version)
        for header, body in zip(
            build_samples(header_schema, header_version), build_samples(schema, version), strict=True
        ):
            if schema.kind is MessageKind.REQUEST:
                header.request_api_key, header.request_api_version = schema.api_key, version
                fields = {name: getattr(header, name) for name in header.FIELDS if not name.startswith("request_api")}
                decoded = schemas.decode_request(schemas.encode_request(body, version, **fields))
            else:
                frame = schemas.encode_response(body, version, correlation_id=header.correlation_id)
                decoded = schemas.decode_response(frame, schema.api_key, version)
            assert (decoded.header, decoded.body) == (header, body), (schema.name, version)

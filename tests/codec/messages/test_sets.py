"""Tests the contents of the bundled schema set, and how messages are looked up in it.

See K1 and K2 in docs/dev/requirements.md.
"""

from __future__ import annotations

import threading
from functools import cache
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto import Message, SchemaSet, UnknownMessageError
from kafkaproto.schema import definitions
from kafkaproto.schema.definitions import bundled_definition
from kafkaproto.schema.model import MessageKind
from tests.codec.messages.schema_sets import (
    DEFINITION_COUNT,
    write_definitions,
)
from tests.support.codec.definitions import build_definition, build_field, dump_definition

BUNDLED = SchemaSet.bundled()
OVERLAYS = ("decommission", "static-configs")
THREAD_COUNT = 8
ENCODED_REQUEST = bytes.fromhex("00002706 00")
"""An UnregisterControllerRequest: a controller id, and no tags."""


def test_bundled_set_has_each_imported_definition() -> None:
    schemas = [BUNDLED.schema(name) for name in BUNDLED.names]
    assert len(schemas) == len(BUNDLED.definitions) == DEFINITION_COUNT
    removed = [schema for schema in schemas if not schema.valid_versions]
    assert len(removed) == 8  # The requests and responses of the four ZooKeeper-era APIs.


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
    data = ENCODED_REQUEST
    expected = BUNDLED.decode("UnregisterControllerRequest", version=0, data=data)
    assert kafkaproto.decode("UnregisterControllerRequest", version=0, data=data) == expected


def test_unknown_name_or_key_is_an_error() -> None:
    with pytest.raises(UnknownMessageError, match="UnregisterControllerRequest is meant"):
        BUNDLED.message("UnregisterControlerRequest")
    with pytest.raises(UnknownMessageError, match="no request with API key 999"):
        BUNDLED.request(999)
    with pytest.raises(UnknownMessageError, match="no response with API key -1"):
        BUNDLED.response(-1)
    with pytest.raises(UnknownMessageError, match="no metadata with API key 99"):
        BUNDLED.record(99)
    with pytest.raises(UnknownMessageError):
        kafkaproto.decode("NoSuchThing", version=0, data=b"")
    with pytest.raises(LookupError):
        kafkaproto.from_json("NoSuchThing", version=0, value={})


def test_concurrent_threads_load_a_definition_once(monkeypatch) -> None:
    """A second schema would get a second class, which would break ``isinstance``."""
    # An empty cache for this test alone. Clearing the real one would give later tests such second schemas.
    monkeypatch.setattr(definitions, "_bundled_definition", cache(definitions._bundled_definition.__wrapped__))
    results: list[object] = []
    ready = threading.Barrier(THREAD_COUNT)

    def load_definition() -> None:
        ready.wait()
        results.append(bundled_definition("FetchRequest"))

    threads = [threading.Thread(target=load_definition) for _ in range(THREAD_COUNT)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len({id(result) for result in results}) == 1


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

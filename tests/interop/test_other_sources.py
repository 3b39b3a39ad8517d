"""Tests that the message definitions in each release's jars load, and agree with the bundled ones.

Covers K2 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from typing import NamedTuple

import pytest

from kafkaproto import SchemaSet
from kafkaproto.explanation.types import fields_of, type_name
from kafkaproto.layout.nodes import Layout
from kafkaproto.layout.resolve import resolve
from kafkaproto.schema.model import MessageKind
from tests.support.real_kafka.release_jars import fetch_jars


class Counts(NamedTuple):
    """The size of a release's message definitions."""

    definitions: int
    definitions_with_versions: int
    versions: int


COUNTS_BY_RELEASE = {
    "4.0.2": Counts(definitions=256, definitions_with_versions=248, versions=667),
    "4.1.2": Counts(definitions=279, definitions_with_versions=271, versions=705),
    "4.2.1": Counts(definitions=279, definitions_with_versions=271, versions=721),
    "4.3.1": Counts(definitions=280, definitions_with_versions=272, versions=728),
    "4.4.0": Counts(definitions=286, definitions_with_versions=278, versions=744),
}
"""The contents of the published jars. They never change, so a lower count means that the loader skipped something."""
UNSTABLE_FORMATS = {"4.0.2": {("ReadShareGroupStateSummaryResponse", 0)}}
"""By release, the message versions whose wire format changed later."""


@pytest.mark.parametrize("release", COUNTS_BY_RELEASE)
def test_every_definition_of_a_release_loads_and_round_trips(release: str) -> None:
    schemas = SchemaSet.from_path(fetch_jars(release))
    definitions = [schemas.schema(name) for name in schemas.names]
    pairs = [(schema, version) for schema in definitions for version in schema.valid_versions]
    versioned = [schema for schema in definitions if schema.valid_versions]
    counts = Counts(definitions=len(definitions), definitions_with_versions=len(versioned), versions=len(pairs))
    assert counts == COUNTS_BY_RELEASE[release]

    for schema, version in pairs:
        message = schemas.message(schema.name)()
        data = schemas.encode(message, version)
        assert schemas.decode(schema.name, version, data) == message
        view = schemas.explain(schema.name, version, data)
        assert view.fault is None
        assert view.rest == b""


def describe_wire_format(layout: Layout) -> list[object]:
    """Describe the parts of a layout that affect the bytes, which excludes names."""
    fields: list[object] = []
    for path, field, tag in fields_of(layout):
        depth = path.count(".")
        anonymous_type = re.sub("[A-Z][A-Za-z]*", "struct", type_name(field.node))
        # A default only matters for a tagged field, which is omitted at that value.
        default = None if tag is None else field.default
        fields.append((depth, anonymous_type, tag, default))
    return fields


def list_differing_versions(schema, counterpart) -> list[int]:
    """Return the versions that both schemas support, but with different wire formats."""
    common_versions = [version for version in schema.valid_versions if version in counterpart.valid_versions]
    return [
        version
        for version in common_versions
        if describe_wire_format(resolve(schema, version)) != describe_wire_format(resolve(counterpart, version))
    ]


@pytest.mark.parametrize("release", COUNTS_BY_RELEASE)
def test_wire_formats_match_the_bundled_set(release: str) -> None:
    """One set serves all releases, except for one unstable response of 4.0."""
    schemas = SchemaSet.from_path(fetch_jars(release))
    bundled = SchemaSet.bundled()
    kinds = (MessageKind.REQUEST, MessageKind.RESPONSE)
    differences = set()
    for schema in (schemas.schema(name) for name in schemas.names):
        if schema.kind not in kinds:
            continue
        # Names are not stable: ListClientMetricsResources became ListConfigResources in 4.1.
        counterpart = bundled.definitions.by_key(schema.kind, schema.api_key)
        differences.update((schema.name, version) for version in list_differing_versions(schema, counterpart))
    assert differences == UNSTABLE_FORMATS.get(release, set())

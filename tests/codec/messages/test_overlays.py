"""Tests overlays: directories of definitions that replace those of a schema set.

See D14, C1 and C2 in docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet, UnknownMessageError
from kafkaproto.messages.static_configs import BrokerRegistrationRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.directories import bundled_directory
from tests.codec.messages.schema_sets import DEFINITION_COUNT, summarize, write_definitions
from tests.support.codec.definitions import build_definition, build_field, dump_definition
from tests.support.codec.forks import REQUEST, RESPONSE, copy_definition, write_overlay
from tests.support.releases import NEWEST, get_versions

BUNDLED = SchemaSet.bundled()
OVERLAYS = ("decommission", "static-configs")
CLEAR_ELR_RECORD_KEY = 28


def test_decommission_overlay_renames_unregister_controller() -> None:
    patched = SchemaSet.bundled("decommission")
    assert patched.request(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerRequest"
    assert patched.response(ApiKey.UNREGISTER_CONTROLLER).NAME == "DecommissionControllerResponse"
    assert len(patched.names) == DEFINITION_COUNT
    with pytest.raises(UnknownMessageError):
        patched.message("UnregisterControllerRequest")
    assert patched.message("FetchRequest") is BUNDLED.message("FetchRequest")


def test_overlay_class_is_found_by_api_key() -> None:
    assert SchemaSet.bundled("static-configs").request(ApiKey.BROKER_REGISTRATION) is BrokerRegistrationRequest


@pytest.mark.parametrize(
    ("name", "versions"),
    [("BrokerRegistrationRequest", "0-6"), ("BrokerRegistrationResponse", "0-6"), ("RegisterBrokerRecord", "0-5")],
)
def test_static_configs_overlay_adds_versions_and_keeps_the_existing_ones(name: str, versions: str) -> None:
    overlaid = SchemaSet.bundled("static-configs")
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
    assert f"kafka-{NEWEST}/message/UnregisterControllerRequest.json" in error_text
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


NEW_API = {"apiKey": 1000, "replaces": None}


@pytest.mark.parametrize(
    ("definitions", "error"),
    [
        pytest.param(
            [copy_definition(REQUEST, validVersions="0-9")],
            f"validVersions is 0-9, but {get_versions(REQUEST)} in its response {RESPONSE}",
            id="only the request has a new version",
        ),
        pytest.param(
            [copy_definition(RESPONSE, validVersions="0-9")],
            f"validVersions is 0-9, but {get_versions(REQUEST)} in its request {REQUEST}",
            id="only the response has a new version",
        ),
        pytest.param(
            [copy_definition(REQUEST, flexibleVersions="none")],
            rf"flexibleVersions is none, but 0\+ in its response {RESPONSE}",
            id="only one is flexible",
        ),
        pytest.param(
            [copy_definition(REQUEST, name="NewRequest", **NEW_API)],
            "no response has its apiKey 1000",
            id="no response",
        ),
        pytest.param(
            [copy_definition(RESPONSE, name="NewResponse", **NEW_API)],
            "no request has its apiKey 1000",
            id="no request",
        ),
        pytest.param(
            [copy_definition(REQUEST, name="NewRequest", apiKey=None, replaces=None)],
            "apiKey is missing",
            id="no API key",
        ),
        pytest.param(
            [copy_definition(name, name=f"New{name}", apiKey=1000) for name in (REQUEST, RESPONSE)],
            f"apiKey 1000, but replaces {REQUEST}, which has type request and apiKey 94",
            id="a new API still replaces its template",
        ),
        pytest.param(
            [copy_definition(RESPONSE, replaces=REQUEST)],
            f"has type response and apiKey 94, but replaces {REQUEST}",
            id="a response replaces a request",
        ),
        pytest.param(
            [copy_definition(REQUEST), copy_definition(REQUEST)],
            f"replaces {REQUEST}, and so does fork/0-{REQUEST}.json",
            id="a second copy",
        ),
        pytest.param(
            [copy_definition(RESPONSE, headerVersions={"0+": "9"})],
            "needs version 9 of ResponseHeader, which has 0-1",
            id="an undefined header",
        ),
    ],
)
def test_inconsistent_overlay_is_rejected_when_it_is_loaded(definitions, error, tmp_path: Path) -> None:
    with pytest.raises(SchemaError, match=error) as caught:
        BUNDLED.overlaid(write_overlay(tmp_path, *definitions))
    assert caught.value.file.startswith("fork/")


def test_copy_of_every_bundled_definition_is_a_consistent_overlay(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, *map(copy_definition, BUNDLED.names))
    assert summarize(BUNDLED.overlaid(overlay)) == summarize(BUNDLED)

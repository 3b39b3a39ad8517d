"""Tests ``--overlay``, which lets clients send proposed messages to unchanged handlers.

The definitions come from docs/guides/forks/schema-overlays.md, which proposes a version 1 of UnregisterController.
"""

from __future__ import annotations

import json
import re
import socket
from contextlib import contextmanager
from pathlib import Path

import pytest

from kafkaproto import SchemaSet
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from mockcontroller.embedded.json_views import explain_received
from mockcontroller.exchange.identification import MOCK_TAG
from tests.support.codec.definitions import build_field
from tests.support.codec.forks import REQUEST, RESPONSE, build_tagged_field, copy_definition, write_overlay
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT

STALE_ID = 9990
PAGE = (ROOT / "docs/guides/forks/schema-overlays.md").read_text("utf-8")
# Captures the file name after the opening fence, and the block's content.
JSON_FILE_BLOCK = re.compile(r"^```json (\S+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@pytest.fixture
def overlay_dir(tmp_path: Path) -> Path:
    """A directory with the definitions from the documentation page."""
    (tmp_path / "kip").mkdir()
    for name, text in JSON_FILE_BLOCK.findall(PAGE):
        (tmp_path / name).write_text(text, "utf-8")
    return tmp_path / "kip"


@pytest.mark.extended
def test_documented_example_runs(tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(PAGE)


def send_request(port, codec, name, version, **fields):
    """Send one request on a new connection, and return the body of the response."""
    request: Message = codec.message(name)(**fields)
    key = request.schema().api_key
    assert key is not None
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client:
        client.sendall(codec.encode_request(request, version))
        return codec.decode_response(client.recv(65_536), key, version).body


def test_overlay_leaves_old_versions_and_other_apis_unchanged(overlay_dir: Path) -> None:
    kafka = SchemaSet.bundled()
    with running(overlay=overlay_dir, register=[f"{STALE_ID}=4.0"]) as mock:
        response = send_request(mock.port, kafka, "UnregisterControllerRequest", version=0, controller_id=STALE_ID)
        assert response.error_code == ErrorCode.NONE
        cluster = send_request(
            mock.port, kafka, "DescribeClusterRequest", version=1, endpoint_type=CONTROLLER_ENDPOINTS
        )
        assert [node.broker_id for node in cluster.brokers] == [mock.node_id]


def test_injected_error_uses_the_proposed_version(overlay_dir: Path) -> None:
    proposal = SchemaSet.bundled().overlaid(overlay_dir)
    with running(overlay=overlay_dir, register=[f"{STALE_ID}=4.0"]) as mock:
        mock.fault("UnregisterController", error="NOT_CONTROLLER")
        response = send_request(mock.port, proposal, "UnregisterControllerRequest", version=1, controller_id=STALE_ID)
        assert response.error_code == ErrorCode.NOT_CONTROLLER
        assert STALE_ID in mock.registrations


@contextmanager
def edit_request_definition(overlay_dir):
    """Yield the proposed definition of UnregisterControllerRequest, and write it back afterwards."""
    path = overlay_dir / "UnregisterControllerRequest.json"
    definition = json.loads(path.read_text("utf-8"))
    yield definition
    path.write_text(json.dumps(definition), "utf-8")


def fail_to_start(**options) -> str:
    """Check that the mock rejects its overlay, and return the error message."""
    with pytest.raises(OptionError, match=r"^overlay") as error, running(**options):
        pytest.fail("the mock started")
    return str(error.value)


def test_definition_of_an_existing_message_must_declare_the_replacement(overlay_dir: Path) -> None:
    with edit_request_definition(overlay_dir) as definition:
        del definition["replaces"]
    assert "does not replace it" in fail_to_start(overlay=overlay_dir)


def test_invalid_definition_is_reported_with_its_file_name(overlay_dir: Path) -> None:
    with edit_request_definition(overlay_dir) as definition:
        definition["validVersions"] = "x"
    assert "UnregisterControllerRequest.json" in fail_to_start(overlay=overlay_dir)


def test_message_that_the_static_configs_option_replaces_cannot_be_replaced_again(overlay_dir: Path) -> None:
    with edit_request_definition(overlay_dir) as definition:
        definition.update(name="BrokerRegistrationRequest", replaces="BrokerRegistrationRequest")
    assert "BrokerRegistrationRequest is defined in" in fail_to_start(overlay=overlay_dir, static_configs=True)


def test_missing_overlay_directory_is_rejected() -> None:
    with pytest.raises(OptionError, match="overlay nowhere"), running(overlay="nowhere"):
        pytest.fail("the mock started")


def test_request_version_without_its_response_is_rejected_at_the_start(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, copy_definition(REQUEST, validVersions="0-9"))
    assert f"in its response {RESPONSE}" in fail_to_start(overlay=overlay)


def test_request_without_listeners_is_rejected(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, copy_definition(REQUEST, listeners=None))
    assert f"{REQUEST}: listeners must have" in fail_to_start(overlay=overlay)


def test_field_whose_values_the_handler_cannot_use_is_rejected(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, copy_definition(REQUEST, fields=[build_field("ControllerId", "string")]))
    error = fail_to_start(overlay=overlay)
    assert f"{REQUEST}.ControllerId: has type string, but the mock's handler needs integer" in error


def test_high_tag_of_a_fork_is_received_and_explained(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, copy_definition(REQUEST, build_tagged_field("Note", "string")))
    fork = SchemaSet.bundled().overlaid(overlay)
    with running(overlay=overlay, register=[f"{STALE_ID}=4.0"]) as mock:
        response = send_request(mock.port, fork, REQUEST, version=0, controller_id=STALE_ID, note="gone")
        assert response.error_code == ErrorCode.NONE
        assert STALE_ID not in mock.registrations
        assert mock.received[-1].body.note == "gone"
        rows = explain_received(mock.received[-1], mock.cluster.schema_set)["rows"]
        assert "gone" in [row["value"] for row in rows if row["path"] == "body.note"]


def ask_api_versions(overlay: Path, **fields):
    with running(overlay=overlay) as mock:
        software = {"client_software_name": "test", "client_software_version": "1"}
        return send_request(mock.port, SchemaSet.bundled(), "ApiVersionsRequest", version=3, **software, **fields)


def test_replaced_messages_keep_their_unknown_tags(tmp_path: Path) -> None:
    tagged = build_tagged_field("Note", "string", versions="3+")
    definitions = [copy_definition(name, tagged) for name in ("ApiVersionsRequest", "ApiVersionsResponse")]
    response = ask_api_versions(write_overlay(tmp_path, *definitions), unknown_tagged_fields=(MOCK_TAG,))
    assert response.unknown_tagged_fields == (MOCK_TAG,)


def test_later_mock_checks_the_changed_files_of_an_overlay(tmp_path: Path) -> None:
    overlay = write_overlay(tmp_path, copy_definition(REQUEST))
    assert ask_api_versions(overlay).error_code == ErrorCode.NONE
    (file,) = overlay.iterdir()
    file.write_text(json.dumps(copy_definition(REQUEST, validVersions="0-9")))
    with pytest.raises(ValueError, match=RESPONSE):
        ask_api_versions(overlay)


def test_overlay_may_rename_a_struct(tmp_path: Path) -> None:
    text = json.dumps(copy_definition("ApiVersionsResponse"))
    renamed = text.replace('"[]ApiVersion"', '"[]ForkApiVersion"')
    assert renamed != text
    response = ask_api_versions(write_overlay(tmp_path, json.loads(renamed)))
    assert ApiKey.UNREGISTER_CONTROLLER in [api.api_key for api in response.api_keys]


@pytest.mark.parametrize(
    "definitions",
    [
        pytest.param([copy_definition(REQUEST, listeners=["broker"])], id="another listener"),
        pytest.param([copy_definition(name, validVersions="none") for name in (REQUEST, RESPONSE)], id="no versions"),
    ],
)
def test_api_that_the_overlay_withdraws_is_not_advertised(definitions, tmp_path: Path) -> None:
    api_keys = [api.api_key for api in ask_api_versions(write_overlay(tmp_path, *definitions)).api_keys]
    assert ApiKey.UNREGISTER_BROKER in api_keys
    assert ApiKey.UNREGISTER_CONTROLLER not in api_keys

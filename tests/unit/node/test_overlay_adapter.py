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
from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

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

"""Tests ``--overlay``, which lets clients send proposed messages to unchanged handlers."""

from __future__ import annotations

import json
import re
import socket
from pathlib import Path
from typing import Any

import pytest

from kafkaproto import SchemaSet
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from mockcontroller.options.table import OptionError
from tests.unit.controller.harness import CONTROLLER_ENDPOINTS
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

PAGE = (ROOT / "docs/schema-overlays.md").read_text("utf-8")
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


def send_request(port: int, codec: SchemaSet, name: str, version: int, **fields: object) -> Any:
    request: Message = codec.message(name)(**fields)
    key = request.schema().api_key
    assert key is not None
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client:
        client.sendall(codec.encode_request(request, version))
        return codec.decode_response(client.recv(65_536), key, version).body


def test_overlay_leaves_old_versions_and_other_apis_unchanged(overlay_dir: Path) -> None:
    kafka = SchemaSet.bundled()
    with running(overlay=overlay_dir, register=["9990=4.0"]) as mock:
        response = send_request(mock.port, kafka, "UnregisterControllerRequest", version=0, controller_id=9990)
        assert response.error_code == ErrorCode.NONE
        cluster = send_request(
            mock.port, kafka, "DescribeClusterRequest", version=1, endpoint_type=CONTROLLER_ENDPOINTS
        )
        assert [node.broker_id for node in cluster.brokers] == [3000]


def test_injected_error_uses_the_proposed_version(overlay_dir: Path) -> None:
    proposal = SchemaSet.bundled().overlaid(overlay_dir)
    with running(overlay=overlay_dir, register=["9990=4.0"]) as mock:
        mock.fault("UnregisterController", error="NOT_CONTROLLER")
        response = send_request(mock.port, proposal, "UnregisterControllerRequest", version=1, controller_id=9990)
        assert response.error_code == ErrorCode.NOT_CONTROLLER
        assert 9990 in mock.registrations


@pytest.mark.parametrize(
    ("change", "options", "message"),
    [
        ({"replaces": None}, {}, "does not replace it"),
        ({"validVersions": "x"}, {}, "UnregisterControllerRequest.json"),
        (
            {"name": "BrokerRegistrationRequest", "replaces": "BrokerRegistrationRequest"},
            {"static_configs": True},
            "BrokerRegistrationRequest is defined in",
        ),
    ],
)
def test_invalid_definitions_are_rejected(
    overlay_dir: Path, change: dict[str, object], options: dict[str, Any], message: str
) -> None:
    """``change`` replaces keys of the documented definition, and removes those that it sets to ``None``."""
    path = overlay_dir / "UnregisterControllerRequest.json"
    changed = {**json.loads(path.read_text("utf-8")), **change}
    path.write_text(json.dumps({name: value for name, value in changed.items() if value is not None}), "utf-8")
    with pytest.raises(OptionError, match=r"^overlay") as error, running(overlay=overlay_dir, **options):
        pytest.fail("the mock started")
    assert message in str(error.value)


def test_missing_overlay_directory_is_rejected() -> None:
    with pytest.raises(OptionError, match="overlay nowhere"), running(overlay="nowhere"):
        pytest.fail("the mock started")

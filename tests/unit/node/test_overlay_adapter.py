"""``--overlay``: clients speak messages that Kafka doesn't have yet, and the handlers go on as they are."""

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
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

PAGE = (ROOT / "docs/schema-overlays.md").read_text("utf-8")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """The definitions of the page."""
    (tmp_path / "kip").mkdir()
    for name, text in re.findall(r"^```json (\S+)\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL):
        (tmp_path / name).write_text(text, "utf-8")
    return tmp_path / "kip"


def test_it_is_as_the_page_says(tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(PAGE)


def ask(port: int, codec: SchemaSet, name: str, version: int, **fields: object) -> Any:
    request: Message = codec.message(name)(**fields)
    key = request.schema().api_key
    assert key is not None
    with socket.create_connection(("127.0.0.1", port), timeout=30) as client:
        client.sendall(codec.encode_request(request, version))
        return codec.decode_response(client.recv(65_536), key, version).body


def test_old_versions_and_other_requests_are_as_before(folder: Path) -> None:
    kafka = SchemaSet.bundled()
    with running(overlay=folder, register=["9990=4.0"]) as mock:
        assert ask(mock.port, kafka, "UnregisterControllerRequest", 0, controller_id=9990).error_code == ErrorCode.NONE
        listed = ask(mock.port, kafka, "DescribeClusterRequest", 1, endpoint_type=2)
        assert [one.broker_id for one in listed.brokers] == [3000]


def test_a_fault_refuses_in_the_form_of_the_proposal(folder: Path) -> None:
    proposal = SchemaSet.bundled().overlaid(folder)
    with running(overlay=folder, register=["9990=4.0"]) as mock:
        mock.fault("UnregisterController", error="NOT_CONTROLLER")
        assert (
            ask(mock.port, proposal, "UnregisterControllerRequest", 1, controller_id=9990).error_code
            == ErrorCode.NOT_CONTROLLER
        )
        assert 9990 in mock.registrations


@pytest.mark.parametrize(
    ("change", "options", "says"),
    [
        ({"replaces": None}, {}, "does not replace it"),
        ({"validVersions": "x"}, {}, "UnregisterControllerRequest.json"),
        ({"name": "BrokerRegistrationRequest", "replaces": "BrokerRegistrationRequest"}, {"static_configs": True},
         "BrokerRegistrationRequest is defined in"),
    ],
)  # fmt: skip
def test_wrong_definitions_are_told(
    folder: Path, change: dict[str, object], options: dict[str, Any], says: str
) -> None:
    path = folder / "UnregisterControllerRequest.json"
    changed = {**json.loads(path.read_text("utf-8")), **change}
    path.write_text(json.dumps({name: value for name, value in changed.items() if value is not None}), "utf-8")
    with pytest.raises(OptionError, match=r"^overlay") as error, running(overlay=folder, **options):
        pytest.fail("it started")
    assert says in str(error.value)


def test_a_folder_that_is_not_there_is_told() -> None:
    with pytest.raises(OptionError, match="overlay nowhere"), running(overlay="nowhere"):
        pytest.fail("it started")

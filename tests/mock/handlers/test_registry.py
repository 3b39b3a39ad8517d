"""The handler registry finds each API's module by its name, and keeps the handlers of each kind of listener apart.

Requirement ids (l1) refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import BeginQuorumEpochRequest, BeginQuorumEpochResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import handlers
from mockcontroller.broker_role.forwarding import forward_to_leader
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers import registry
from mockcontroller.handlers.registry import HANDLERS, handler_of, reads
from mockcontroller.options.api_versions import list_api_versions
from mockcontroller.state.node import NodeState
from tests.support.mocks.controller_harness import running_controller

MODULES_WITHOUT_OWN_API = {"__init__", "data_plane", "registry", "unserved"}
MODULES_WITH_MANY_APIS = {"mockcontroller.broker_role.forwarding", "mockcontroller.handlers.data_plane"}

NEW_HANDLER_SOURCE = """
from kafkaproto.messages import BeginQuorumEpochResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.handlers.registry import reads

@reads(ApiKey.BEGIN_QUORUM_EPOCH)
def begin_quorum_epoch(node, context):
    return ReadResult(BeginQuorumEpochResponse(error_code=ErrorCode.FENCED_LEADER_EPOCH))
"""


def stub_handler(node: NodeState, context: RequestContext) -> ReadResult:
    return ReadResult(BeginQuorumEpochResponse())


@pytest.fixture(autouse=True)
def _restore_registry() -> Iterator[None]:
    """Load the product's handlers, which register once per process, and remove a test's handlers afterwards."""
    for key in ApiKey:
        handler_of(key, "broker")
    saved_tables = {listener: dict(table) for listener, table in HANDLERS.items()}
    yield
    # The tables are restored in place, since dispatchers hold references to them.
    for listener, saved_table in saved_tables.items():
        HANDLERS[listener].clear()
        HANDLERS[listener].update(saved_table)


@pytest.fixture
def handler_file(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """The path of a module that replaces the product's handler of BeginQuorumEpoch, once the test has written it."""
    monkeypatch.setattr(handlers, "__path__", [str(tmp_path), *handlers.__path__])
    # The registry caches which modules it has tried to import.
    monkeypatch.setattr(registry, "_import_module_of", registry._import_module_of.__wrapped__)
    monkeypatch.delitem(sys.modules, "mockcontroller.handlers.begin_quorum_epoch")
    monkeypatch.delitem(HANDLERS["controller"], ApiKey.BEGIN_QUORUM_EPOCH)
    return tmp_path / "begin_quorum_epoch.py"


def test_every_module_handles_the_api_that_it_is_named_after():
    """A misspelled file would never be imported, and its API would appear to have no handler."""
    file_names = {path.stem for path in Path(registry.__file__).parent.glob("*.py")} - MODULES_WITHOUT_OWN_API

    registered = set()
    for table in HANDLERS.values():
        for key, handler in table.items():
            module = handler.function.__module__
            if module not in MODULES_WITH_MANY_APIS:
                registered.add((module, ApiKey(key).name.lower()))

    assert registered == {(f"mockcontroller.handlers.{name}", name) for name in file_names}


async def test_one_new_file_is_enough_to_serve_an_api(handler_file):
    handler_file.write_text(NEW_HANDLER_SOURCE, encoding="utf-8")

    async with running_controller() as peer:
        response = await peer.send(BeginQuorumEpochResponse, BeginQuorumEpochRequest(), version=1)

    assert response.error_code == ErrorCode.FENCED_LEADER_EPOCH


def test_import_error_in_a_handler_module_is_raised_on_every_lookup(handler_file):
    handler_file.write_text("import mockcontroller.no_such_module", encoding="utf-8")

    for _ in range(2):
        with pytest.raises(ModuleNotFoundError, match="no_such_module"):
            handler_of(ApiKey.BEGIN_QUORUM_EPOCH)


@pytest.mark.extended
def test_handlers_are_found_in_a_zipped_package(tmp_path):
    server_directory = Path(handlers.__path__[0]).parents[1]
    archive = shutil.make_archive(str(tmp_path / "server"), "zip", server_directory, "mockcontroller")
    program = f"""
from mockcontroller.handlers.registry import handler_of
print(handler_of({ApiKey.DESCRIBE_CLUSTER}).function.__code__.co_filename)
print(handler_of({ApiKey.LIST_OFFSETS}))
"""
    env = {**os.environ, "PYTHONPATH": archive}

    output = subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path, env=env, text=True)

    handler_path, list_offsets_handler = output.splitlines()
    assert handler_path == str(Path(archive, "mockcontroller", "handlers", "describe_cluster.py"))
    # Controllers do not serve ListOffsets.
    assert list_offsets_handler == "None"


def test_api_has_separate_handlers_for_brokers_and_controllers():
    broker_handler = handler_of(ApiKey.DESCRIBE_CLUSTER, "broker")
    controller_handler = handler_of(ApiKey.DESCRIBE_CLUSTER, "controller")

    assert broker_handler.function is not controller_handler.function


def test_broker_api_has_no_handler_for_controllers():
    assert handler_of(ApiKey.METADATA) is None


def test_l1_broker_forwards_a_controller_api_after_the_same_request_check():
    broker_handler = handler_of(ApiKey.CREATE_ACLS, "broker")
    controller_handler = handler_of(ApiKey.CREATE_ACLS, "controller")

    assert broker_handler.function is forward_to_leader
    assert controller_handler.refuses_at_once is not None
    assert broker_handler.refuses_at_once is controller_handler.refuses_at_once


def test_own_broker_handler_takes_precedence_over_forwarding():
    assert handler_of(ApiKey.INCREMENTAL_ALTER_CONFIGS, "broker").function is not forward_to_leader


@pytest.mark.parametrize("release", RELEASES)
def test_l1_every_api_that_a_patched_broker_advertises_has_a_handler(release):
    advertised_keys = list_api_versions(release_facts(release), ["decommission"], "broker")

    assert [ApiKey(key).name for key in advertised_keys if handler_of(key, "broker") is None] == []


def test_handler_for_a_listener_that_never_serves_its_api_is_rejected():
    with pytest.raises(ValueError, match=r"METADATA \(3\) can't have a handler for controller listeners"):
        reads(ApiKey.METADATA)(stub_handler)
    with pytest.raises(ValueError, match=r"VOTE \(52\) can't have a handler for broker listeners"):
        reads(ApiKey.VOTE, listener="broker")(stub_handler)


def test_second_handler_for_the_same_api_and_listener_is_rejected():
    with pytest.raises(ValueError, match=r"DESCRIBE_CLUSTER \(60\) has a handler for controller listeners already"):
        reads(ApiKey.DESCRIBE_CLUSTER)(stub_handler)


def test_handler_that_names_no_operation_gets_the_one_from_the_table():
    assert handler_of(ApiKey.LIST_PARTITION_REASSIGNMENTS).operation is AclOperation.DESCRIBE


def test_handler_cannot_redefine_an_operation_of_the_table():
    with pytest.raises(ValueError, match=r"BEGIN_QUORUM_EPOCH \(53\): USUAL_OPERATIONS already defines the operation"):
        reads(ApiKey.BEGIN_QUORUM_EPOCH, operation=AclOperation.ALTER)

"""One module for each api, found by its name; what it declares holds for the kind of listener that it names."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kafkaproto.constants import AclOperation
from kafkaproto.messages import BeginQuorumEpochRequest, BeginQuorumEpochResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller import handlers
from mockcontroller.broker_role.forwarding import forward_to_leader
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers import registry
from mockcontroller.handlers.registry import HANDLERS, handler_of, reads
from mockcontroller.options.api_versions import list_api_versions
from mockcontroller.state.node import NodeState
from tests.unit.controller.harness import running

NO_APIS = {"__init__", "data_plane", "registry", "unserved"}
SHARED = {"mockcontroller.broker_role.forwarding", "mockcontroller.handlers.data_plane"}
"""Modules with handlers for many apis of brokers."""
FENCED_LEADER_EPOCH = 74
BEGIN_QUORUM_EPOCH = f"""
from kafkaproto.messages import BeginQuorumEpochResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, release_facts
from mockcontroller.broker_role.forwarding import ask_leader
from mockcontroller.decisions.results import Answer
from mockcontroller.handlers.registry import reads

@reads(ApiKey.BEGIN_QUORUM_EPOCH)
def begin_quorum_epoch(node, context):
    return Answer(BeginQuorumEpochResponse(error_code={FENCED_LEADER_EPOCH}))
"""


def answers_nothing(node: NodeState, context: RequestContext) -> ReadResult:
    return ReadResult(BeginQuorumEpochResponse())


@pytest.fixture(autouse=True)
def _own_registry() -> Iterator[None]:
    """What a test registers is gone after it; what the product registers, once for each process, is there before."""
    for key in ApiKey:
        handler_of(key, "broker")
    # The tables themselves stay: what answers requests holds on to them.
    before = {listener: dict(known) for listener, known in HANDLERS.items()}
    yield
    for listener, known in before.items():
        HANDLERS[listener].clear()
        HANDLERS[listener].update(known)


@pytest.fixture
def folder(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Path]:
    """A folder whose modules count as handlers, before those that are there."""
    name = "mockcontroller.handlers.begin_quorum_epoch"
    known = HANDLERS["controller"]
    monkeypatch.setattr(handlers, "__path__", [str(tmp_path), *handlers.__path__])
    monkeypatch.setattr(registry, "_import_module_of", registry._import_module_of.__wrapped__)
    module = sys.modules.pop(name, None)
    before = known.pop(ApiKey.BEGIN_QUORUM_EPOCH, None)
    yield tmp_path
    sys.modules.pop(name, None)
    known.pop(ApiKey.BEGIN_QUORUM_EPOCH, None)
    if module is not None and before is not None:
        sys.modules[name], known[ApiKey.BEGIN_QUORUM_EPOCH] = module, before


def test_every_module_answers_the_api_that_it_is_named_after() -> None:
    """A misspelt file would never be imported, and its api would look as if nobody had written a handler."""
    names = {path.stem for path in Path(registry.__file__).parent.glob("*.py")} - NO_APIS
    registered = [(one.function.__module__, key) for known in HANDLERS.values() for key, one in known.items()]
    assert {(module, ApiKey(key).name.lower()) for module, key in registered if module not in SHARED} == {
        (f"mockcontroller.handlers.{name}", name) for name in names
    }


async def test_one_file_is_enough_for_an_api(folder: Path) -> None:
    (folder / "begin_quorum_epoch.py").write_text(BEGIN_QUORUM_EPOCH, encoding="utf-8")
    async with running() as peer:
        answer = await peer.ask(BeginQuorumEpochResponse, BeginQuorumEpochRequest(), 1)
        assert answer.error_code == FENCED_LEADER_EPOCH


def test_a_module_that_fails_to_import_does_not_look_like_none(folder: Path) -> None:
    (folder / "begin_quorum_epoch.py").write_text("import mockcontroller.no_such_module", encoding="utf-8")
    for _ in range(2):
        with pytest.raises(ModuleNotFoundError, match="no_such_module"):
            handler_of(ApiKey.BEGIN_QUORUM_EPOCH)


def test_handlers_are_found_in_a_zipped_package(tmp_path: Path) -> None:
    server = Path(handlers.__path__[0]).parents[1]
    archive = shutil.make_archive(str(tmp_path / "server"), "zip", server, "mockcontroller")
    code = (
        "from mockcontroller.handlers.registry import handler_of as of; "
        "print(of(60).function.__code__.co_filename, of(2))"
    )
    env = {**os.environ, "PYTHONPATH": archive}
    found = subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, env=env, text=True)
    assert found.split() == [str(Path(archive, "mockcontroller", "handlers", "describe_cluster.py")), "None"]


def test_a_handler_is_for_one_kind_of_listener() -> None:
    """One key may have a handler for each."""
    at_brokers = handler_of(60, "broker")
    at_controllers = handler_of(60)
    assert at_brokers is not None
    assert at_controllers is not None
    assert at_brokers.function is not at_controllers.function
    assert handler_of(ApiKey.METADATA) is None


def test_brokers_forward_what_has_no_handler_for_them() -> None:
    """L1: such an api needs nothing more than its handler for controllers, and has the same checks."""
    at_brokers = handler_of(ApiKey.CREATE_ACLS, "broker")
    at_controllers = handler_of(ApiKey.CREATE_ACLS)
    assert at_brokers is not None
    assert at_controllers is not None
    assert at_brokers.function is forward_to_leader
    assert at_brokers.refuses_at_once is at_controllers.refuses_at_once is not None
    own = handler_of(ApiKey.INCREMENTAL_ALTER_CONFIGS, "broker")
    assert own is not None
    assert own.function is not forward_to_leader


def test_every_api_of_brokers_is_served() -> None:
    """L1: in each release, and by patched nodes too."""
    for release in RELEASES:
        gate = list_api_versions(release_facts(release), ["decommission"], "broker")
        assert [ApiKey(key).name for key in gate if handler_of(key, "broker") is None] == []


def test_what_no_listener_takes_is_refused_at_registration() -> None:
    """METADATA is for brokers in every release, VOTE for controllers."""
    with pytest.raises(ValueError, match=r"METADATA \(3\) can't have a handler for controller listeners"):
        reads(ApiKey.METADATA)(answers_nothing)
    with pytest.raises(ValueError, match=r"VOTE \(52\) can't have a handler for broker listeners"):
        reads(ApiKey.VOTE, listener="broker")(answers_nothing)


def test_an_api_has_one_handler_for_a_kind_of_listener() -> None:
    assert handler_of(ApiKey.DESCRIBE_CLUSTER) is not None
    with pytest.raises(ValueError, match=r"DESCRIBE_CLUSTER \(60\) has a handler for controller listeners already"):
        reads(ApiKey.DESCRIBE_CLUSTER)(answers_nothing)


def test_the_right_that_an_api_asks_for_stands_once() -> None:
    """In the table, which counts for a handler that says nothing, or with the handler."""
    handler = handler_of(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    assert handler is not None
    assert handler.operation is AclOperation.DESCRIBE
    with pytest.raises(ValueError, match=r"BEGIN_QUORUM_EPOCH \(53\): USUAL_OPERATIONS already defines the operation"):
        reads(ApiKey.BEGIN_QUORUM_EPOCH, operation=AclOperation.ALTER)

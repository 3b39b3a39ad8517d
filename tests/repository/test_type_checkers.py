"""mypy and pyright know the classes of decoded bodies, resolve every exported name, and report misspelled ones."""

import json
import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from tests.repository.source_files import SOURCES
from tests.support.paths import ROOT
from tests.support.programs import require_program

pytestmark = pytest.mark.extended


PYRIGHT = "pyright@1.1.414"
SEARCH_PATH = [str(ROOT), str(ROOT / "server"), str(ROOT / "tools")]
ERROR_MARK = "# error"


def list_lazy_modules():
    """Return the names of the modules that import their members on first use."""
    sources = {**SOURCES, "kafkaproto/messages/__init__.py": ROOT / "kafkaproto/messages/__init__.py"}
    modules = []
    for name, path in sources.items():
        # The generator has this text only in a template.
        if "def __getattr__(name" in path.read_text("utf-8") and not name.startswith("kafkaproto/generate/"):
            modules.append(name.removesuffix(".py").removesuffix("/__init__").replace("/", "."))
    return sorted(modules)


LAZY_MODULES = list_lazy_modules()

TYPED_USES = """
from typing import assert_type

import kafkaproto
import kafkaproto.client
from kafkaproto import Message, Response, SchemaSet
from kafkaproto.client import AclBinding, AclOperation, ClientError, NewTopic, TopicDescription
from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import MetadataRequest, MetadataResponse
from kafkaupgrade import Assessment, Event, Goal, apply_plan, inspect_cluster, plan_upgrade


def upgrade(address: str) -> None:
    goal = Goal(release_version="4.4")
    assert_type(plan_upgrade(inspect_cluster(bootstrap_controllers=address), goal), Assessment)
    assert_type(apply_plan(goal, ["./restart"], bootstrap_controllers=address), Event)


def decode(frame: bytes, schemas: SchemaSet) -> Response:
    assert_type(kafkaproto.decode_response(frame, MetadataResponse, 12).body, MetadataResponse)
    assert_type(schemas.decode_response(frame, api_key=MetadataResponse, version=12).body, MetadataResponse)
    assert_type(kafkaproto.decode_response(frame, api_key=3, version=12).body, Message)
    assert_type(kafkaproto.decode_request(frame=frame).body, Message)
    assert_type(kafkaproto.decode(MetadataRequest, 12, frame), MetadataRequest)
    print(kafkaproto.__all__, kafkaproto.client.__all__)
    print(kafkaproto.explain_response(frame, MetadataResponse, 12))
    print(kafkaproto.decode_response(frame, MetadataResponse, 12).body.topics[0].name)
    print(kafkaproto.decode_response(frame, MetadataResponse, 12).body.topcis)  # error
    return kafkaproto.decode_response(frame, MetadataResponse, 12)


def call(admin: AdminClient) -> None:
    assert_type(admin.request(MetadataRequest(), MetadataResponse, version=12), MetadataResponse)
    assert_type(admin.describe_topics(["a"])["a"], TopicDescription | ClientError)
    admin.create_topics([NewTopic("a", configs={"retention.ms": 5}), "b"])
    admin.update_features({"metadata.version": 33})
    assert_type(AclBinding("TOPIC", "a", "User:a", "READ").operation, AclOperation)


async def call_on_trio(admin: kafkaproto.client.AdminClient) -> None:
    assert_type(await admin.request(MetadataRequest(), MetadataResponse), MetadataResponse)
    await admin.unregister_broker("1")  # error
"""


@pytest.fixture
def programs(tmp_path):
    """The text of each sample program, by its file name."""
    texts = {"typed_uses.py": TYPED_USES}
    for number, module in enumerate(LAZY_MODULES):
        names = ", ".join(import_module(module).__all__)
        texts[f"named_{number}.py"] = f"from {module} import {names}\nfrom {module} import Misspelled  {ERROR_MARK}\n"
        texts[f"star_{number}.py"] = f"from {module} import *\nprint({names})\n"
    for name, text in texts.items():
        (tmp_path / name).write_text(text, "utf-8")
    return texts


def list_marked_lines(programs):
    return {
        (name, number)
        for name, text in programs.items()
        for number, line in enumerate(text.splitlines(), 1)
        if line.endswith(ERROR_MARK)
    }


def test_the_lazy_modules_are_found():
    assert {"kafkaproto", "kafkaproto.messages", "kafkaproto.messages.decommission", "mockcontroller"} < {*LAZY_MODULES}


def test_mypy_reports_exactly_the_marked_lines(programs, tmp_path):
    options = ["--strict", "--follow-imports=silent", "--cache-dir", ROOT / ".mypy_cache/samples"]
    environment = {**os.environ, "MYPYPATH": os.pathsep.join(SEARCH_PATH)}
    command = [sys.executable, "-m", "mypy", *options, *programs]
    result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    errors = {(name, int(line)) for name, line in re.findall(r"^(\S+):(\d+): error", result.stdout, re.MULTILINE)}
    assert errors == list_marked_lines(programs), result.stdout + result.stderr


def test_pyright_reports_exactly_the_marked_lines(programs, tmp_path):
    require_program("npm")
    install = ["npm", "install", "--prefix", tmp_path, "--no-audit", "--no-fund", "--loglevel", "error", PYRIGHT]
    subprocess.run(install, check=True)
    (tmp_path / "pyrightconfig.json").write_text(json.dumps({"extraPaths": SEARCH_PATH}), "utf-8")
    command = [tmp_path / "node_modules/.bin/pyright", "--outputjson", "--pythonpath", sys.executable, *programs]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    errors = {
        (Path(diagnostic["file"]).name, diagnostic["range"]["start"]["line"] + 1)
        for diagnostic in json.loads(result.stdout)["generalDiagnostics"]
    }
    assert errors == list_marked_lines(programs), result.stdout

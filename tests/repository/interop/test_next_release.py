"""Rehearses the import of the next Kafka release in a copy of the source tree, with the newest release's jars.

The rehearsal omits ``scripts.import_release.config_history``, which starts two JVMs for each release. The same jars
have the same configs, so it would change nothing.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.protocol.releases import release_facts, release_number
from scripts.import_release import facts
from tests.support.mocks.controller_process import MockProcess
from tests.support.paths import ROOT
from tests.support.releases import NEWEST, NEWEST_RELEASE

BIN = Path(sys.executable).parent
MAJOR, MINOR = release_number(NEWEST_RELEASE)
NEXT_RELEASE = f"{MAJOR}.{MINOR + 1}"
NEXT = f"{NEXT_RELEASE}.0"
NEXT_LEVEL = release_facts(NEWEST).latest_production_metadata_version.level + 1

UNREGISTER_AT_DEFAULT_MOCK = """
import json
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running

with running(register=["9990=4.0"]) as mock, AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
    admin.unregister_controller(9990)
    requests = [type(request.body).__name__ for request in mock.received if request.api_key == 94]
    print(json.dumps({"requests": requests, "records": [type(record).__name__ for record in mock.records]}))
"""


class SourceCopy:
    """A copy of the source tree with its own cache of releases, which runs in this virtual environment."""

    def __init__(self, directory: Path) -> None:
        self.root = directory / "source"
        self.cache = directory / "cache"
        shutil.copytree(ROOT, self.root, ignore=shutil.ignore_patterns(".*", "build", "dist"))
        self.env = {
            "PYTHONPATH": os.pathsep.join([str(self.root), str(self.root / "server"), str(self.root / "tools")]),
            # Otherwise `python -m` would prefer the packages in the working directory.
            "PYTHONSAFEPATH": "1",
            "KAFKAPROTO_CACHE": str(self.cache),
            "MAKEFLAGS": "",
        }

    def run(self, *command: str | Path, exit_code: int = 0) -> str:
        """Run a command, check its exit code, and return its output."""
        env = os.environ | self.env
        result = subprocess.run(command, cwd=self.root, env=env, capture_output=True, text=True, check=False)
        assert result.returncode == exit_code, result.stdout + result.stderr
        return result.stdout


def cache_jars_as_next_release(cache: Path) -> None:
    lib = cache / f"kafka-{NEXT}" / "lib"
    lib.mkdir(parents=True)
    for jar in KafkaDistribution.fetch(NEWEST).jars:
        (lib / jar.name.replace(NEWEST, NEXT)).symlink_to(jar)


def add_production_level(facts_file: Path) -> None:
    """Give the release a stable metadata.version, which a real one has and the renamed jars lack."""
    document = json.loads(facts_file.read_text("utf-8"))
    levels = [level for level in document["metadata_versions"] if level["production"]]
    next_level = levels[-1] | {"level": NEXT_LEVEL, "version": f"{NEXT_RELEASE}-IV0", "release": NEXT_RELEASE}
    document["metadata_versions"] = [*levels, next_level]
    facts_file.write_text(facts.render(document), "utf-8")


@pytest.fixture(scope="module")
def source(kafka_tools, tmp_path_factory) -> SourceCopy:
    """The source tree after the import and ``make generate``."""
    kafka_tools(NEWEST)
    source = SourceCopy(tmp_path_factory.mktemp("next-release"))
    cache_jars_as_next_release(source.cache)
    source.run(sys.executable, "-m", "scripts.import_release", NEXT)
    add_production_level(source.root / f"schemas/releases/kafka-{NEXT}.json")
    source.run("make", "--assume-old=setup", "generate", f"BIN={BIN}")
    return source


def test_import_replaces_the_bundled_definitions_and_config_facts(source):
    assert [path.name for path in source.root.glob("schemas/kafka-*")] == [f"kafka-{NEXT}"]
    assert [path.name for path in source.root.glob("schemas/releases/configs-*")] == [f"configs-{NEXT}.json"]
    assert f"Kafka {NEXT}" in (source.root / "kafkaproto/protocol/api_keys.py").read_text("utf-8")


def test_default_mock_has_the_new_level(source):
    with MockProcess(env=source.env) as mock:
        address = mock.ready["bootstrap_controller"]
        features = source.run(BIN / "kafka-features", "--bootstrap-controller", address, "describe")

    assert f"FinalizedVersionLevel: {NEXT_RELEASE}-IV0" in features


def test_mock_broker_defaults_to_the_new_release(source):
    words = source.run(BIN / "mock-broker", "--help").split()

    assert f"default: {NEXT_RELEASE} " in " ".join(words)


def test_long_tests_run_the_new_release(source):
    listing = source.run("make", "--assume-old=setup", "long", f"BIN={BIN}")

    assert f"RELEASES='{NEXT} " in listing


def test_key_94_has_the_messages_of_kip_1312(source):
    observed = json.loads(source.run(sys.executable, "-c", UNREGISTER_AT_DEFAULT_MOCK))

    assert observed["requests"] == ["UnregisterControllerRequest"]
    assert "UnregisterControllerRecord" in observed["records"]


def test_plan_installs_and_finalizes_the_new_release(source):
    nodes = ",".join(f"{node_id}={NEWEST_RELEASE}" for node_id in (1, 2, 3))
    with MockProcess("--nodes", nodes, env=source.env) as mock:
        options = ["--bootstrap-controller", mock.ready["bootstrap_controller"], "--release-version", NEXT_RELEASE]
        # Finalizing is blocked until the nodes have been restarted.
        report = json.loads(source.run(BIN / "kafka-upgrade", "plan", *options, "--format", "json", exit_code=1))

    restart_step, finalize_step = report["plan"]
    assert report["ready"] is True
    assert [restart["recommendedVersion"] for restart in restart_step["restarts"]] == [NEXT] * 3
    assert finalize_step["updates"] == [{"feature": "metadata.version", "level": NEXT_LEVEL}]
    assert finalize_step["safe"] is True


def test_quick_tests_fail_until_the_upgrade_notes_are_entered(source):
    test = "tests/upgrade/checks/test_upgrade_notes.py::test_each_imported_release_has_notes"

    output = source.run(sys.executable, "-m", "pytest", test, exit_code=1)

    assert f"upgrade notes of Kafka {NEXT} to scripts/upgrade_notes.toml" in output

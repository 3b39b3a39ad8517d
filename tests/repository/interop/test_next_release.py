"""Rehearses the import of the next Kafka release in a copy of the source tree.

The release has the newest one's classes, with the changes of ``tests.support.next_release``.

The rehearsal omits ``scripts.import_release.config_history``, which starts two JVMs for each release. The same jars
have the same configs, so it would change nothing.
"""

from __future__ import annotations

import json
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from kafkaproto.messages import ApiVersionsRequest
from tests.repository.next_release_import import BIN, SourceCopy, import_next_release
from tests.support.mocks.controller_process import MockProcess
from tests.support.next_release import NEXT, NEXT_FEATURE, NEXT_LEVEL
from tests.support.releases import NEWEST, NEWEST_RELEASE, NEXT_RELEASE
from tests.support.seeding import build_ordinary_environment

UNREGISTER_AT_NEWEST_MOCK = """
import json
from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import RELEASES
from mockcontroller import running

with (
    running(release=RELEASES[-1], register=["9990=4.0"]) as mock,
    AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
):
    admin.unregister_controller(9990)
    requests = [type(request.body).__name__ for request in mock.received if request.api_key == 94]
    records = [type(record).__name__ for record in mock.records]
    api_versions = sorted({request.api_version for request in mock.received if request.api == "ApiVersions"})
    print(json.dumps({"requests": requests, "records": records, "api_versions": api_versions}))
"""


@pytest.fixture(scope="module")
def source(kafka_tools, tmp_path_factory) -> SourceCopy:
    """The source tree after the import and ``make generate``."""
    kafka_tools(NEWEST)
    return import_next_release(tmp_path_factory.mktemp("next-release"))


@pytest.mark.soak_only
def test_only_the_few_quick_tests_fail_that_ask_for_new_measurements(source, tmp_path):
    report = tmp_path / "report.xml"
    options = ["-q", "--tb=short", "-m", "not extended", "-n", "auto", "--dist=loadfile", f"--junitxml={report}"]
    environment = build_ordinary_environment() | source.env | {"PYTHONSAFEPATH": ""}

    result = subprocess.run([sys.executable, "-m", "pytest", *options], cwd=source.root, env=environment, check=False)

    (suite,) = ElementTree.parse(report).iter("testsuite")
    assert result.returncode in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
    assert int(suite.get("failures")) + int(suite.get("errors")) <= 15


def test_import_replaces_the_bundled_definitions_and_config_facts(source):
    assert [path.name for path in source.root.glob("schemas/kafka-*")] == [f"kafka-{NEXT}"]
    assert [path.name for path in source.root.glob("schemas/releases/configs-*")] == [f"configs-{NEXT}.json"]
    assert f"Kafka {NEXT}" in (source.root / "kafkaproto/protocol/api_keys.py").read_text("utf-8")


@pytest.mark.parametrize(
    ("options", "level"),
    [(["--release", NEXT_RELEASE], f"{NEXT_RELEASE}-IV0"), ([], "4.4-IV2")],
    ids=["new", "default"],
)
def test_mock_has_the_new_level_only_if_it_is_asked_for(source, options, level):
    with MockProcess(*options, env=source.env) as mock:
        address = mock.ready["bootstrap_controller"]
        features = source.run(BIN / "kafka-features", "--bootstrap-controller", address, "describe")

    assert f"FinalizedVersionLevel: {level}" in features


def test_mock_broker_offers_the_new_release(source):
    words = source.run(BIN / "mock-broker", "--help").split()

    assert f"4.0 to {NEXT_RELEASE}; default: 4.4 " in " ".join(words)


def test_long_tests_run_the_new_release(source):
    program = "from tests.support import releases; releases.IS_SOAK = True; print(*releases.list_tested_versions(None))"

    assert source.run(sys.executable, "-c", program).startswith(f"{NEXT} ")


def test_key_94_has_the_messages_of_kip_1312(source):
    observed = json.loads(source.run(sys.executable, "-c", UNREGISTER_AT_NEWEST_MOCK))

    assert observed["requests"] == ["UnregisterControllerRequest"]
    assert "UnregisterControllerRecord" in observed["records"]


def test_headers_and_versions_of_the_new_release_work(source):
    """These tests take their versions from the newest release. One opens with the highest ApiVersions."""
    tests = [
        "tests/client/admin/test_connection.py",
        "tests/codec/messages/test_fast_back_ends.py",
        "tests/mock/listener/test_later_headers.py",
    ]

    assert " passed" in source.run(sys.executable, "-m", "pytest", *tests)


def test_admin_client_opens_without_a_retry(source):
    observed = json.loads(source.run(sys.executable, "-c", UNREGISTER_AT_NEWEST_MOCK))

    assert observed["api_versions"] == [ApiVersionsRequest.schema().valid_versions.highest]


def test_plan_installs_and_finalizes_the_new_release(source):
    nodes = ",".join(f"{node_id}={NEWEST_RELEASE}" for node_id in (1, 2, 3))
    with MockProcess("--nodes", nodes, env=source.env) as mock:
        options = ["--bootstrap-controller", mock.ready["bootstrap_controller"], "--release-version", NEXT_RELEASE]
        # Finalizing is blocked until the nodes have been restarted.
        report = json.loads(source.run(BIN / "kafka-upgrade", "plan", *options, "--format", "json", exit_code=1))

    restart_step, finalize_step = report["plan"]
    assert report["ready"] is True
    assert [restart["recommendedVersion"] for restart in restart_step["restarts"]] == [NEXT] * 3
    assert finalize_step["updates"] == [
        {"feature": "metadata.version", "level": NEXT_LEVEL},
        {"feature": NEXT_FEATURE, "level": 1},
    ]
    assert finalize_step["safe"] is True


def test_quick_tests_fail_until_the_upgrade_notes_are_entered(source):
    test = "tests/upgrade/checks/test_upgrade_notes.py::test_each_imported_release_has_notes"

    output = source.run(sys.executable, "-m", "pytest", test, exit_code=1)

    assert f"upgrade notes of Kafka {NEXT} to scripts/upgrade_notes.toml" in output

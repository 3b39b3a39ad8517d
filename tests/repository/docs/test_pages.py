"""The examples of the manual run, and print what the pages show."""

from __future__ import annotations

import logging
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from mockcontroller import running, running_cluster
from mockcontroller.decisions.configs import loggers
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader, find_files, has_examples, read_manual
from tests.support.mocks.control_port import control_port
from tests.support.paths import ROOT
from tests.support.programs import require_program
from tests.support.recordings.captures import load_capture
from tests.support.upgrade.logs import RECORDED_LOG

pytestmark = pytest.mark.extended


TESTED_ELSEWHERE = {
    "docs/guides/installing.md": "repository/interop/test_installing.py",
    "docs/guides/upgrades/connecting.md": "upgrade/interop/test_upgrade_guide.py",
    "docs/guides/upgrades/upgrading.md": "upgrade/interop/test_upgrade_guide.py",
    "docs/guides/upgrades/statefulsets.md": "upgrade/kubernetes/guide.py",
    "docs/guides/upgrades/rehearsal.md": "interop/test_rehearsals.py",
    "docs/guides/testing/setups.md": "interop/test_real_brokers_option.py",
    "docs/guides/testing/real-brokers.md": "interop/test_other_languages.py",
    "docs/guides/testing/broker-faults.md": "interop/test_real_brokers_option.py",
    "docs/guides/testing/operator.md": "repository/docs/test_pages.py",
    "docs/guides/testing/confirming.md": "interop/test_own_quorum.py",
    "docs/guides/testing/delivery.md": "everyfault/interop/test_delivery.py",
    "docs/guides/testing/input-and-frameworks.md": "everyfault/interop/test_delivery.py",
    "docs/guides/testing/java.md": "interop/test_other_languages.py",
    "docs/guides/testing/go.md": "interop/test_other_languages.py",
    "docs/guides/testing/nodejs.md": "interop/test_other_languages.py",
    "docs/guides/libraries/fixtures.md": "interop/test_other_languages.py",
    "docs/guides/forks/schema-overlays.md": "mock/node/test_overlay_adapter.py",
    "docs/reference/control.md": "interop/test_other_languages.py",
}
"""The pages whose examples need a setup of their own, each with the module that runs them."""

READERS_CLUSTERS = {
    "docs/guides/upgrades/stale-controller.md": {
        "nodes": "1=3.9/vanilla",
        "quorum": "static",
        "metadata_version": "3.7",
        "register": "9990=3.7",
    },
    "docs/guides/upgrades/voters.md": {"scenario": "changed-disk"},
    "docs/guides/upgrades/dynamic-quorum.md": {"scenario": "static-to-dynamic"},
}
"""The pages that use the reader's own cluster, each with the options of a mock that stands in for it."""

TRAFFIC_PAGE = "docs/guides/libraries/traffic.md"
CLIENTS_PAGE = "docs/guides/upgrades/clients.md"
PAGES_WITH_EXAMPLES = {name for name, text in read_manual().items() if has_examples(text)}
SELF_CONTAINED_PAGES = sorted(PAGES_WITH_EXAMPLES - {*TESTED_ELSEWHERE, *READERS_CLUSTERS, TRAFFIC_PAGE, CLIENTS_PAGE})


@pytest.fixture
def metadata_directory(tmp_path: Path) -> None:
    """The directory of a cluster that a reader may have, which pages call /var/lib/kafka/metadata."""
    with running(data_dir=tmp_path / "metadata", metadata_version="3.9", register="9990=4.0"):
        pass


def replace_kafkas_tools(page: str) -> str:
    """Follow the README as a reader without Java does. repository/interop/test_readme.py runs it as it stands."""
    page = re.sub(r"\$ real-kafka \S+ kafka-cluster", "$ kafka-cluster", page)
    page = re.sub(r"\S+\.ControllerIdNotRegisteredException:", "… CONTROLLER_ID_NOT_REGISTERED (136) …:", page)
    return re.sub(r"\S+\.InvalidRequestException:", "… INVALID_REQUEST (42) …:", page)


@pytest.mark.usefixtures("metadata_directory")
@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=pytest.mark.core) if name == "README.md" else name for name in SELF_CONTAINED_PAGES],
)
def test_examples_print_what_the_page_shows(name: str, tmp_path: Path) -> None:
    page = (ROOT / name).read_text("utf-8").replace("/var/lib/kafka/", "")
    page = replace_kafkas_tools(page)
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


@pytest.mark.parametrize(("name", "module"), TESTED_ELSEWHERE.items())
def test_page_with_its_own_setup_is_named_by_its_test(name: str, module: str) -> None:
    assert name in PAGES_WITH_EXAMPLES
    assert Path(name).stem in (ROOT / "tests" / module).read_text("utf-8")


@pytest.mark.parametrize(("name", "options"), READERS_CLUSTERS.items())
def test_operator_examples_work_with_a_mock_as_the_readers_cluster(name: str, options: dict, tmp_path: Path) -> None:
    page = (ROOT / name).read_text("utf-8")
    (tmp_path / "admin.properties").touch()
    with running_cluster(**options) as cluster, Session(tmp_path) as session:
        Reader(tmp_path, session).read(page.replace("kafka1:9093", cluster.bootstrap))


def test_examples_on_old_clients_work_with_a_recorded_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # The mock has none of Kafka's loggers.
    request_logger = logging.getLogger("kafka.request.logger")
    monkeypatch.setattr(loggers, "list_loggers", lambda: {request_logger.name: request_logger})
    (tmp_path / "kafka-request.log").write_bytes(RECORDED_LOG.read_bytes())
    (tmp_path / "admin.properties").touch()
    page = (ROOT / CLIENTS_PAGE).read_text("utf-8")
    with running_cluster(nodes="1=3.9", broker_listen="127.0.0.1:0") as cluster, Session(tmp_path) as session:
        page = page.replace("kafka1:9092", cluster.bootstrap_server)
        Reader(tmp_path, session).read(page.replace("kafka1:9093", cluster.bootstrap))

    assert request_logger.level == logging.WARNING, "the guide must end the log"


def test_guide_to_testing_an_operator_works_beside_the_examples(tmp_path: Path) -> None:
    require_program("curl")
    require_program("jq")
    shutil.copytree(ROOT / "examples", tmp_path, dirs_exist_ok=True)
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read((ROOT / "docs/guides/testing/operator.md").read_text("utf-8"))


@pytest.mark.parametrize("release", ["3.9", "4.2"])
def test_example_operator_passes_on_the_mock_of_an_older_release(release: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KAFKA_RELEASE", release)
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-m", "not extended", "examples"]

    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert result.returncode == 0, result.stdout


def test_rehearsal_of_a_roll_works_on_mock_nodes(tmp_path: Path) -> None:
    _, _, section = (ROOT / "docs/guides/upgrades/rehearsal.md").read_text("utf-8").partition("## Rehearse the roll")
    assert has_examples(section)
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(section)

    with control_port() as port:
        cluster_id = port.start_cluster(nodes="1=4.3")["id"]
        port.request("POST", f"/clusters/{cluster_id}/nodes/1/kill")
        restart = subprocess.run(["sh", "restart-mock", port.url, "1", "keep"], cwd=tmp_path, check=False)
    assert restart.returncode == 0, "COMMAND must also start a node that is down"


def test_example_of_a_patch_release_restarts_each_node(tmp_path: Path) -> None:
    (tmp_path / "admin.properties").touch()
    command = find_files(read_manual()["docs/guides/upgrades/upgrading.md"])["patch.sh"]
    command = command.replace("--restart-all", "--restart-all --dry-run --host 1=kafka1,2=kafka2,3=kafka3")
    restarts = "".join(f"  node {node}: sh, with {{node_id}}={node} {{host}}=kafka{node}\n" for node in (2, 3, 1))
    with running_cluster(nodes="1=4.2,2=4.2,3=4.2") as cluster, Session(tmp_path) as session:
        command = command.replace("kafka1:9093,kafka2:9093,kafka3:9093", cluster.bootstrap)
        Reader(tmp_path, session).read(f"```console\n$ {command}…\n{restarts}…\n$ echo $?\n0\n```")


def test_traffic_examples_print_what_the_page_shows(tmp_path: Path) -> None:
    """The section on Wireshark is left to the interop tests."""
    (tmp_path / "broker-start.pcap").write_bytes(load_capture("broker-start.pcap"))
    page, _, _ = (ROOT / TRAFFIC_PAGE).read_text("utf-8").partition("## In Wireshark")
    assert has_examples(page)
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


@pytest.mark.parametrize(
    "page",
    [
        pytest.param(
            "```console\n$ kafkaproto encode UnregisterControllerRequest 0 '{\"controllerId\": 1}'\n0000000200\n```",
            id="command with other output",
        ),
        pytest.param("```pycon\n>>> 1 + 1\n3\n```", id="expression with another value"),
        pytest.param("```python\nassert 1 + 1 == 3\n```", id="failing program"),
        pytest.param("```python\ndef test_sum():\n    assert 1 + 1 == 3\n```", id="failing test"),
        pytest.param("```sh\nfalse\ntrue\n```", id="script that fails before its last line"),
    ],
)
def test_incorrect_example_fails_in_each_kind_of_block(page: str, tmp_path: Path) -> None:
    with Session(tmp_path) as session, pytest.raises(AssertionError):
        Reader(tmp_path, session).read(page)

"""The examples in README.md and under docs run, and print what the pages show.

docs/explain.md has tests of its own, since the command writes its outputs.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from mockcontroller import running
from tests.golden.captures import load_capture

from .console import ROOT, Session
from .pages import Reader

# For each page, the commands that it must show. The comments are ids from docs/requirements.md.
REQUIRED_COMMANDS = {
    "README.md": ("make serve", "kafka-cluster", "kafka-upgrade plan", "mock-controller every-fault"),
    # L1
    "docs/brokers.md": ("mock-controller --broker-listen", "kafka-cluster", "kafka-configs"),
    # L3
    "docs/admin-client.md": (),
    "docs/checking-a-fork.md": ("kafkaproto check-fork",),
    "docs/codec.md": (),
    "docs/connecting.md": ("kafka-cluster", "kafka-features"),
    # C3–C8
    "docs/config-validation.md": ("kafka-configs", "kafka-features", "mock-broker", "mock-controller", "kafka-storage"),
    # D1, D16, D18, S3
    "docs/decommissioning.md": (
        "kafka-cluster decommission-controller",
        "kafka-cluster unregister-controller",
        "kafka-upgrade plan",
    ),
    "docs/upgrading.md": (
        "kafka-upgrade check",
        "kafka-upgrade plan",
        "mock-controller explain-upgrade",
    ),
    "docs/applying.md": ("kafka-upgrade apply",),
    "docs/gates.md": ("kafka-upgrade ok-to-stop", "kafka-upgrade health"),
    # P3
    "docs/every-fault.md": ("mock-controller every-fault",),
    # P1
    "docs/faults.md": ("mock-controller --register", "kafka-cluster"),
    "docs/mock-controller.md": ("mock-controller --from", "mock-controller --nodes"),
    # L2–L4
    "docs/authentication.md": ("kafka-cluster",),
    "docs/security.md": ("mock-controller --tls auto", "mock-controller --config", "kafka-cluster"),
    "docs/testing.md": (),
    "docs/tools.md": ("kafka-cluster", "kafka-features", "kafka-metadata-quorum", "mock-broker", "kafkaproto decode"),
}


@pytest.fixture
def metadata_directory(tmp_path: Path) -> None:
    """The directory of a cluster that a reader may have, which pages call /var/lib/kafka/metadata."""
    with running(data_dir=tmp_path / "metadata", metadata_version="3.9", register="9990=4.0"):
        pass


@pytest.mark.usefixtures("metadata_directory")
@pytest.mark.parametrize("name", REQUIRED_COMMANDS)
def test_examples_print_what_the_page_shows(name: str, tmp_path: Path) -> None:
    page = (ROOT / name).read_text("utf-8").replace("/var/lib/kafka/", "")
    # This project's tool prints the same and needs no Java. tests/interop/test_readme.py runs Kafka's own.
    page = page.replace("$ real-kafka 4.4.0 kafka-cluster ", "$ kafka-cluster ")
    for command in REQUIRED_COMMANDS[name]:
        assert re.search(rf"^\$ {command}\b", page, re.MULTILINE), f"the page does not show {command}"
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


def test_traffic_examples_print_what_the_page_shows(tmp_path: Path) -> None:
    """The section on Wireshark is left to the interop tests."""
    for name in ("broker-start.pcap", "nat-vxlan-proxy.pcap"):
        (tmp_path / name).write_bytes(load_capture(name))
    page, _, _ = (ROOT / "docs" / "traffic.md").read_text("utf-8").partition("## In Wireshark")
    assert page.count("$ kafkaproto explain ") == 5, "the page has five examples before the section on Wireshark"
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

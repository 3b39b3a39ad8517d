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

PAGES = {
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
        "kafka-upgrade ok-to-stop",
        "mock-controller explain-upgrade",
    ),
    # P3
    "docs/every-fault.md": ("mock-controller every-fault",),
    # P1
    "docs/faults.md": ("mock-controller --register", "kafka-cluster"),
    "docs/mock-controller.md": ("mock-controller --from", "mock-controller --nodes"),
    # L2–L4
    "docs/security.md": ("mock-controller --tls auto", "mock-controller --config", "kafka-cluster"),
    "docs/testing.md": (),
    "docs/tools.md": ("kafka-cluster", "kafka-features", "kafka-metadata-quorum", "mock-broker", "kafkaproto decode"),
}
"""For each page, the commands that it must show. The comments are ids from docs/requirements.md."""


@pytest.fixture
def metadata(tmp_path: Path) -> None:
    """The directory of a cluster that a reader may have, which pages call /var/lib/kafka/metadata."""
    with running(data_dir=tmp_path / "metadata", metadata_version="3.9", register="9990=4.0"):
        pass


@pytest.mark.usefixtures("metadata")
@pytest.mark.parametrize("name", PAGES)
def test_examples_print_what_the_page_shows(name: str, tmp_path: Path) -> None:
    page = (ROOT / name).read_text("utf-8").replace("/var/lib/kafka/", "")
    # This project's tool prints the same and needs no Java. tests/interop/test_readme.py runs Kafka's own.
    page = page.replace("$ real-kafka 4.4.0 kafka-cluster ", "$ kafka-cluster ")
    assert [command for command in PAGES[name] if not re.search(rf"^\$ {command}\b", page, re.MULTILINE)] == []
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


def test_traffic_examples_print_what_the_page_shows(tmp_path: Path) -> None:
    """The section on Wireshark is left to the interop tests."""
    for name in ("broker-start.pcap", "nat-vxlan-proxy.pcap"):
        (tmp_path / name).write_bytes(load_capture(name))
    page, _, _ = (ROOT / "docs" / "traffic.md").read_text("utf-8").partition("## In Wireshark")
    assert page.count("$ kafkaproto explain ") == 5
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read(page)


@pytest.mark.parametrize(
    "page",
    [
        "```console\n$ kafkaproto encode UnregisterControllerRequest 0 '{\"controllerId\": 1}'\n0000000200\n```",
        "```pycon\n>>> 1 + 1\n3\n```",
        "```python\nassert 1 + 1 == 3\n```",
        "```python\ndef test_sum():\n    assert 1 + 1 == 3\n```",
        "```sh\nfalse\ntrue\n```",
    ],
)
def test_incorrect_example_fails_in_each_kind_of_block(page: str, tmp_path: Path) -> None:
    with Session(tmp_path) as session, pytest.raises(AssertionError):
        Reader(tmp_path, session).read(page)

"""Tests the arguments of ``inspect_cluster``, the library function behind ``kafka-upgrade``."""

import pytest

from kafkaupgrade import inspect_cluster
from mockcontroller import running
from tests.support.upgrade.kafka_upgrade_runs import shorten_waits


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    shorten_waits(monkeypatch)


def test_library_takes_a_list_of_addresses_and_a_single_file(tmp_path):
    path = tmp_path / "server.properties"
    path.write_text("node.id=3000\nnum.replica.fetchers=0")
    with running(node_id=3000) as mock:
        facts = inspect_cluster(bootstrap_controllers=[mock.bootstrap], server_properties=path)
    assert facts.static_configs[3000].next["num.replica.fetchers"] == "0"

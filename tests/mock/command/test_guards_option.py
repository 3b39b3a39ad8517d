"""Tests the ``guards`` option, which selects the checks before a controller is unregistered."""

from __future__ import annotations

import pytest

from kafkaproto.tools.kafka import kafka_cluster
from mockcontroller import running


@pytest.mark.parametrize(
    ("options", "code"),
    [pytest.param({}, 0, id="Kafka 4.4"), pytest.param({"guards": "live"}, 1, id="Kafka after 4.4")],
)
def test_vanilla_node_rejects_unregistering_a_voter_only_with_the_live_guard(options, code):
    with running(behaviour="vanilla", voters="3000,3001", register="3001=4.4", **options) as mock:
        assert kafka_cluster.main(["unregister-controller", "-C", mock.bootstrap, "--id", "3001"]) == code

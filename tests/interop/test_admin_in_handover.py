"""The mock shows the hang of Java's admin client after a handover, which docs/dev/upstream-defects.md describes."""

from __future__ import annotations

import pytest

from mockcontroller.testing.plugin import GetKafkaTools, MakeMockCluster
from tests.support.real_kafka.java_programs import run_java

DEFECTIVE_RELEASE = "4.4.0"


@pytest.mark.parametrize(
    ("leaderless_ms", "settings", "outcome"),
    [
        pytest.param(3000, [], "TimeoutException", id="hang"),
        pytest.param(3000, ["metadata.max.age.ms=500"], "2", id="workaround"),
        pytest.param(0, [], "2", id="no time without a leader"),
    ],
)
def test_client_that_has_seen_no_leader_finds_none_until_its_metadata_expires(
    make_mock_cluster: MakeMockCluster,
    kafka_tools: GetKafkaTools,
    leaderless_ms: int,
    settings: list[str],
    outcome: str,
) -> None:
    # The removed leader names itself for a fetch timeout, which must be much shorter than the handover.
    cluster = make_mock_cluster(
        nodes="1=4.4,2=4.4,3=4.4", leaderless_ms=leaderless_ms, controller_quorum_fetch_timeout_ms=200
    )
    properties = [f"bootstrap.controllers={cluster.bootstrap}", *settings]

    same_client, new_client = run_java(kafka_tools(DEFECTIVE_RELEASE), "LeaderRemoval.java", properties)

    assert (same_client, new_client) == (outcome, "2")

"""Upgrades healthy clusters with ``apply`` and ``apply --finalize``, given only one node's address."""

from __future__ import annotations

from tests.support.releases import NEWEST_RELEASE

from .levels import LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, STALE_ID
from .planner import request_plan
from .upgrade import under_load

SEPARATE_ROLES = {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER, 4: BROKER, 5: BROKER, 6: BROKER}
_OLD = "3.9"
_TARGET = NEWEST_RELEASE
_PASSWORD_CONFIG = "listener.name.client.ssl.key.password"
_PASSWORD = "not-for-any-output"


def check_separate_roles(cluster):
    """Three controllers and three brokers restart once each."""
    cluster.boot(_OLD, SEPARATE_ROLES)
    cluster.topics.create("orders", {MIN_ISR: "2"})
    executor = _upgrade(cluster, "--bootstrap-server", cluster.nodes[4].broker_address)
    assert executor.list_events("refused") == []


def check_combined_nodes(cluster):
    """Three combined nodes restart once each, and a stale registration is removed."""
    cluster.boot(_OLD, {1: COMBINED, 2: COMBINED, 3: COMBINED})
    cluster.add_stale_registration(STALE_ID, release=_OLD)
    cluster.topics.create("orders", {MIN_ISR: "2"})
    executor = _upgrade(cluster, "--bootstrap-controller", cluster.nodes[1].bootstrap)
    assert executor.list_events("refused") == []
    assert STALE_ID not in cluster.probe.read_metadata().loaded.image.registrations


def check_kept_configs(cluster):
    """No kind of config raises a false alarm, not even one that the new release has removed."""
    cluster.settings |= {
        "log.retention.hours": "1000",
        "log.cleanup.policy": "delete",
        "ssl.enabled.protocols": "TLSv1.2, TLSv1.3",
        "ssl.truststore.password": _PASSWORD,
        "offsets.commit.required.acks": "-1",
        "example.plugin.option": "on",
    }
    cluster.boot(_OLD, {1: CONTROLLER, 2: BROKER})
    cluster.topics.create("orders")
    cluster.shell.alter_configs(
        "--entity-type brokers --entity-default",
        "log.retention.ms=-1,num.io.threads=3,compression.type=lz4,log.message.downconversion.enable=false",
    )
    cluster.shell.alter_configs(
        "--broker 2",
        "log.retention.ms=9000000000,leader.replication.throttled.rate=90000000,"
        "log.message.timestamp.difference.max.ms=86400000,"
        f"listener.name.client.max.connections=500,{_PASSWORD_CONFIG}={_PASSWORD}",
    )
    executor = _upgrade(cluster, "--bootstrap-controller", cluster.nodes[1].bootstrap)
    hidden_names = {name for event in executor.list_events("compared") for name in event["notCompared"]}
    assert {_PASSWORD_CONFIG, "ssl.truststore.password"} <= hidden_names
    assert _PASSWORD not in str(executor.events)


def _upgrade(cluster, *source):
    """Upgrade the cluster in two runs, and return the executor."""
    options = ["--release-version", _TARGET, *source, "--stable-for", "2"]
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply(*options)
        assert (ending["event"], ending.get("hold"), ending["exitCode"]) == ("held", "finalization", 0), ending
        assert cluster.probe.read_level("metadata.version") == LEVEL_3_9_IV0
        ending = executor.apply(*options, "--finalize")
        assert ending["event"] == "completed", ending
    assert sorted(executor.list_touched_ids()) == list(cluster.nodes)
    assert {node.release for node in cluster.nodes.values()} == {_TARGET}
    assert cluster.probe.read_level("metadata.version") > LEVEL_3_9_IV0
    assert request_plan(cluster, _TARGET)["plan"] == []
    return executor


ROLLOUT_CHECKS = {
    "apply-separate-roles": check_separate_roles,
    "apply-combined-nodes": check_combined_nodes,
    "apply-kept-configs": check_kept_configs,
}

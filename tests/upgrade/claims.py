"""Confirms on real nodes what the hazard tables and the scenario pages claim."""

from __future__ import annotations

import shutil
from functools import partial

import pytest

from kafkaproto.protocol.releases import REGISTERING_RELEASES, RELEASES, is_since
from kafkaproto.uuids import uuid_to_text
from mockcontroller.decisions import release_changes as changes
from mockcontroller.upgrade.released.bounds import BOUNDS
from tests.interop.real_kafka import NodeFailedError
from tests.interop.secured import jaas

from .node import BOOTSTRAP_SERVERS, CONTROLLER, VOTERS
from .planner import ask_binaries, explain
from .polling import eventually

_VALIDATOR = "org.apache.kafka.common.security.oauthbearer.{}OAuthBearerValidatorCallbackHandler"


def _previous(release):
    return REGISTERING_RELEASES[REGISTERING_RELEASES.index(release) - 1]


def _check_fatal(cluster, release, logged, *, binaries_know=True):
    """The reports predict that the node does not start with this release, and it does not."""
    assert {"config", "level-floor"} & {obstacle["cause"] for obstacle in explain(cluster, release)["obstacles"]}
    if binaries_know:
        assert ask_binaries(cluster, release)[0] == "failed"
    with pytest.raises(NodeFailedError):
        cluster.restart(1, release)
    assert logged in cluster.nodes[1].log()


def bound(name, cluster):
    rule = BOUNDS[name]
    of_topic = name == "segment.bytes"
    value = str(-1 if rule.replacement else rule.lowest - 1)
    cluster.boot(_previous(rule.release), settings={1: {} if of_topic else {name: value}})
    if of_topic:
        cluster.topics.create("orders", {name: value})
    _check_fatal(cluster, rule.release, f"Invalid value {value} for configuration {name}")


def empty_entry(name, cluster):
    cluster.boot("4.1")
    cluster.restart(1, changes={name: f"{cluster.nodes[1].settings[name]},"})
    _check_fatal(cluster, "4.2", f"'{name}' values must not be empty")


def wildcard_voter(cluster):
    """Below 3.7-IV0 the controller does not register, which it could not do at that address."""
    (node,) = cluster.define("3.7", [CONTROLLER], level="3.6")
    node.settings[VOTERS] = f"1@0.0.0.0:{node.port}"
    cluster.start_all()
    _check_fatal(cluster, "3.8", "0.0.0.0")


def inter_broker_listener(cluster):
    cluster.boot("3.9", [CONTROLLER], settings={1: {"inter.broker.listener.name": cluster.listener}})
    _check_fatal(cluster, "4.0", "inter.broker.listener.name")


def old_record(cluster):
    cluster.boot("3.9", level="3.3-IV2")
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0
    _check_fatal(cluster, "4.0", "featureLevel=6")


def no_metadata_version(cluster):
    """A 4.2 controller on a directory that 4.4 formatted never writes the levels to its log."""
    node = cluster.add(1, "4.4", CONTROLLER)
    node.settings[BOOTSTRAP_SERVERS] = node.endpoint
    node.storage_options = ["--standalone", "--release-version", "4.0"]
    node.prepare()
    cluster.restart(1, "4.2")
    cluster.register(11, "4.0")
    report = explain(cluster, "4.2")
    assert report["verdict"].startswith("Upgrade from 25 (4.0-IV3) to 29 (4.2-IV1): blocked by 1 ")
    assert "the log has no metadata.version" in report["notChecked"][0]


def oauth(release, package, logged, cluster, *, allow_url=True):
    keys = cluster.directory / "jwks.json"
    keys.write_text('{"keys": []}')
    prefix = "listener.name.oauth.oauthbearer."
    cluster.boot(_previous(release))
    node = cluster.nodes[1]
    node.jvm_options = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keys.as_uri()}"] * allow_url
    settings = {
        "listeners": f"{node.settings['listeners']},OAUTH://{node.host}:0",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,OAUTH:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        f"{prefix}sasl.jaas.config": jaas("oauthbearer.OAuthBearer", ""),
        f"{prefix}sasl.server.callback.handler.class": _VALIDATOR.format(package),
        changes.JWKS_URL: keys.as_uri(),
    }
    cluster.restart(1, changes=settings)
    if allow_url:
        # The expected claims are checked only when the listener starts.
        _check_fatal(cluster, release, logged, binaries_know=bool(package))
        return
    assert any(logged in warning for warning in explain(cluster, release)["warnings"])
    with pytest.raises(NodeFailedError):
        cluster.restart(1, release)
    assert logged in node.log()


def static_voter_edit(cluster):
    cluster.boot(_previous(changes.STATIC_VOTER_EDITS), [CONTROLLER] * 3, absent=[3])
    voters = {VOTERS: cluster.settings[VOTERS].rpartition(",")[0]}
    with pytest.raises(NodeFailedError):
        cluster.restart(1, changes=voters)
    cluster.restart(1, changes.STATIC_VOTER_EDITS)


def _quorum_tool(cluster, arguments):
    return cluster.run_at_controllers("kafka-metadata-quorum", arguments)


def _voters(cluster):
    return {voter.replica_id: uuid_to_text(voter.directory_id) for voter in cluster.read().quorum.voters}


def dynamic_quorum_pages(release, cluster):
    """changed-disk, scaling-up, scaling-down and lost-majority."""
    cluster.boot(release, [CONTROLLER] * 3, dynamic=True)
    node = cluster.nodes[cluster.leader_id() % 3 + 1]
    remove = f"remove-controller --controller-id {node.node_id} --controller-directory-id="
    old_disk = _voters(cluster)[node.node_id]
    node.kill()
    shutil.rmtree(node.data_folder)
    assert _quorum_tool(cluster, remove + old_disk).returncode == 0
    assert "VOTER_NOT_FOUND" in _quorum_tool(cluster, remove + old_disk).stderr

    node.storage_options = ["--no-initial-controllers"]
    node.format_data()
    add = f"--command-config {node.properties_file} add-controller"
    assert "REQUEST_TIMED_OUT" in _quorum_tool(cluster, add).stderr
    cluster.start(node)
    eventually(lambda: _quorum_tool(cluster, add).returncode == 0, "it has caught up, and is added")
    assert _voters(cluster)[node.node_id] != old_disk

    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    eventually(lambda: cluster.find_quorum() is None, "there is no leader")
    cluster.start(cluster.nodes[2])
    assert cluster.leader_id() in (1, 2)


def static_to_dynamic_page(release, cluster):
    cluster.boot(release, [CONTROLLER] * 3)
    remove = "remove-controller --controller-id 3 --controller-directory-id="
    cluster.wait_for_voters()
    cluster.run_at_controllers("kafka-features", "upgrade --feature kraft.version=1")
    if not is_since(release, changes.KRAFT_VERSION_UPGRADE):
        assert "UNSUPPORTED_VERSION" in _quorum_tool(cluster, remove + "AAAAAAAAAAAAAAAAAAAAAQ").stderr
        return
    endpoints = ",".join(node.endpoint for node in cluster.nodes.values())
    for node_id in cluster.nodes:
        cluster.restart(node_id, changes={VOTERS: None, BOOTSTRAP_SERVERS: endpoints})
    assert _quorum_tool(cluster, remove + _voters(cluster)[3]).returncode == 0


CLAIMS = {
    **{f"hazard-{name}": partial(bound, name) for name in BOUNDS},
    **{f"hazard-empty-{name}": partial(empty_entry, name) for name in ("listeners", "log.dirs")},
    "hazard-wildcard-voter": wildcard_voter,
    "hazard-inter-broker-listener": inter_broker_listener,
    "hazard-no-metadata-version": no_metadata_version,
    "hazard-old-record": old_record,
    "hazard-oauth-class": partial(oauth, "4.0", "secured.", "could not be found"),
    "hazard-oauth-url": partial(oauth, "4.0", "", "allowed.urls", allow_url=False),
    "hazard-oauth-claims": partial(oauth, "4.4", "", "sasl.oauthbearer.expected."),
    "hazard-static-voter-edit": static_voter_edit,
    **{f"pages-dynamic-{release}": partial(dynamic_quorum_pages, release) for release in RELEASES},
    **{f"pages-static-{release}": partial(static_to_dynamic_page, release) for release in RELEASES},
}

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
from tests.interop.secured import format_jaas_config

from .node import BOOTSTRAP_SERVERS, CONTROLLER, STALE_ID, VOTERS
from .planner import check_with_binaries, explain
from .polling import eventually

_VALIDATOR = "org.apache.kafka.common.security.oauthbearer.{package}OAuthBearerValidatorCallbackHandler"


def _get_previous_release(release):
    return REGISTERING_RELEASES[REGISTERING_RELEASES.index(release) - 1]


def _check_fatal(cluster, release, log_text):
    """Check that the reports predict a failed start on this release, and that the node fails with this log text."""
    _check_planner_blocks(cluster, release)
    status, _ = check_with_binaries(cluster, release)
    assert status == "failed"
    _check_start_fails(cluster, release, log_text)


def _check_planner_blocks(cluster, release):
    causes = {obstacle["cause"] for obstacle in explain(cluster, release)["obstacles"]}
    assert causes & {"config", "level-floor"}


def _check_start_fails(cluster, release, log_text):
    with pytest.raises(NodeFailedError):
        cluster.restart(1, release)
    assert log_text in cluster.nodes[1].log()


def check_bound(name, cluster):
    """A value below a config's new minimum prevents the start on the release that introduced it."""
    rule = BOUNDS[name]
    value = str(-1 if rule.replacement else rule.lowest - 1)
    old_release = _get_previous_release(rule.release)
    if name == "segment.bytes":
        # This is a topic config, while the others are server properties.
        cluster.boot(old_release)
        cluster.topics.create("orders", {name: value})
    else:
        cluster.boot(old_release, settings={1: {name: value}})
    _check_fatal(cluster, rule.release, f"Invalid value {value} for configuration {name}")


def check_empty_entry(name, cluster):
    """A trailing comma in a list config prevents the start on 4.2."""
    cluster.boot("4.1")
    cluster.restart(1, changes={name: f"{cluster.nodes[1].settings[name]},"})
    _check_fatal(cluster, "4.2", f"'{name}' values must not be empty")


def check_wildcard_voter(cluster):
    """A voter at 0.0.0.0 prevents the start on 3.8."""
    # Below 3.7-IV0 the controller does not register, which it could not do at that address.
    (node,) = cluster.define("3.7", [CONTROLLER], level="3.6")
    node.settings[VOTERS] = f"1@0.0.0.0:{node.port}"
    cluster.start_all()
    _check_fatal(cluster, "3.8", "0.0.0.0")


def check_inter_broker_listener(cluster):
    """Using the controller listener between brokers prevents the start on 4.0."""
    cluster.boot("3.9", [CONTROLLER], settings={1: {"inter.broker.listener.name": cluster.listener}})
    _check_fatal(cluster, "4.0", "inter.broker.listener.name")


def check_old_record(cluster):
    """A log that still has the record of 3.3-IV2 prevents the start on 4.0."""
    cluster.boot("3.9", level="3.3-IV2")
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0
    _check_fatal(cluster, "4.0", "featureLevel=6")


def check_missing_metadata_version(cluster):
    """A 4.2 controller on a directory that 4.4 formatted never writes the levels to its log."""
    node = cluster.add(1, "4.4", CONTROLLER)
    node.settings[BOOTSTRAP_SERVERS] = node.endpoint
    node.storage_options = ["--standalone", "--release-version", "4.0"]
    node.prepare()
    cluster.restart(1, "4.2")
    cluster.register(STALE_ID, "4.0")
    report = explain(cluster, "4.2")
    assert report["verdict"].startswith("Upgrade from 25 (4.0-IV3) to 29 (4.2-IV1): blocked by 1 ")
    assert "the log has no metadata.version" in report["notChecked"][0]


def _boot_with_oauth(cluster, release, *, package="", allow_url=True):
    """Start a node with an OAuth listener. ``package`` is the subpackage of its validator class."""
    jwks_file = cluster.directory / "jwks.json"
    jwks_file.write_text('{"keys": []}')
    prefix = "listener.name.oauth.oauthbearer."
    cluster.boot(release)
    node = cluster.nodes[1]
    if allow_url:
        node.jvm_options = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={jwks_file.as_uri()}"]
    settings = {
        "listeners": f"{node.settings['listeners']},OAUTH://{node.host}:0",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,CLIENT:PLAINTEXT,OAUTH:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        f"{prefix}sasl.jaas.config": format_jaas_config("oauthbearer.OAuthBearer", options=""),
        f"{prefix}sasl.server.callback.handler.class": _VALIDATOR.format(package=package),
        changes.JWKS_URL: jwks_file.as_uri(),
    }
    cluster.restart(1, changes=settings)


def check_oauth_class(cluster):
    """The validator class in the ``secured`` package prevents the start on 4.0."""
    _boot_with_oauth(cluster, "3.9", package="secured.")
    _check_fatal(cluster, "4.0", "could not be found")


def check_oauth_url(cluster):
    """A JWKS URL that no JVM option allows causes a warning, and prevents the start on 4.0."""
    _boot_with_oauth(cluster, "3.9", allow_url=False)
    assert any("allowed.urls" in warning for warning in explain(cluster, "4.0")["warnings"])
    _check_start_fails(cluster, "4.0", "allowed.urls")


def check_oauth_claims(cluster):
    """An OAuth listener without expected claims prevents the start on 4.4."""
    _boot_with_oauth(cluster, "4.3")
    # --kafka-home cannot detect this, because Kafka checks the claims only when the listener starts.
    _check_planner_blocks(cluster, "4.4")
    _check_start_fails(cluster, "4.4", "sasl.oauthbearer.expected.")


def check_static_voter_edit(cluster):
    """A node starts with a shortened voter list only from STATIC_VOTER_EDITS on."""
    cluster.boot(_get_previous_release(changes.STATIC_VOTER_EDITS), [CONTROLLER] * 3, absent=[3])
    voters = {VOTERS: cluster.settings[VOTERS].rpartition(",")[0]}
    with pytest.raises(NodeFailedError):
        cluster.restart(1, changes=voters)
    cluster.restart(1, changes.STATIC_VOTER_EDITS)


def _run_quorum_tool(cluster, arguments):
    return cluster.run_at_controllers("kafka-metadata-quorum", arguments)


def _read_directory_ids(cluster):
    return {voter.replica_id: uuid_to_text(voter.directory_id) for voter in cluster.read_metadata().quorum.voters}


def check_dynamic_quorum_pages(release, cluster):
    """Follow the pages changed-disk, scaling-up, scaling-down and lost-majority."""
    cluster.boot(release, [CONTROLLER] * 3, dynamic=True)
    node = cluster.nodes[cluster.follower_id()]
    old_directory_id = _read_directory_ids(cluster)[node.node_id]
    _check_voter_without_disk_is_removed(cluster, node, old_directory_id)
    _check_voter_is_added_once_running(cluster, node)
    assert _read_directory_ids(cluster)[node.node_id] != old_directory_id
    _check_lost_majority_recovers(cluster)


def _remove_voter(cluster, node_id, *, directory_id):
    arguments = f"remove-controller --controller-id {node_id} --controller-directory-id={directory_id}"
    return _run_quorum_tool(cluster, arguments)


def _check_voter_without_disk_is_removed(cluster, node, directory_id):
    node.kill()
    shutil.rmtree(node.data_folder)
    assert _remove_voter(cluster, node.node_id, directory_id=directory_id).returncode == 0
    assert "VOTER_NOT_FOUND" in _remove_voter(cluster, node.node_id, directory_id=directory_id).stderr


def _check_voter_is_added_once_running(cluster, node):
    node.storage_options = ["--no-initial-controllers"]
    node.format_data()
    add_command = f"--command-config {node.properties_file} add-controller"
    assert "REQUEST_TIMED_OUT" in _run_quorum_tool(cluster, add_command).stderr
    cluster.start(node)
    eventually(lambda: _run_quorum_tool(cluster, add_command).returncode == 0, "it has caught up, and is added")


def _check_lost_majority_recovers(cluster):
    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    eventually(lambda: cluster.find_quorum() is None, "there is no leader")
    cluster.start(cluster.nodes[2])
    assert cluster.leader_id() in (1, 2)


def _boot_and_request_dynamic_quorum(cluster, release):
    cluster.boot(release, [CONTROLLER] * 3)
    cluster.wait_for_voters()
    cluster.run_at_controllers("kafka-features", "upgrade --feature kraft.version=1")


def check_quorum_stays_static(release, cluster):
    """A release that cannot make a static quorum dynamic rejects the removal of a voter."""
    _boot_and_request_dynamic_quorum(cluster, release)
    assert "UNSUPPORTED_VERSION" in _remove_voter(cluster, 3, directory_id="AAAAAAAAAAAAAAAAAAAAAQ").stderr


def check_static_to_dynamic_page(release, cluster):
    """A static quorum that was made dynamic can remove a voter."""
    _boot_and_request_dynamic_quorum(cluster, release)
    endpoints = ",".join(node.endpoint for node in cluster.nodes.values())
    for node_id in cluster.nodes:
        cluster.restart(node_id, changes={VOTERS: None, BOOTSTRAP_SERVERS: endpoints})
    assert _remove_voter(cluster, 3, directory_id=_read_directory_ids(cluster)[3]).returncode == 0


_CONVERTING_RELEASES = [release for release in RELEASES if is_since(release, changes.KRAFT_VERSION_UPGRADE)]
_EARLIER_RELEASES = [release for release in RELEASES if release not in _CONVERTING_RELEASES]


CLAIMS = {
    **{f"hazard-{name}": partial(check_bound, name) for name in BOUNDS},
    **{f"hazard-empty-{name}": partial(check_empty_entry, name) for name in ("listeners", "log.dirs")},
    "hazard-wildcard-voter": check_wildcard_voter,
    "hazard-inter-broker-listener": check_inter_broker_listener,
    "hazard-no-metadata-version": check_missing_metadata_version,
    "hazard-old-record": check_old_record,
    "hazard-oauth-class": check_oauth_class,
    "hazard-oauth-url": check_oauth_url,
    "hazard-oauth-claims": check_oauth_claims,
    "hazard-static-voter-edit": check_static_voter_edit,
    **{f"pages-dynamic-{release}": partial(check_dynamic_quorum_pages, release) for release in RELEASES},
    **{f"pages-static-{release}": partial(check_quorum_stays_static, release) for release in _EARLIER_RELEASES},
    **{f"pages-static-{release}": partial(check_static_to_dynamic_page, release) for release in _CONVERTING_RELEASES},
}

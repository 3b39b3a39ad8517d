"""Confirms on real nodes what docs/dev/upgrade-hazards.md claims about the hazards of each release.

Most checks start a node on the last release that tolerates a hazard, and restart it on the first one that does not.
The expected log texts are Kafka's own error messages.
"""

from __future__ import annotations

from functools import partial

import pytest

from kafkaproto.config.limits import list_limit_changes
from kafkaproto.kraft.controller_rules import release_changes as changes
from kafkaproto.protocol.releases import REGISTERING_RELEASES
from tests.support.real_kafka.nodes import NodeFailedError
from tests.support.real_kafka.secured import format_jaas_config

from .data_loss import check_provider_allowlist, check_unclean_election
from .levels import LEVEL_3_3_IV2, LEVEL_3_9_IV0
from .node import BOOTSTRAP_SERVERS, COMBINED, CONTROLLER, STALE_ID, VOTERS
from .planner import check_with_binaries, predict
from .upgrade import STARTUP_CAUSES

NODE_ID = 1
"""The node that has the hazard."""
_TOPIC_BOUND = "segment.bytes"
_SERVER_BOUNDS = (
    "log.segment.bytes",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "num.replica.fetchers",
)
_LEGACY_POOL_SIZE = "-1"
"""The size of a remote log thread pool that only releases before 4.0 accept."""
_VALIDATOR = "org.apache.kafka.common.security.oauthbearer.{package}OAuthBearerValidatorCallbackHandler"


def _get_previous_release(release):
    return REGISTERING_RELEASES[REGISTERING_RELEASES.index(release) - 1]


def _restart_expecting_predicted_failure(cluster, release, log_text):
    """Check that the reports predict a failed start on this release, and that the node fails with this log text."""
    _check_planner_blocks(cluster, release)
    status, _ = check_with_binaries(cluster, release)
    assert status == "failed"
    _restart_expecting_failure(cluster, release, log_text)


def _check_planner_blocks(cluster, release):
    causes = {obstacle["cause"] for obstacle in predict(cluster, release)["obstacles"]}
    assert causes & STARTUP_CAUSES


def _restart_expecting_failure(cluster, release, log_text):
    with pytest.raises(NodeFailedError):
        cluster.restart(NODE_ID, release=release)
    assert log_text in cluster.nodes[NODE_ID].log()


def _find_raised_minimum(config_type, name):
    """Return the last release that raised the config's minimum, and a value that only earlier releases accept."""
    release, limits = list_limit_changes(config_type)[name][-1]
    if name.endswith(".thread.pool.size"):
        return release, _LEGACY_POOL_SIZE
    return release, str(int(limits["min"]) - 1)


def check_server_bound(name, cluster):
    """A server property below its new minimum prevents the start on the release that raised the minimum."""
    release, value = _find_raised_minimum("broker", name)
    cluster.boot(_get_previous_release(release), {NODE_ID: COMBINED}, settings={NODE_ID: {name: value}})
    _restart_expecting_predicted_failure(cluster, release, log_text=f"Invalid value {value} for configuration {name}")


def check_topic_bound(name, cluster):
    """A topic config below its new minimum prevents the start on the release that raised the minimum."""
    release, value = _find_raised_minimum("topic", name)
    cluster.boot(_get_previous_release(release), {NODE_ID: COMBINED})
    cluster.topics.create("orders", {name: value})
    _restart_expecting_predicted_failure(cluster, release, log_text=f"Invalid value {value} for configuration {name}")


def check_empty_entry(name, cluster):
    """A trailing comma in a list config prevents the start on 4.2."""
    cluster.boot("4.1", {NODE_ID: COMBINED})
    cluster.restart(NODE_ID, changes={name: f"{cluster.nodes[NODE_ID].settings[name]},"})
    _restart_expecting_predicted_failure(cluster, "4.2", log_text=f"'{name}' values must not be empty")


def check_wildcard_voter(cluster):
    """A voter at 0.0.0.0 prevents the start on 3.8."""
    # Below 3.7-IV0 the controller does not register, which it could not do at that address.
    (node,) = cluster.define("3.7", {NODE_ID: CONTROLLER}, metadata_version="3.6")
    node.settings[VOTERS] = f"{NODE_ID}@0.0.0.0:{node.port}"
    cluster.start_all()
    _restart_expecting_predicted_failure(cluster, "3.8", log_text="0.0.0.0")


def check_inter_broker_listener(cluster):
    """Using the controller listener between brokers prevents the start on 4.0."""
    cluster.boot("3.9", {NODE_ID: CONTROLLER}, settings={NODE_ID: {"inter.broker.listener.name": cluster.listener}})
    _restart_expecting_predicted_failure(cluster, "4.0", log_text="inter.broker.listener.name")


def check_old_record(cluster):
    """A log that still has the record of 3.3-IV2 prevents the start on 4.0."""
    cluster.boot("3.9", {NODE_ID: COMBINED}, metadata_version="3.3-IV2")
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0
    _restart_expecting_predicted_failure(cluster, "4.0", log_text=f"featureLevel={LEVEL_3_3_IV2}")


def check_missing_metadata_version(cluster):
    """The planner finds the level and a stale controller even if the log has no metadata.version.

    A 4.2 controller on a directory that 4.4 formatted never writes the levels to its log.
    """
    node = cluster.add(NODE_ID, release="4.4", roles=CONTROLLER)
    node.settings[BOOTSTRAP_SERVERS] = node.endpoint
    node.storage_options = ["--standalone", "--release-version", "4.0"]
    node.prepare()
    cluster.restart(NODE_ID, release="4.2")
    cluster.add_stale_registration(STALE_ID, release="4.0")
    report = predict(cluster, target="4.2")
    assert report["verdict"].startswith("Upgrade from 25 (4.0-IV3) to 29 (4.2-IV1): blocked by 1 ")
    assert "the log has no metadata.version" in report["notChecked"][0]


def _boot_with_oauth(cluster, release, *, package="", allow_url=True):
    """Start a node with an OAuth listener. ``package`` is the subpackage of its validator class."""
    jwks_file = cluster.directory / "jwks.json"
    jwks_file.write_text('{"keys": []}')
    prefix = "listener.name.oauth.oauthbearer."
    cluster.boot(release, {NODE_ID: COMBINED})
    node = cluster.nodes[NODE_ID]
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
    cluster.restart(NODE_ID, changes=settings)


def check_oauth_class(cluster):
    """The validator class in the ``secured`` package prevents the start on 4.0."""
    _boot_with_oauth(cluster, "3.9", package="secured.")
    _restart_expecting_predicted_failure(cluster, "4.0", log_text="could not be found")


def check_oauth_url(cluster):
    """A JWKS URL that no JVM option allows causes a warning, and prevents the start on 4.0."""
    _boot_with_oauth(cluster, "3.9", allow_url=False)
    assert any("allowed.urls" in warning for warning in predict(cluster, target="4.0")["warnings"])
    _restart_expecting_failure(cluster, "4.0", log_text="allowed.urls")


def check_oauth_claims(cluster):
    """An OAuth listener without expected claims prevents the start on 4.4."""
    _boot_with_oauth(cluster, "4.3")
    # --kafka-home cannot detect this, because Kafka checks the claims only when the listener starts.
    _check_planner_blocks(cluster, "4.4")
    _restart_expecting_failure(cluster, "4.4", log_text="sasl.oauthbearer.expected.")


def check_static_voter_edit(cluster):
    """An older node does not start with a shortened voter list, but one of the release STATIC_VOTER_EDITS does."""
    cluster.boot(
        _get_previous_release(changes.STATIC_VOTER_EDITS),
        {NODE_ID: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER},
        absent=[3],
    )
    running_voters = ",".join(node.voter for node in cluster.nodes.values())
    with pytest.raises(NodeFailedError):
        cluster.restart(NODE_ID, changes={VOTERS: running_voters})
    cluster.restart(NODE_ID, release=changes.STATIC_VOTER_EDITS)


HAZARD_CHECKS = {
    **{f"hazard-{name}": partial(check_server_bound, name) for name in _SERVER_BOUNDS},
    f"hazard-{_TOPIC_BOUND}": partial(check_topic_bound, _TOPIC_BOUND),
    **{f"hazard-empty-{name}": partial(check_empty_entry, name) for name in ("listeners", "log.dirs")},
    "hazard-wildcard-voter": check_wildcard_voter,
    "hazard-inter-broker-listener": check_inter_broker_listener,
    "hazard-no-metadata-version": check_missing_metadata_version,
    "hazard-old-record": check_old_record,
    "hazard-oauth-class": check_oauth_class,
    "hazard-oauth-url": check_oauth_url,
    "hazard-oauth-claims": check_oauth_claims,
    "hazard-static-voter-edit": check_static_voter_edit,
    "hazard-provider-allowlist": check_provider_allowlist,
    "hazard-unclean-election": check_unclean_election,
}

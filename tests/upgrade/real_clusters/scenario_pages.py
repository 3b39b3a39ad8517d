"""Confirms on real controllers that the remedies of the built-in scenarios work."""

from __future__ import annotations

import shutil
from functools import partial

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.controller_rules import release_changes as changes
from kafkaproto.protocol.releases import RELEASES, is_since

from .node import BOOTSTRAP_SERVERS, CONTROLLER, VOTERS
from .polling import eventually

_CONVERTING_RELEASES = [release for release in RELEASES if is_since(release, changes.KRAFT_VERSION_UPGRADE)]
"""The releases that can make a static quorum dynamic."""
_EARLIER_RELEASES = [release for release in RELEASES if release not in _CONVERTING_RELEASES]
_ANY_DIRECTORY_ID = "AAAAAAAAAAAAAAAAAAAAAQ"
"""A well-formed id, for a static voter, which has none in the voter set."""


def _run_quorum_tool(cluster, arguments):
    return cluster.shell.run_at_controllers("kafka-metadata-quorum", arguments)


def _read_directory_ids(cluster):
    return {voter.replica_id: uuid_to_text(voter.directory_id) for voter in cluster.probe.read_metadata().quorum.voters}


def check_dynamic_quorum_pages(release, cluster):
    """A dynamic quorum recovers from a changed disk and from a lost majority. Both share one slow cluster start."""
    cluster.boot(release, {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER}, dynamic=True)
    _replace_disk_of_follower(cluster)
    _lose_and_restore_majority(cluster)


def _replace_disk_of_follower(cluster):
    """The scenario changed-disk: the voter is removed, and added again with a new directory id."""
    node = cluster.nodes[cluster.probe.find_follower_id()]
    old_directory_id = _read_directory_ids(cluster)[node.node_id]
    _wipe_and_remove_voter(cluster, node, old_directory_id)
    _format_and_add_voter(cluster, node)
    assert _read_directory_ids(cluster)[node.node_id] != old_directory_id


def _remove_voter(cluster, node_id, *, directory_id):
    arguments = f"remove-controller --controller-id {node_id} --controller-directory-id={directory_id}"
    return _run_quorum_tool(cluster, arguments)


def _wipe_and_remove_voter(cluster, node, directory_id):
    """The scenario scaling-down: a voter that is down can be removed, but only once."""
    node.kill()
    shutil.rmtree(node.data_folder)
    assert _remove_voter(cluster, node.node_id, directory_id=directory_id).returncode == 0
    assert "VOTER_NOT_FOUND" in _remove_voter(cluster, node.node_id, directory_id=directory_id).stderr


def _format_and_add_voter(cluster, node):
    """The scenario scaling-up: a controller can be added only once it runs and has caught up."""
    node.storage_options = ["--no-initial-controllers"]
    node.format_data()
    add_command = f"--command-config {node.properties_file} add-controller"
    assert "REQUEST_TIMED_OUT" in _run_quorum_tool(cluster, add_command).stderr
    cluster.start(node)
    eventually(lambda: _run_quorum_tool(cluster, add_command).returncode == 0, "it has caught up, and is added")


def _lose_and_restore_majority(cluster):
    """The scenario lost-majority: there is a leader again as soon as two of the three voters run."""
    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    eventually(lambda: cluster.probe.find_quorum() is None, "there is no leader")
    cluster.start(cluster.nodes[2])
    assert cluster.probe.find_leader_id() in (1, 2)


def _boot_and_request_dynamic_quorum(cluster, release):
    cluster.boot(release, {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER})
    cluster.probe.wait_for_voters()
    cluster.shell.run_at_controllers("kafka-features", "upgrade --feature kraft.version=1")


def check_quorum_stays_static(release, cluster):
    """A release that cannot make a static quorum dynamic rejects the removal of a voter."""
    _boot_and_request_dynamic_quorum(cluster, release)
    assert "UNSUPPORTED_VERSION" in _remove_voter(cluster, node_id=3, directory_id=_ANY_DIRECTORY_ID).stderr


def check_static_to_dynamic_page(release, cluster):
    """The scenario static-to-dynamic: the converted quorum can remove a voter."""
    _boot_and_request_dynamic_quorum(cluster, release)
    endpoints = ",".join(node.endpoint for node in cluster.nodes.values())
    for node_id in cluster.nodes:
        cluster.restart(node_id, changes={VOTERS: None, BOOTSTRAP_SERVERS: endpoints})
    directory_ids = _read_directory_ids(cluster)
    assert _remove_voter(cluster, node_id=3, directory_id=directory_ids[3]).returncode == 0


PAGE_CHECKS = {
    **{f"pages-dynamic-{release}": partial(check_dynamic_quorum_pages, release) for release in RELEASES},
    **{f"pages-static-{release}": partial(check_quorum_stays_static, release) for release in _EARLIER_RELEASES},
    **{f"pages-static-{release}": partial(check_static_to_dynamic_page, release) for release in _CONVERTING_RELEASES},
}

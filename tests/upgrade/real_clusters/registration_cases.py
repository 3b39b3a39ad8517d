"""Upgrades of clusters in which a controller outside the quorum has registered an old release.

Only Kafka 4.1 and later can make a static quorum dynamic, so a plan for an older target omits kraft.version.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers. ``convert_quorum``
requests a dynamic quorum. ``omitted_features`` must stay disabled.

A case's docstring is its row in the summary table. "3.9 at 3.7-IV4" means Kafka 3.9 at metadata.version 3.7-IV4.
"""

from __future__ import annotations

from kafkaproto.protocol.releases import KRAFT_VERSION

from .case_table import CaseTable
from .levels import LEVEL_3_7_IV4, LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER, STALE_ID, VOTERS
from .polling import eventually

REGISTRATION_CASES = CaseTable()
case = REGISTRATION_CASES.register


@case(target="4.4", convert_quorum=True)
def three_stale_controllers(cluster):
    """3.9 at 3.7-IV4, three static voters, three stale 3.7 registrations"""
    cluster.boot("3.9", {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER, 4: BROKER}, metadata_version="3.7-IV4")
    for stale_id in range(STALE_ID, STALE_ID + 3):
        cluster.add_stale_registration(stale_id, release="3.7")
    rejection = cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0)
    assert f"only supports versions 1-{LEVEL_3_7_IV4}" in rejection.stdout


@case(target="3.9", causes=["controller"], omitted_features=[KRAFT_VERSION])
def stale_on_3_9(cluster):
    """3.9 at 3.7-IV4, static, a stale 3.7 registration; no restart"""
    cluster.boot("3.9", {1: COMBINED}, metadata_version="3.7-IV4")
    cluster.add_stale_registration(STALE_ID, release="3.7")


@case(target="3.8", causes=["controller"])
def stale_on_3_8(cluster):
    """3.8 at 3.7-IV4, a stale 3.7 registration; read through a broker"""
    cluster.boot("3.8", {1: COMBINED}, metadata_version="3.7-IV4")
    cluster.add_stale_registration(STALE_ID, release="3.7")
    cluster.plan_options += ["--bootstrap-server", cluster.broker_addresses]


@case(target="4.2", causes=["controller"])
def stale_observer(cluster):
    """4.2 at 4.0-IV3, dynamic, a stopped 4.0 observer"""
    cluster.boot("4.2", {1: COMBINED}, dynamic=True, metadata_version="4.0")
    cluster.start(cluster.add(node_id=2, release="4.0", roles=CONTROLLER))
    eventually(lambda: 2 in cluster.probe.read_metadata().loaded.image.registrations, "the observer has registered")
    cluster.destroy(2)
    cluster.probe.wait_until_down(2)


@case(target="4.3", causes=["controller"])
def running_observer(cluster):
    """4.3 at 4.1-IV1, dynamic, a running 4.1 observer"""
    cluster.boot("4.3", {1: COMBINED}, dynamic=True, metadata_version="4.1")
    cluster.start(cluster.add(node_id=2, release="4.1", roles=CONTROLLER))


@case(target="4.4", causes=["controller"])
def broker_has_the_stale_id(cluster):
    """4.4 at 3.9-IV0; a broker has the id of a stale controller"""
    cluster.boot("4.4", {1: CONTROLLER, 2: BROKER}, metadata_version="3.9")
    cluster.add_stale_registration(controller_id=2, release="3.9")


@case(target="4.0", causes=[])
def stand_in(cluster):
    """4.0 at 3.9-IV0, dynamic; a temporary controller has overwritten a stale registration"""
    cluster.boot("4.0", {1: COMBINED}, metadata_version="3.9", dynamic=True)
    _replace_registration(cluster, cluster.add(node_id=STALE_ID, release="4.0", roles=CONTROLLER))


@case(target="3.9", causes=[], omitted_features=[KRAFT_VERSION])
def static_stand_in(cluster):
    """3.9 at 3.7-IV4, three static voters; a temporary controller has overwritten a stale registration"""
    cluster.boot("3.9", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, metadata_version="3.7")
    node = cluster.add(node_id=STALE_ID, release="3.9", roles=CONTROLLER)
    node.settings[VOTERS] += f",{node.voter}"
    _replace_registration(cluster, node)


def _replace_registration(cluster, node):
    """Leave a stale registration, and overwrite it by briefly running ``node``, which has the same id."""
    cluster.add_stale_registration(STALE_ID, release="3.7")
    cluster.start(node)

    def is_replaced():
        # The stale 3.7 registration has only metadata.version.
        registration = cluster.probe.read_metadata().loaded.image.registrations[STALE_ID]
        return len(registration.features) > 1

    eventually(is_replaced, "the new controller has registered")
    cluster.destroy(STALE_ID)

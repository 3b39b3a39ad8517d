"""Upgrades of healthy clusters from old releases and old levels of metadata.version.

Only Kafka 4.1 and later can make a static quorum dynamic, so a plan for an older target omits kraft.version.
The cause "level-floor" is a metadata.version below 3.3-IV3 in the log, which Kafka 4.0 and later cannot read.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers. ``convert_quorum``
requests a dynamic quorum. ``omitted_features`` must stay disabled.

A case's docstring is its row in the summary table. "3.3 at 3.3-IV0" means Kafka 3.3 at metadata.version 3.3-IV0.
"""

from __future__ import annotations

from kafkaproto.protocol.releases import KRAFT_VERSION
from tests.support.releases import NEWEST_RELEASE

from .case_table import OLD_NODE_CAUSES, CaseTable
from .levels import LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER, SNAPSHOT_BYTES

RELEASE_CASES = CaseTable()
case = RELEASE_CASES.register


@case(target=NEWEST_RELEASE, convert_quorum=True)
def from_3_7(cluster):
    """3.7, three static voters; read through a follower"""
    cluster.boot("3.7", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER})
    follower = cluster.nodes[cluster.probe.find_follower_id()]
    cluster.plan_options += ["--bootstrap-controller", follower.bootstrap]


@case(target=NEWEST_RELEASE, convert_quorum=True)
def combined_3_8(cluster):
    """3.8, three combined nodes"""
    cluster.boot("3.8", {1: COMBINED, 2: COMBINED, 3: COMBINED})


@case(target=NEWEST_RELEASE)
def from_3_6(cluster):
    """3.6, whose controllers do not register"""
    cluster.boot("3.6", {1: CONTROLLER, 2: BROKER})


@case(target=NEWEST_RELEASE, causes=[*OLD_NODE_CAUSES, "level-floor"])
def level_floor(cluster):
    """3.3 at 3.3-IV0"""
    cluster.boot("3.3", {1: COMBINED}, metadata_version="3.3-IV0")

    def check_forced_interval_is_undone(_report):
        assert SNAPSHOT_BYTES not in cluster.nodes[1].settings

    return check_forced_interval_is_undone


@case(target="4.0", causes=[*OLD_NODE_CAUSES, "level-floor"], omitted_features=[KRAFT_VERSION])
def old_level_in_the_log(cluster):
    """3.9, just raised from 3.3-IV2, without a snapshot"""
    cluster.boot("3.9", {1: CONTROLLER, 2: BROKER}, metadata_version="3.3-IV2")
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0


@case(target="4.4", causes=["controller"])
def old_unregistered_controller(cluster):
    """a 4.2 controller at 3.6-IV2, a 4.4 broker"""
    cluster.boot("4.2", {1: CONTROLLER}, metadata_version="3.6")
    cluster.start(cluster.add(node_id=2, release="4.4", roles=BROKER))


@case(target="4.0", causes=[], omitted_features=[KRAFT_VERSION])
def static_stays_static(cluster):
    """4.0 at 3.9-IV0, static"""
    cluster.boot("4.0", {1: COMBINED}, metadata_version="3.9")


@case(target="4.1", convert_quorum=True)
def ineffective_kraft_version(cluster):
    """3.9, static, although kraft.version=1 was accepted"""
    cluster.boot("3.9", {1: COMBINED}, metadata_version="3.8")
    assert cluster.shell.run_features("upgrade --release-version 3.9").returncode == 0


@case(target="4.0")
def dynamic_3_9(cluster):
    """3.9, three dynamic voters"""
    cluster.boot("3.9", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, dynamic=True)


@case(target="4.3")
def from_4_2(cluster):
    """4.2, one dynamic voter"""
    cluster.boot("4.2", {1: COMBINED}, dynamic=True)

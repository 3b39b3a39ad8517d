"""Confirms what the planner knows about patch releases, on their classes and on real nodes."""

from __future__ import annotations

import zipfile
from pathlib import PurePosixPath

import pytest

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since
from kafkaupgrade.checks.patches import PATCH_DEFECTS
from kafkaupgrade.inspection.input_validator import InputValidator
from scripts.import_release import facts
from tests.support.real_kafka.nodes import NodeFailedError

from .levels import LEVEL_3_9_IV0
from .node import COMBINED, SNAPSHOT_BYTES, VERSIONS
from .planner import request_plan

_FIXED = VERSIONS["4.0"]
_FIX_MARKERS = {
    "KAFKA-18723": ("UnifiedLog", b"hasHigherPartitionLeaderEpoch"),
    "KAFKA-19716": ("CoordinatorLoaderImpl", b"commitIntervalOffsets"),
    "KAFKA-20634": ("ListenerAdapter", b"AtomicBoolean"),
    "KAFKA-20640": ("GroupMetadataManager", b"throwIfClassicMemberCannotJoinConsumerGroup"),
    "KAFKA-20732": ("RemoteLogManager$RLMExpirationTask", b"maybeSeedHighestOffsetInRemoteStorage"),
}
"""For the fixes that add a name to a class: the class, and that name."""


def check_fixes_in_classes(_cluster):
    """From 4.0 on, a recommended patch lacks a fix exactly if the table of defects says so."""
    releases = [release for release in REGISTERING_RELEASES if is_since(release, "4.0")]
    for ticket, (class_name, marker) in _FIX_MARKERS.items():
        [defect] = [defect for defect in PATCH_DEFECTS if ticket in defect.effect]
        for release in releases:
            has_fix = marker in _read_classes(VERSIONS[release], class_name)
            assert has_fix is (release not in defect.unfixed_in), (ticket, release)


def _read_classes(version, class_name):
    """Return the bytes of Kafka's classes with this name, whose package differs between releases."""
    contents = []
    for jar in KafkaDistribution.fetch(version).directory.rglob("kafka*.jar"):
        with zipfile.ZipFile(jar) as archive:
            contents += [archive.read(name) for name in archive.namelist() if PurePosixPath(name).stem == class_name]
    assert contents, (version, class_name)
    return b"".join(contents)


def check_join_group_versions(_cluster):
    """4.0.0 lacks JoinGroup v0 and v1, and later patches have them."""
    for version, lowest in {"4.0.0": 2, _FIXED: 0}.items():
        apis = facts.query(KafkaDistribution.fetch(version))["apis"]
        assert [api["min"] for api in apis if api["name"] == "JoinGroup"] == [lowest]


def check_old_bootstrap_checkpoint(cluster):
    """4.0.0 exits on a directory formatted below 3.3-IV3, as ``--kafka-home`` predicts. A later patch starts."""
    cluster.boot("3.9", {1: COMBINED}, metadata_version="3.3-IV2", settings={1: {SNAPSHOT_BYTES: "1024"}})
    node = cluster.nodes[1]
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0
    node.wait_for_snapshot(after_offset=cluster.probe.find_quorum().high_watermark)
    node.stop()

    def plan_with(version):
        home = KafkaDistribution.fetch(version).directory
        return request_plan(cluster, "4.0", "--from", str(node.data_folder), "--kafka-home", str(home))

    assert any("bootstrap.checkpoint" in blocker for blocker in plan_with("4.0.0")["blockers"])
    steps = plan_with(_FIXED)["plan"]
    assert {restart["minimumVersion"] for step in steps for restart in step["restarts"]} == {"4.0.1"}

    node.change("4.0.0")
    with pytest.raises(NodeFailedError):
        cluster.start(node)
    assert "BootstrapDirectory.read" in node.log()
    node.change(_FIXED)
    cluster.start(node)
    node.stop()
    _check_each_release_reads_bootstrap(node.data_folder, cluster.directory / "empty")


def _check_each_release_reads_bootstrap(intact_directory, damaged_directory):
    damaged_directory.mkdir()
    (damaged_directory / "bootstrap.checkpoint").touch()
    for release in REGISTERING_RELEASES:
        with InputValidator(KafkaDistribution.fetch(VERSIONS[release]).jars) as validator:
            assert validator.read_bootstrap(intact_directory) == [], release
            assert validator.read_bootstrap(damaged_directory) != [], release


PATCH_CHECKS = {
    "patch-fixes": check_fixes_in_classes,
    "patch-join-group": check_join_group_versions,
    "patch-old-bootstrap-checkpoint": check_old_bootstrap_checkpoint,
}

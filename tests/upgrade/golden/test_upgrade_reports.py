"""Tests the upgrade of metadata directories that real Kafka 3.x controllers wrote.

Each directory belongs to controller 3, the only voter of a static quorum, and has an upgrade hazard:

* ``stale-on-3.9``: controllers 4 and 5 are still registered with Kafka 3.7.
* ``static-stays-static``: Kafka's ``upgrade --release-version`` would make the quorum dynamic.
* ``config-stops-broker``: the topic ``tiny`` has a ``segment.bytes`` below the later minimum of 1 MiB.
* ``level-below-7``: metadata.version is 4, and Kafka 4.0 needs at least 7.
* ``unfinished-migration``: the migration from ZooKeeper is not finalized. The topic ``legacy`` also has
  ``message.format.version``, which Kafka 4.0 removed.
* ``vendor-record``: like ``stale-on-3.9``, with one record of a vendor's own type, whose key is 516.
"""

import json

import pytest

from kafkaproto.tools.kafka import kafka_configs, kafka_features
from mockcontroller import running
from tests.support.archives import extract_archive
from tests.support.paths import GOLDEN
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, check, plan_as_json

LEVEL_3_9 = 21

# The exit codes of kafka-configs and kafka-features.
ACCEPTED = 0
REJECTED = 1


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    root = tmp_path_factory.mktemp("clusters")
    extract_archive(GOLDEN / "clusters" / "directories.tar.xz", root)
    return root


def test_stale_registrations_block_and_reregistering_is_advised(clusters):
    code, out, _ = check(clusters / "stale-on-3.9", version="3.9")
    assert code == BLOCKED
    assert "Controllers 4, 5 support only metadata.version 1 (3.0-IV1) to 19 (3.7-IV4)" in out
    assert "--controller-id 5 --reregister" in out


def test_static_quorum_stays_static(clusters):
    report = plan_as_json(clusters / "static-stays-static", version="3.9")
    (step,) = report["plan"]
    assert step["updates"] == [{"feature": "metadata.version", "level": LEVEL_3_9}]
    assert "Keep controller.quorum.voters" in report["warnings"][0]


def get_instruction(step):
    """Return the command of a plan's step, or its description if it has no command."""
    return step["command"] or step["about"]


@pytest.mark.parametrize(
    ("name", "version", "cause", "action"),
    [
        ("config-stops-broker", "4.4", "config", "tiny --add-config segment.bytes=1048576"),
        ("level-below-7", "4.0", "level-floor", "--feature metadata.version=7"),
        ("unfinished-migration", "3.9", "migration", "remove:\nzookeeper.metadata.migration.enable"),
    ],
)
def test_hazard_is_an_obstacle_and_is_removed_during_preparation(clusters, name, version, cause, action):
    report = plan_as_json(clusters / name, version=version)
    assert cause in [obstacle["cause"] for obstacle in report["obstacles"]]
    (remedy,) = [step for step in report["plan"] if action in get_instruction(step)]
    assert remedy["phase"] == "prepare"
    assert all(step["done"] for step in report["plan"]), "a step would fail"


def test_vendors_record_is_skipped_without_its_definition(clusters):
    (note,) = plan_as_json(clusters / "vendor-record", version="3.9")["notChecked"]
    assert "skipped 1 record: no metadata record has the key 516" in note


def test_vendors_record_is_decoded_with_its_definition(clusters, tmp_path):
    entry_fields = [{"name": name, "type": "string", "versions": "0+"} for name in ("Key", "Value")]
    definition = {
        "apiKey": 516,
        "type": "metadata",
        "name": "VendorRecord",
        "validVersions": "0",
        "flexibleVersions": "0+",
        "fields": [{"name": "Entries", "type": "[]Entry", "versions": "0+", "fields": entry_fields}],
    }
    (tmp_path / "VendorRecord.json").write_text(json.dumps(definition))
    report = plan_as_json(clusters / "vendor-record", "--schemas", str(tmp_path), version="3.9")
    (note,) = report["notChecked"]
    assert "VendorRecord was decoded" in note


def test_rehearsal_skips_a_vendors_record_and_can_be_restarted(clusters, tmp_path, caplog):
    with running(data_dir=tmp_path, from_=clusters / "vendor-record") as mock:
        assert mock.registrations.keys() == {3, 4, 5}
    with running(data_dir=tmp_path) as restarted:
        assert restarted.registrations.keys() == {3, 4, 5}
    assert caplog.text.count("skipped 1 record") == 1


@pytest.mark.parametrize(
    ("release", "exit_code"), [("3.9", ACCEPTED), ("4.0", REJECTED), ("4.1", REJECTED), ("4.2", ACCEPTED)]
)
def test_only_4_0_and_4_1_reject_altering_a_topic_with_a_removed_config(clusters, release, exit_code):
    with running(from_=clusters / "unfinished-migration", release=release, behaviour="vanilla") as mock:
        alter = ["--alter", "--topic", "legacy", "--add-config", "retention.ms=1"]
        assert kafka_configs.main(["--bootstrap-controller", mock.bootstrap, *alter]) == exit_code


@pytest.mark.parametrize(
    ("release", "exit_code"), [("3.9", REJECTED), ("4.0", ACCEPTED), ("4.1", ACCEPTED), ("4.2", ACCEPTED)]
)
def test_only_3_9_rejects_an_upgrade_during_a_migration(clusters, release, exit_code):
    with running(from_=clusters / "unfinished-migration", release=release, behaviour="vanilla") as mock:
        upgrade = ["upgrade", "--feature", f"metadata.version={LEVEL_3_9}"]
        assert kafka_features.main(["--bootstrap-controller", mock.bootstrap, *upgrade]) == exit_code

"""``explain-upgrade`` and the mock on directories of real controllers."""

import json
import tarfile
from pathlib import Path

import pytest

from kafkaproto.tools.kafka import kafka_configs, kafka_features
from mockcontroller import running
from tests.unit.command.explain_upgrade_runs import explain, read_json_report


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    root = tmp_path_factory.mktemp("clusters")
    with tarfile.open(Path(__file__).with_name("clusters") / "directories.tar.xz") as archive:
        archive.extractall(root, filter="data")
    return root


def test_stale_registrations_get_the_stock_command(clusters, capsys):
    assert explain(clusters / "stale-on-3.9", version="3.9") == 1
    out = capsys.readouterr().out
    assert "Controllers 4, 5 support only metadata.version 1 (3.0-IV1) to 19 (3.7-IV4)" in out
    assert "--controller-id 5 --reregister" in out


def test_static_quorum_stays_static(clusters, capsys):
    report = read_json_report(capsys, clusters / "static-stays-static", version="3.9")
    assert [step["updates"] for step in report["plan"]] == [[{"feature": "metadata.version", "level": 21}]]
    assert "Keep controller.quorum.voters" in report["warnings"][0]


@pytest.mark.parametrize(
    ("name", "version", "cause", "action"),
    [
        ("config-stops-broker", "4.4", "config", "tiny --add-config segment.bytes=1048576"),
        ("level-below-7", "4.0", "level-floor", "--feature metadata.version=7"),
        ("unfinished-migration", "3.9", "migration", "remove zookeeper.metadata.migration.enable"),
    ],
)
def test_hazards_come_first(clusters, capsys, name, version, cause, action):
    """Each cluster's hazard is the first obstacle, and the step with ``action`` removes it during preparation."""
    report = read_json_report(capsys, clusters / name, version=version)
    assert report["obstacles"][0]["cause"] == cause
    assert [step["phase"] for step in report["plan"] if action in (step["command"] or step["about"])] == ["prepare"]
    assert all(step["done"] for step in report["plan"])


def test_vendors_record_is_skipped_without_its_definition(clusters, capsys):
    (note,) = read_json_report(capsys, clusters / "vendor-record", version="3.9")["notChecked"]
    assert "skipped 1 record: no metadata record has the key 516" in note


def test_vendors_record_is_decoded_with_its_definition(clusters, capsys, tmp_path):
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
    report = read_json_report(capsys, clusters / "vendor-record", "--schemas", str(tmp_path), version="3.9")
    (note,) = report["notChecked"]
    assert "VendorRecord was decoded" in note


def test_rehearsal_skips_a_vendors_record_and_can_be_restarted(clusters, tmp_path, caplog):
    with running(data_dir=tmp_path, from_=clusters / "vendor-record") as mock:
        assert mock.registrations.keys() == {3, 4, 5}
    with running(data_dir=tmp_path) as restarted:
        assert restarted.registrations.keys() == {3, 4, 5}
    assert caplog.text.count("skipped 1 record") == 1


@pytest.mark.parametrize(
    ("release", "alter_code", "upgrade_code"),
    [
        pytest.param("3.9", 0, 1, id="3.9 rejects an upgrade during a migration"),
        pytest.param("4.0", 1, 0, id="4.0 rejects altering a topic with a removed config"),
        pytest.param("4.1", 1, 0, id="4.1 rejects altering a topic with a removed config"),
        pytest.param("4.2", 0, 0, id="4.2 accepts both"),
    ],
)
def test_mock_handles_removed_configs_and_migrations_by_release(clusters, release, alter_code, upgrade_code):
    with running(from_=clusters / "unfinished-migration", release=release, behaviour="vanilla") as mock:
        connection = ["--bootstrap-controller", mock.bootstrap]
        alter = ["--alter", "--topic", "legacy", "--add-config", "retention.ms=1"]
        assert kafka_configs.main([*connection, *alter]) == alter_code
        assert kafka_features.main([*connection, "upgrade", "--feature", "metadata.version=21"]) == upgrade_code

"""Tests which features a release declares, and which of them a new cluster finalizes."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from kafkaproto.errors import SchemaError
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, RELEASES, load_facts, release_facts
from kafkaproto.schema.directories import data_directory

# Levels of metadata.version.
LEVEL_3_3_IV3 = 7
LEVEL_3_9 = 21
LEVEL_4_0 = 25
LEVEL_4_3 = 30
LEVEL_4_4 = 33


@pytest.mark.parametrize(
    ("level", "levels"),
    [
        pytest.param(
            LEVEL_4_4,
            {
                "metadata.version": LEVEL_4_4,
                "eligible.leader.replicas.version": 1,
                "group.version": 1,
                "share.version": 2,
                "streams.version": 1,
                "transaction.version": 2,
            },
            id="4.4",
        ),
        pytest.param(
            LEVEL_4_3,
            {
                "metadata.version": LEVEL_4_3,
                "eligible.leader.replicas.version": 1,
                "group.version": 1,
                "share.version": 1,
                "streams.version": 1,
                "transaction.version": 2,
            },
            id="4.3",
        ),
        pytest.param(
            LEVEL_4_0, {"metadata.version": LEVEL_4_0, "group.version": 1, "transaction.version": 2}, id="4.0"
        ),
        pytest.param(LEVEL_3_9, {"metadata.version": LEVEL_3_9}, id="3.9"),
        pytest.param(LEVEL_3_3_IV3, {"metadata.version": LEVEL_3_3_IV3}, id="3.3"),
    ],
)
def test_bootstrap_levels_match_kafka_4_4(level: int, levels: dict[str, int]) -> None:
    """Real 4.4.0 finalizes these features, in this order, when it is formatted at that level."""
    assert list(bootstrap_feature_levels(release_facts("4.4"), level).items()) == list(levels.items())


def test_facts_that_declare_the_marker_fail_to_load(tmp_path: Path) -> None:
    """The decommission marker must never be finalized like a feature (D13 of docs/dev/requirements.md)."""
    facts = json.loads((data_directory() / "releases" / "kafka-4.4.0.json").read_text(encoding="utf-8"))
    facts["features"].append({"name": DECOMMISSION_MARKER, "min": 0, "max": 1, "levels": []})
    file = tmp_path / "kafka-4.4.0.json"
    file.write_text(json.dumps(facts), encoding="utf-8")
    with pytest.raises(SchemaError, match=DECOMMISSION_MARKER):
        load_facts(file)


def test_no_bundled_release_declares_the_marker() -> None:
    assert all(DECOMMISSION_MARKER not in release_facts(release).features for release in RELEASES)

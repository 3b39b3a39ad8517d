"""Configs in a data directory: static ones lie in its log and its snapshots, which no other set of schemas reads (C2);
a copy of it has them and those that were altered, to describe, alter and audit (C4, C5); and so have all nodes of one.
"""

from __future__ import annotations

import gzip
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.messages import (
    ApiVersionsRequest,
    DescribeConfigsRequest,
    UnregisterBrokerRequest,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from mockcontroller import MockController, running, running_cluster
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from tests.unit.command.process import run
from tests.unit.decisions.configs.reporting_brokers import telling
from tests.unit.handlers.broker_requests import CLUSTER_ID
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    SET,
    TOPIC,
)
from tests.unit.storage.config_logs import (
    BAD,
    PASSWORD,
    PYTHON,
    WITH_CONFIGS,
    alter,
    answer_to,
    exchange,
    fill,
    upgrade,
)
from tests.unit.storage.samples import fingerprints

TOLD = (("num.io.threads", "8"), ("ssl.key.password", None))
SESSIONS = Path(__file__).parents[2] / "golden" / "sessions" / "sessions.jsonl.gz"
BROKER_REGISTRATION = 62


def value_of(mock: MockController, kind: int, name: str, config: str) -> tuple[str | None, int]:
    """What DescribeConfigs says of one config: value and source."""
    asked = DescribeConfigsResource(resource_type=kind, resource_name=name, configuration_keys=[config])
    ((found,),) = [one.configs for one in answer_to(mock, DescribeConfigsRequest(resources=[asked]), 4).results]
    return found.value, found.config_source


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.py"
    file.write_text(PYTHON)
    return file


@pytest.mark.parametrize("snapshot", [False, True])
def test_a_directory_keeps_them(tmp_path: Path, snapshot: bool) -> None:
    """Read back by a restart and by `load` with the overlay; without it the log is an error, as on a real node, which
    names the option that reads it.
    """
    folder = tmp_path / "data"
    with running(data_dir=folder, static_configs=True, cluster_id=CLUSTER_ID) as mock:
        assert answer_to(mock, telling(1, *TOLD), 6).error_code == ErrorCode.NONE
        if snapshot:
            assert mock.snapshot() is not None
    with running(data_dir=folder, static_configs=True):
        pass
    found = load(MetadataDirectory.find(folder), codec=WITH_CONFIGS)
    assert found.image.brokers[1].static_configs == TOLD
    with pytest.raises(DirectoryError, match=r"RegisterBrokerRecord.* not 5: .*--static-configs"):
        load(MetadataDirectory.find(folder))
    before = fingerprints(folder)
    for options in (("--data-dir", folder), ("--from", folder), ("--from", folder, "--nodes", "3000=4.4,3001=4.4")):
        ended = run("--listen", "127.0.0.1:0", *map(str, options))
        assert ended.returncode == 1
        assert ended.stdout == ""
        assert ended.stderr.count("\n") == 1
        assert "--static-configs" in ended.stderr
    assert fingerprints(folder) == before


def audit_and_mend(mock: MockController) -> None:
    """All that is bad is named, by a dry run and by an upgrade; what a command can mend is mended, then one is left."""
    for dry_run in (True, False):
        code, text = upgrade(mock, 31, dry_run=dry_run)
        assert code == ErrorCode.INVALID_UPDATE_VERSION
        assert [one for one in BAD if one not in text] == []
        assert CANARY not in text
    assert alter(mock, TOPIC, "t", ("retention.ms", None, DELETE)) == 0
    assert alter(mock, BROKER, "", ("num.io.threads", "8", SET)) == 0
    code, text = upgrade(mock, 31)
    assert code == ErrorCode.INVALID_UPDATE_VERSION
    assert [one in text for one in BAD] == [True, False, False]
    assert answer_to(mock, UnregisterBrokerRequest(broker_id=1), 0).error_code == ErrorCode.NONE
    assert upgrade(mock, 31) == (0, "")


@pytest.mark.parametrize("snapshot", [False, True])
@pytest.mark.parametrize("kept", [False, True])
def test_a_copy_has_topics_and_configs(tmp_path: Path, rules: Path, snapshot: bool, kept: bool) -> None:
    """S3: described, altered and audited there; what it was copied from stays as it is; a kept copy goes on with it."""
    source = tmp_path / "source"
    with running(data_dir=source, static_configs=True, cluster_id=CLUSTER_ID, metadata_version=30, topic="t") as mock:
        fill(mock)
        if snapshot:
            assert mock.snapshot() is not None
    before = fingerprints(source)
    options: Any = {"static_configs": True, "config_constraints": rules}
    if kept:
        options["data_dir"] = tmp_path / "copy"
    with running(from_=source, **options) as mock:
        assert value_of(mock, TOPIC, "t", "retention.ms") == ("7", 1)
        assert value_of(mock, TOPIC, "t", "cleanup.policy") == ("compact", 1)
        assert value_of(mock, BROKER, "1", "num.io.threads") == ("9", 2)
        assert value_of(mock, BROKER, "1", PASSWORD) == (None, 2)
        assert value_of(mock, BROKER, "2", "num.io.threads") == ("4", 3)
        # At this level nothing is against it yet; an entry goes behind those that the log has.
        assert alter(mock, TOPIC, "t", ("cleanup.policy", "delete", APPEND), ("retention.ms", "8", SET)) == 0
        assert value_of(mock, TOPIC, "t", "cleanup.policy") == ("compact,delete", 1)
        assert alter(mock, TOPIC, "t", ("retention.ms", "7", SET)) == 0
        assert alter(mock, TOPIC, "u", ("retention.ms", "7", SET)) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        audit_and_mend(mock)
        assert alter(mock, BROKER, "", ("num.io.threads", "7", SET)) == ErrorCode.INVALID_CONFIG
    assert fingerprints(source) == before
    if kept:
        with running(**options) as mock:
            assert value_of(mock, BROKER, "2", "num.io.threads") == ("8", 3)
            assert alter(mock, BROKER, "", ("num.io.threads", "7", SET)) == ErrorCode.INVALID_CONFIG


@pytest.mark.parametrize("copied", [False, True])
def test_each_node_of_several_has_the_settings(tmp_path: Path, rules: Path, copied: bool) -> None:
    """C1, C4, C5: each offers registrations that tell configs and describes them; whoever leads checks and audits."""
    options: Any = {"topic": "t", "metadata_version": 30}
    if copied:
        with running(data_dir=tmp_path / "source", static_configs=True, node_id=3000, cluster_id=CLUSTER_ID, **options):
            pass
        options = {"from_": tmp_path / "source"}
    else:
        options |= {"cluster_id": CLUSTER_ID}
    with running_cluster(
        nodes="3000=4.4,3001=4.4", static_configs=True, config_validation="on", config_constraints=rules, **options
    ) as cluster:
        fill(cluster.active)
        for node in cluster.nodes.values():
            keys = answer_to(
                node, ApiVersionsRequest(client_software_name="t", client_software_version="1"), 4
            ).api_keys
            assert [one.max_version for one in keys if one.api_key == BROKER_REGISTRATION] == [6]
            assert value_of(node, TOPIC, "t", "retention.ms") == ("7", 1)
            assert value_of(node, BROKER, "1", "num.io.threads") == ("9", 2)
            assert value_of(node, BROKER, "1", "log.dirs") == (None, 5)
        # Of a copy the log has one voter, who leads.
        for leader in () if copied else (3001, 3000, 3001):
            if cluster.active_id != leader:
                cluster.elect(leader)
            other = cluster.nodes[6001 - leader]
            assert upgrade(other, 30)[0] == ErrorCode.NOT_CONTROLLER
            assert alter(other, BROKER, "", ("num.io.threads", "8", SET)) == ErrorCode.NOT_CONTROLLER
            assert alter(cluster.active, BROKER, "", ("num.io.threads", "abc", SET)) == ErrorCode.INVALID_CONFIG
            assert all(one in upgrade(cluster.active, 31, dry_run=True)[1] for one in BAD)
        audit_and_mend(cluster.active)
        assert alter(cluster.active, BROKER, "", ("num.io.threads", "7", SET)) == ErrorCode.INVALID_CONFIG


def _registrations() -> list[bytes]:
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    return [
        bytes.fromhex(row["hex"]) for row in rows
        if row["scenario"] == "broker-join-44" and row["direction"] == "request"
        and row["api_key"] == BROKER_REGISTRATION
    ]  # fmt: skip


@pytest.mark.parametrize("static_configs", [False, True])
def test_the_frame_of_a_real_broker_is_taken(static_configs: bool) -> None:
    """C1: what a 4.4.0 broker sent, at version 4, with the setting and without."""
    decode: Callable[..., object] = SchemaSet.bundled().decode_response
    frames = _registrations()
    assert frames
    cluster_id = SchemaSet.bundled().decode_request(frames[0]).body.cluster_id  # type: ignore[attr-defined]
    with running(static_configs=static_configs, cluster_id=cluster_id) as mock:
        answer = decode(exchange(mock, frames[0]), BROKER_REGISTRATION, 4)
        assert answer.body.error_code == ErrorCode.NONE  # type: ignore[attr-defined]

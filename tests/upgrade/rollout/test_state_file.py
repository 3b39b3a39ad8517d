"""The state file opens whole, or is rejected and left as it is."""

import json
import os
import re
from pathlib import Path
from unittest.mock import ANY

import pytest

from kafkaupgrade import RolloutError
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.state.state_file import read_state, write_state
from tests.support.upgrade.clusters import stop

VERSION_1 = Path(__file__).with_name("state-version-1.json")
"""An upgrade from 4.1 to 4.2, in which node 2 is done and the restart of node 3 has failed. Never regenerate it."""


def test_version_1_resumes(cluster):
    cluster.state_file.write_bytes(VERSION_1.read_bytes())
    cluster.start(Restart(2, "4.2"))
    cluster.facts = stop(cluster.facts, 3)

    assert cluster.apply().fields["doneNodeIds"] == [2, 3, 1]
    assert cluster.restarted_ids == [3, 1]


def test_version_1_is_migrated_whole_and_written_only_for_its_owner(tmp_path):
    path = tmp_path / "state.json"

    write_state(path, read_state(VERSION_1))

    expected = json.loads(VERSION_1.read_text()) | {"version": 5}
    expected["approval"]["contacts"] = {}
    progress = expected["progress"]
    progress["restarted"][0]["roles"] = None
    pending = progress["pending"][0]
    pending["evidence"] = {"configs": {"settings": pending.pop("settings"), "announced_configs": {}}}
    process = progress["restarted"][0]["process"]
    account = {"gaps": [ANY], "process": process, "release": "4.2", "evidence": {}, "incident": None}
    progress.update(accounts={"2": {**account, "lasting_gaps": []}}, command_options=None)
    progress.update(other_changes=progress.pop("unverified"), steps=progress.pop("taken_steps"), replaced_goals=[])
    progress["losses"] = {"open": [], "accepted": [], "settled_ids": []}
    assert json.loads(path.read_text()) == expected
    assert read_state(path) == read_state(VERSION_1)
    assert path.stat().st_mode & 0o077 == 0


def test_a_huge_file_is_rejected_without_being_read_whole(cluster):
    with cluster.state_file.open("wb") as file:
        file.truncate(3 * 2**30)

    with pytest.raises(RolloutError, match=r"state\.json is invalid: it is larger than 64 MiB"):
        cluster.apply()


def test_a_state_that_could_not_be_read_again_stops_the_run_before_any_change(cluster, monkeypatch):
    monkeypatch.setattr("kafkaupgrade.rollout.state.state_file.MAX_FILE_BYTES", 100)

    with pytest.raises(RolloutError, match="cannot be written: it is larger"):
        cluster.apply()

    assert cluster.requests == []


def test_a_named_pipe_is_rejected_instead_of_awaited(cluster):
    os.mkfifo(cluster.state_file)

    with pytest.raises(RolloutError, match="not a regular file"):
        cluster.apply()


@pytest.mark.parametrize(
    ("pattern", "replacement", "message"),
    [
        (r"(?s).+", "", "Expecting value"),
        (r"(?s).+", "[]", "not a state file"),
        (r'"version": 1', '"version": 6', "version 6"),
        (r'"must_hold": true', '"must_hold": false', "although a restart is pending"),
        (r'"unverified": \[\]', '"unverified": [1]', ".progress.unverified has an invalid value"),
        (r'"must_hold": true,', "", ".progress.must_hold is missing"),
        (r'"must_hold": true', '"must_hold": 1', ".progress.must_hold has an invalid value"),
        (r'"stage": "failed"', '"stage": []', ".progress.pending[0].stage has an invalid value"),
        (r'"1": "c1"', '"1": 1', ".approval.hosts.1 has an invalid value"),
        (r'"1": "c1"', '"one": "c1"', ".approval.hosts has a key"),
        (r'"version": 1', '"version": 1, "colour": 1', ".colour is unknown"),
    ],
)
def test_an_invalid_file_is_named_with_its_field_and_kept(cluster, pattern, replacement, message):
    text = re.sub(pattern, replacement, VERSION_1.read_text())
    cluster.state_file.write_text(text)

    with pytest.raises(RolloutError, match=f"state.json is invalid: .*{re.escape(message)}"):
        cluster.apply()

    assert cluster.state_file.read_text() == text


@pytest.mark.parametrize(
    ("evidence", "message"),
    [
        ({"quotas": {}}, "quotas is unknown"),
        ({"leadership": {}}, "leadership.led_partitions is missing"),
        ({"listeners": {"listeners": {"A": ["up"]}}}, "listeners.listeners.A[0] has an invalid value"),
    ],
)
def test_an_invalid_record_of_a_check_is_named(cluster, evidence, message):
    cluster.apply(max_nodes=1)
    stored = json.loads(cluster.state_file.read_text())
    stored["progress"]["accounts"]["2"]["evidence"] = evidence
    cluster.state_file.write_text(json.dumps(stored))

    with pytest.raises(RolloutError, match=re.escape(f".progress.accounts.2.evidence.{message}")):
        cluster.apply()

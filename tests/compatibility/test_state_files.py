"""A state file that a release wrote at any stage of ``apply`` resumes as it did in that release."""

import json
from pathlib import Path

import pytest

from kafkaupgrade.rollout.state.accounts import UNCHECKED_PROCESS, UNSEEN_PROCESS
from kafkaupgrade.rollout.state.state_file import read_state, write_state
from kafkaupgrade.rollout.verification.check_table import RECORD_TYPES
from kafkaupgrade.rollout.verification.coverage import find_limit
from tests.compatibility import loss_states
from tests.compatibility.recordings import find_differences
from tests.compatibility.state_files import resume

STAGES = {
    f"{path.stem} {name}": stage
    for path in sorted(Path(__file__).parent.glob("data/state-files/*.json"))
    for name, stage in json.loads(path.read_text()).items()
}
FILLED_STATE = Path(__file__).with_name("data") / "f9445b3_filled_state.json"
"""What ``write_state`` of 0.6.0 wrote for an invented state with a value in every field.

Modelled nodes respond to no request, so their rollouts leave parts empty, such as most of a broker's evidence.
"""
FILLED_VERSION_4 = FILLED_STATE.with_name("da5fcd4_filled_state.json")
"""The same for 0.7.0. Its account has each gap that a later run must recognize by its words."""
FILLED_VERSION_4_FILES = [FILLED_VERSION_4, FILLED_STATE.with_name("e7c94b4_filled_state.json")]
"""The file of 0.8.0 adds the records of first offsets, of voters and of certificates."""
FILLED_VERSION_5 = FILLED_STATE.with_name("a5cf612_filled_state.json")
"""The file of 0.9.0 adds the losses, a rejected retention and the record of a shutdown. 0.10.0 has the same fields."""
LOSS_STATES = {
    (path.stem, history): stage
    for path in sorted(Path(__file__).parent.glob("data/loss-states/*.json"))
    for history, stage in json.loads(path.read_text()).items()
}


@pytest.mark.extended
@pytest.mark.parametrize("name", STAGES)
def test_released_state_file_resumes_with_the_same_changes_and_endings(name, tmp_path):
    stage = STAGES[name]
    differences = list(find_differences(stage["result"], resume(stage, tmp_path)))
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize(
    ("release", "stages", "empty_keys"),
    [
        ("8f642ac", {"launched", "returned", "failed"}, set()),
        ("f9445b3", {"queued", "launched", "returned", "failed"}, {"replaced_goals"}),
        ("da5fcd4", {"queued", "launched", "returned", "failed"}, {"replaced_goals", "command_options"}),
        ("e7c94b4", {"queued", "launched", "returned", "failed"}, {"replaced_goals", "command_options"}),
        ("a5cf612", {"queued", "launched", "returned", "failed"}, {"replaced_goals", "command_options"}),
        ("b5a8c84", {"queued", "launched", "returned", "failed"}, {"replaced_goals", "command_options"}),
    ],
)
def test_released_state_files_have_each_stage_and_fill_each_part(
    release: str, stages: set[str], empty_keys: set[str]
) -> None:
    """`FILLED_STATE` has values for ``empty_keys``."""
    states = [json.loads(stage["file"]) for name, stage in STAGES.items() if name.startswith(release)]
    pending = [restart for state in states for restart in state["progress"]["pending"]]

    assert {restart["stage"] for restart in pending} == stages
    for objects in (states, pending, [state["progress"] for state in states]):
        assert {key for entry in objects for key, value in entry.items() if value} == objects[0].keys() - empty_keys


def test_filled_state_file_keeps_every_value_when_it_is_read_and_written(tmp_path: Path) -> None:
    released = json.loads(FILLED_STATE.read_text())
    del released["version"]
    progress = released["progress"]
    progress["accounts"] = {key: {"gaps": gaps} for key, gaps in progress.pop("gaps").items()}
    path = tmp_path / "state.json"

    write_state(path, read_state(FILLED_STATE))

    written = json.loads(path.read_text())
    for pending in written["progress"]["pending"]:
        values = {key: value for record in pending["evidence"].values() for key, value in record.items()}
        pending["settings"] = values.pop("settings")
        pending["evidence"] = values if "data" in pending["evidence"] else None
    assert list(find_differences(released, written)) == []


def test_filled_state_file_gives_a_valid_record_to_each_check_of_its_release() -> None:
    evidence = read_state(FILLED_STATE, RECORD_TYPES).pending[1].evidence

    assert evidence.keys() == {"configs", "data", "listeners", "leadership", "coordinators"}


@pytest.mark.parametrize("released", FILLED_VERSION_4_FILES, ids=lambda path: path.stem)
def test_filled_file_of_version_4_has_valid_records_and_keeps_every_value(released: Path, tmp_path: Path) -> None:
    path = tmp_path / "state.json"

    write_state(path, read_state(released, RECORD_TYPES))

    written = json.loads(path.read_text())
    losses = written["progress"].pop("losses")
    expected = json.loads(released.read_text()) | {"version": 5}
    # Version 4 has the losses of a node that is not pending in this record, and nothing else that a run reads.
    has_losses = expected["progress"]["accounts"]["2"]["evidence"].pop("first offsets", None) is not None
    assert written == expected
    replica = {"topic": "orders", "partition": 2, "topic_id": "AAAAAAAAAAAAAAAAAAAH0Q"}
    loss = {"earlier_offset": 0, "first_offset": 305, "leader_epoch": 1, "found_at_ms": 1798000000000}
    open_losses = [{"node_id": node_id, **replica, **loss, "is_older": False} for node_id in (2, 1) if has_losses]
    assert losses == {"open": open_losses, "accepted": [], "settled_ids": []}


def test_filled_file_of_version_5_has_valid_records_and_keeps_every_value(tmp_path):
    path = tmp_path / "state.json"

    write_state(path, read_state(FILLED_VERSION_5, RECORD_TYPES))

    assert json.loads(path.read_text()) == json.loads(FILLED_VERSION_5.read_text())


@pytest.mark.core
@pytest.mark.extended
@pytest.mark.parametrize(("release", "history"), LOSS_STATES)
def test_released_state_file_with_a_loss_resumes_with_the_same_endings(release, history):
    released = LOSS_STATES[release, history]

    assert loss_states.resume(history, released["file"])["endings"] == released["endings"]


def test_released_gaps_are_recognized_however_this_release_words_them() -> None:
    account = read_state(FILLED_VERSION_4).accounts[2]

    limits = map(find_limit, account.drop_gap(UNCHECKED_PROCESS).drop_gap(UNSEEN_PROCESS).gaps)

    assert [limit and limit.name for limit in limits] == [
        "HIDDEN_VALUES",
        "CHAINS",
        "CREDENTIALS",
        "GROUP_LOADING",
        "TRANSACTION_LOADING",
        "CONTROLLER_VOLUMES",
    ]

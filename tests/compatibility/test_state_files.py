"""A state file that a release wrote at any stage of ``apply`` resumes as it did in that release."""

import json
from pathlib import Path

import pytest

from tests.compatibility.recordings import find_differences
from tests.compatibility.state_files import resume

STAGES = {
    f"{path.stem} {name}": stage
    for path in sorted(Path(__file__).parent.glob("data/state-files/*.json"))
    for name, stage in json.loads(path.read_text()).items()
}


@pytest.mark.parametrize("name", STAGES)
def test_released_state_file_resumes_with_the_same_changes_and_endings(name, tmp_path):
    stage = STAGES[name]
    differences = list(find_differences(stage["result"], resume(stage, tmp_path)))
    assert not differences, "\n".join(differences)


def test_released_state_files_have_each_stage_and_fill_each_part():
    states = [json.loads(stage["file"]) for name, stage in STAGES.items() if name.startswith("8f642ac")]
    pending = [restart for state in states for restart in state["progress"]["pending"]]

    assert {restart["stage"] for restart in pending} == {"launched", "returned", "failed"}
    for objects in (states, pending, [state["progress"] for state in states]):
        assert {key for entry in objects for key, value in entry.items() if value} == objects[0].keys()

"""Tests option names and values in the forms in which users type them."""

import pytest

from mockcontroller.node.plan import Plan
from tests.support.user_files.samples import save

CONSTRAINT = '[[constraint]]\nconfig = "log.segment.bytes"\nfrom = "4.4-IV0"\nat_least = 16777216\n'
LEVEL_3_9 = 21


def test_patch_release_is_accepted_as_a_metadata_version():
    (node,) = Plan.of({"metadata_version": "3.9.1"}).nodes
    assert node.metadata_version == LEVEL_3_9


def test_voter_list_may_contain_spaces():
    (node,) = Plan.of({"static_voters": "3000@127.0.0.1:9093, 1@[::1]:9093"}).nodes
    assert node.static_voters == (3000, 1)


def test_paths_in_a_scenario_are_relative_to_its_file(tmp_path):
    save(tmp_path / "beside.toml", CONSTRAINT)
    scenario = save(tmp_path / "s.toml", "[options]\nconfig_constraints = 'beside.toml'")
    assert Plan.of({"scenario": str(scenario)}).nodes[0].configs.constraints is not None


def test_scenario_key_with_dashes_reports_the_correct_spelling(tmp_path):
    scenario = save(tmp_path / "s.toml", "[options]\nmetadata-version = '3.9'")
    with pytest.raises(ValueError, match="is spelled 'metadata_version'"):
        Plan.of({"scenario": str(scenario)})

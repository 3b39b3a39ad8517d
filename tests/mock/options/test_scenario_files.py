"""Scenario files are validated, and supply the options of a cluster (P4 in docs/dev/requirements.md)."""

from __future__ import annotations

import json
import tomllib
from pathlib import Path

import jsonschema  # type: ignore[import-untyped]
import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import arunning_cluster, running_cluster
from mockcontroller.options.scenario import SCHEMA, list_scenarios, read_scenario


@pytest.mark.extended
def test_each_scenario_matches_the_json_schema() -> None:
    schema = json.loads(SCHEMA.read_text("utf-8"))
    for name in list_scenarios():
        jsonschema.validate(tomllib.loads((SCHEMA.parent / f"{name}.toml").read_text("utf-8")), schema)


def test_json_schema_rejects_an_unknown_option() -> None:
    schema = json.loads(SCHEMA.read_text("utf-8"))
    with pytest.raises(jsonschema.ValidationError):
        jsonschema.validate({"options": {"nods": "3000=4.4"}}, schema)


def count_nodes(scenario: str) -> int:
    options = read_scenario(scenario)
    return len(options["nodes"]) if "nodes" in options else 1


@pytest.mark.parametrize("name", list_scenarios())
def test_running_cluster_starts_each_scenario(name: str) -> None:
    with running_cluster(scenario=name) as cluster:
        assert len(cluster.bootstrap.split(",")) == count_nodes(name)
        assert 3000 in cluster.nodes


@pytest.mark.parametrize("name", list_scenarios())
async def test_arunning_cluster_starts_each_scenario(name: str) -> None:
    async with arunning_cluster(scenario=name) as cluster:
        assert len(cluster.bootstrap.split(",")) == count_nodes(name)
        assert 3000 in cluster.nodes


def test_cluster_of_a_single_node_scenario_keeps_its_state_across_a_restart() -> None:
    with running_cluster(scenario="stale-controllers") as cluster:
        cluster.kill(3000)
        cluster.start(3000)
        assert sorted(cluster.registrations) == [3000, 9990, 9991]


def test_explicit_options_override_the_scenario() -> None:
    """The scenario has the nodes 3000 to 3002, and by itself kills both 3001 and 3002."""
    with running_cluster(scenario="lost-majority", killed=[3002]) as cluster:
        assert cluster.active_id == 3000
        assert sorted(cluster.nodes) == [3000, 3001]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        pytest.param("about = 1 = 2", "scenario", id="invalid TOML"),
        pytest.param("options = 3", "an [options] table", id="options are not a table"),
        pytest.param("[options]\nnodes = '3000=4.4'\nnods = 3", "'nods' (did you mean nodes?)", id="unknown option"),
        pytest.param("steps = []", "expected only 'about' and an [options] table", id="unknown key"),
        pytest.param(
            "[options]\nnodes = '3000=4.4'\nkilled = [3007]", "killed 3007: the nodes are 3000", id="unknown node"
        ),
    ],
)
def test_invalid_scenario_reports_reason(text: str, reason: str, tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_text(text, "utf-8")
    with pytest.raises(OptionError) as error, running_cluster(scenario=str(path)):
        pytest.fail("the cluster started")
    assert reason in str(error.value)


def test_unknown_scenario_gets_a_suggestion() -> None:
    with pytest.raises(OptionError) as error, running_cluster(scenario="lost-majorty"):
        pytest.fail("the cluster started")
    assert "unknown scenario (did you mean lost-majority?)" in str(error.value)

"""Upgrades of the fork, whose releases 4.0 to 4.3 skip a marked registration, and whose 4.4 does not."""

import json
from contextlib import ExitStack

import pytest

from kafkaupgrade import Goal, RunOptions, apply_plan
from mockcontroller import running, running_cluster
from tests.support.upgrade.fork_logs import (
    FORK_OPTIONS,
    check_upgrade_is_complete,
    list_commands,
    mark_stale_controller,
    run_commands,
)
from tests.support.upgrade.kafka_upgrade_runs import plan_as_json, shorten_waits

pytestmark = pytest.mark.usefixtures("short_guard_waits")


@pytest.fixture(autouse=True)
def _short_waits(monkeypatch):
    shorten_waits(monkeypatch)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("release", "target", "options", "marks_again"),
    [
        pytest.param("4.0", "4.4", [], True, id="the target has no patch"),
        pytest.param("4.0", "4.4", ["--behaviour", "vanilla"], True, id="declared vanilla"),
        pytest.param("4.0", "4.4", ["--behaviour", "patched"], False, id="declared patched"),
        pytest.param("4.0", "4.3", [], False, id="the target has the patch"),
        pytest.param("4.3", "4.4", [], False, id="the ranges admit the target"),
    ],
)
def test_plan_marks_a_registration_again_only_if_it_would_block(release, target, options, marks_again):
    with running(**FORK_OPTIONS | {"release": release}) as mock:
        mark_stale_controller(mock.bootstrap)
        report = plan_as_json(mock.bootstrap, *options, version=target)

    assert any("decommission-controller" in command for command in list_commands(report)) == marks_again
    assert ("It is marked already" in json.dumps(report)) == marks_again


def test_plan_of_the_fork_finalizes_every_feature_on_stock_4_4(tmp_path):
    with running(data_dir=tmp_path, **FORK_OPTIONS) as fork:
        mark_stale_controller(fork.bootstrap)
        report = plan_as_json(fork.bootstrap, version="4.4")

    with running(data_dir=tmp_path, listen=fork.bootstrap, behaviour="vanilla") as stock:
        run_commands(report)
        check_upgrade_is_complete(stock.bootstrap)


def apply_upgrade(directory, restart, bootstrap, accept=()):
    options = RunOptions(stable_for_s=0, finalize=True, accept=accept, state_file=directory / "state.json")
    # The first run holds after its restarts, and the second finalizes.
    for expected_kind in ("held", "completed"):
        ending = apply_plan(Goal(release_version="4.4"), restart, options, bootstrap_controllers=bootstrap)
        assert ending.kind == expected_kind, ending.as_json()
    check_upgrade_is_complete(bootstrap)


@pytest.mark.extended
def test_apply_takes_the_fork_to_stock_4_4(tmp_path):
    with ExitStack() as process:
        fork = process.enter_context(running(data_dir=tmp_path / "data", **FORK_OPTIONS))
        mark_stale_controller(fork.bootstrap)

        def restart(_):
            process.close()
            process.enter_context(running(data_dir=tmp_path / "data", listen=fork.bootstrap, behaviour="vanilla"))

        apply_upgrade(tmp_path, restart, fork.bootstrap, accept=("quorum",))


@pytest.mark.extended
def test_apply_also_completes_if_the_target_has_the_patch_after_all(tmp_path):
    options = {name: value for name, value in FORK_OPTIONS.items() if name != "release"}
    with running_cluster(nodes="1=4.0,2=4.0,3=4.0", **options) as cluster:
        mark_stale_controller(cluster.bootstrap)

        def restart(node):
            cluster.kill(node.node_id)
            cluster.start(node.node_id, release=node.release)

        apply_upgrade(tmp_path, restart, cluster.bootstrap)

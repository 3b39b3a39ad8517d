"""A plan that was made on a mock of the fork works on a real controller that continues the mock's log."""

import shutil

from mockcontroller import running
from tests.support.commands.command_lines import run_line
from tests.support.real_kafka.nodes import CLUSTER_ID
from tests.support.upgrade.fork_logs import (
    FORK_OPTIONS,
    MARKED_ID,
    check_upgrade_is_complete,
    mark_stale_controller,
    run_commands,
)
from tests.support.upgrade.kafka_upgrade_runs import plan_as_json


def test_plan_of_the_fork_finalizes_every_feature_on_a_real_4_4(make_unstarted_controller):
    real = make_unstarted_controller("4.4.0")
    shutil.rmtree(real.data_folder)
    with running(data_dir=real.data_folder, listen=real.bootstrap, cluster_id=CLUSTER_ID, **FORK_OPTIONS) as fork:
        mark_stale_controller(fork.bootstrap)
        report = plan_as_json(fork.bootstrap, version="4.4")

    real.restart()
    dry_run = "upgrade --release-version 4.4 --dry-run"
    blocked = run_line(f"kafka-features --bootstrap-controller {real.bootstrap} {dry_run}")
    assert blocked.code == 1
    assert str(MARKED_ID) in blocked.out + blocked.err

    run_commands(report)
    check_upgrade_is_complete(real.bootstrap)

"""``kafka-upgrade`` on real controllers that have one cluster id, but lead separate quorums."""

import pytest

from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, PASSED, run_json


@pytest.mark.parametrize("quorum", ["dynamic", "static"])
def test_two_standalone_controllers_are_blocked_together_and_healthy_alone(make_real_controller, quorum):
    first, second = (make_real_controller("4.4.0", quorum=quorum) for _ in range(2))
    assert first.cluster_id == second.cluster_id

    for command in ("health", "check"):
        code, report = run_json(f"{command} -C {first.bootstrap},{second.bootstrap}")
        assert code == BLOCKED
        (blocker,) = report["blockers"]
        assert "2 quorums" in blocker
        assert f"At {first.bootstrap}: " in blocker
        assert f"At {second.bootstrap}: " in blocker

    assert run_json(f"health -C {first.bootstrap},localhost:{first.port}").code == PASSED


def test_all_addresses_of_one_quorum_pass_without_an_assumption(static_quorum):
    code, report = run_json(f"health -C {static_quorum.bootstrap} --wait 60")

    assert (code, report["assumptions"]) == (PASSED, [])

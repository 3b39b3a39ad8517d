"""The lock of a terminated COMMAND lasts as long as its process group, whoever holds the descriptor."""

import subprocess

import pytest

from kafkaupgrade import RolloutError
from kafkaupgrade.rollout.processes.locks import StateLocks


@pytest.mark.parametrize("is_terminated", [False, True])
def test_what_command_leaves_running_excludes_a_run_only_after_a_termination(tmp_path, is_terminated):
    locks = StateLocks(tmp_path / "state.json")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["sh", "-c", "exec 3<&0; cat <&3 &"], start_new_session=True, **pipes) as leader:
        with locks.hold_for_command() as lock:
            lock.guard(leader.pid, whole_group=is_terminated)
        leader.wait()

        if is_terminated:
            with pytest.raises(RolloutError, match=f"process group {leader.pid}"), locks.hold_for_run():
                pass
        else:
            with locks.hold_for_run():
                assert leader.communicate(b"alive")[0] == b"alive"

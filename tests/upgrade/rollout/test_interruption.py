"""How signals and the output of COMMAND reach a run."""

import os
import signal

from kafkaupgrade import Goal, Interruption, RunOptions, apply_plan


def test_the_blocking_function_takes_sigterm_as_an_interruption(cluster):
    async def restart(node):
        # Without the run's handler, this would end the tests.
        assert callable(signal.getsignal(signal.SIGTERM))
        os.kill(os.getpid(), signal.SIGTERM)
        cluster.start(node.planned)

    options = RunOptions(state_file=cluster.state_file)

    assert apply_plan(Goal(release_version="4.2"), restart, options, **cluster.connection).kind == "interrupted"


async def test_a_hangup_ends_a_run_but_a_second_one_does_not_terminate_command():
    notices = []
    interruption = Interruption()

    with interruption.defer(lambda: notices.append("stopping")):
        interruption.request_once()
        interruption.request_once()
        assert not interruption.scope.cancel_called

    assert (notices, interruption.scope.cancel_called) == (["stopping"], True)


def test_a_failure_of_command_ends_with_its_exit_code_and_its_last_lines(cluster, capsys):
    ending = cluster.apply(command=["sh", "-c", "echo one; echo two; echo; echo three >&2; exit 7"])

    reason, output = ending.sections[-1].items[0].details
    assert (reason, output.lines) == ("COMMAND exited with 7.", ["two", "three"])
    assert capsys.readouterr().err == "one\ntwo\n\nthree\n"

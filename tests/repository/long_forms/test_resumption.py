"""Tests interruptions of ``make long``, and commands that run at the same time."""

import os
import shutil
import signal

import pytest

from kafkaupgrade.rollout.processes.process_groups import is_process_running


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL], ids=lambda number: number.name)
def test_interruption_ends_the_form_and_the_same_command_resumes(project, number):
    with project.run_until_blocked("AREA=slow") as (runner, pids):
        runner.send_signal(number)
        assert runner.wait() != 0

    output = project.run("AREA=slow")

    assert not any(map(is_process_running, pids))
    assert (project.root / "build/cleaned").exists()
    assert len(project.list_seeds("first")) == len(project.list_seeds("last")) == 1
    interrupted_seed, repeated_seed = project.list_seeds("blocking")
    assert repeated_seed == interrupted_seed
    assert output.endswith("3 passed, 0 failed, 0 could not run\n")


def test_interrupted_runner_ends_after_its_form_with_a_summary(project):
    with project.run_until_blocked("AREA=slow") as (runner, pids):
        runner.terminate()
        output = runner.stdout.read()

        assert runner.wait() == 130
        assert not any(map(is_process_running, pids))
    assert "1 passed, 0 failed, 0 could not run, 1 unfinished, 1 not started" in output


def test_form_that_exits_as_interrupted_resumes_at_its_unfinished_part(project):
    arguments = ("NAME=divided", "CASES=early blocking")
    with project.run_until_blocked(*arguments) as (runner, (form_pid, _)):
        os.kill(form_pid, signal.SIGINT)

        assert runner.wait() == 130

    project.run(*arguments)

    assert (len(project.list_seeds("early")), len(project.list_seeds("blocking"))) == (1, 2)


def test_failure_before_the_interruption_still_fails_the_batch(project):
    project.interrupt("NAME=failing blocking")

    project.run("NAME=failing blocking", exit_code=1)

    assert len(project.list_seeds("failing")) == 1


def test_changed_code_starts_over(project):
    project.interrupt("AREA=slow")
    with (project.root / "program.py").open("a") as program:
        program.write("# changed\n")

    output = project.run("AREA=slow")

    assert len(project.list_seeds("first")) == 2
    assert "with changes" in output


def test_changed_parameter_starts_over(project):
    project.interrupt("AREA=slow")

    project.run("AREA=slow", "CASES=other")

    assert len(project.list_seeds("first")) == 2


def test_nothing_resumes_without_git(project):
    shutil.rmtree(project.root / ".git")
    project.interrupt("AREA=slow")

    project.run("AREA=slow")

    assert len(project.list_seeds("first")) == 2


def test_simultaneous_commands_keep_each_others_state(project):
    with project.run_until_blocked("AREA=slow"):
        project.run("NAME=passing")

    project.run("AREA=slow")

    assert len(project.list_seeds("first")) == 1
    assert [run.result for run in project.state.list_runs("passing")] == ["passed"]


def test_command_that_is_already_running_is_rejected(project):
    with project.run_until_blocked("AREA=slow"):
        assert "already running" in project.run("AREA=slow", exit_code=2)


def test_form_waits_for_its_run_by_another_command(project):
    with project.run_until_blocked("AREA=slow") as (runner, _), project.start("NAME=blocking") as second_runner:
        first_line = second_runner.stdout.readline()
        runner.terminate()
        second_runner.communicate()

    assert first_line == "blocking: waiting for another run of it to end\n"
    assert second_runner.returncode == 0

"""Tests what ``make long`` reports and records."""

import re

STALE = "not known for the present code"


def test_batch_goes_on_after_a_failure_and_ends_with_each_result(project):
    output = project.run("AREA=mixed", exit_code=1)

    failing, lacking, passing, totals = output.splitlines()[-4:]
    assert re.fullmatch(r"failing  failed at \w{8}, 0 min \d+ s, seed \d+, exit code 3, see .*\.log", failing)
    assert re.fullmatch(r"lacking  could not run at \w{8}: no no-such-program on the PATH", lacking)
    assert re.fullmatch(r"passing  passed at \w{8}, 0 min \d+ s, seed \d+", passing)
    assert totals == "1 passed, 1 failed, 1 could not run"


def test_form_with_an_unmet_need_is_not_started_and_fails_the_command(project):
    project.run("NAME=passing,lacking", exit_code=1)

    assert project.list_seeds("lacking") == []


def test_run_is_recorded_with_its_commit_seed_and_output(project):
    output = project.run("NAME=passing", "KAFKAPROTO_SEED=7", "CASES=* 'a b'")

    (run,) = project.state.list_runs("passing")
    assert (run.commit, run.seed, run.result) == (project.git("rev-parse", "--short=8", "HEAD"), "7", "passed")
    assert run.duration_s is not None
    assert "words ['*', 'a b'] CI true" in output
    assert project.state.locate_log(run).read_text() in output


def test_finished_batch_runs_again_on_a_new_seed(project):
    project.run("NAME=passing")
    project.run("NAME=passing")

    assert len(set(project.list_seeds("passing"))) == 2


def test_list_marks_a_pass_once_the_code_has_changed(project):
    project.run("NAME=passing")
    listing = project.run()
    assert "last run  passed" in listing
    assert STALE not in listing

    (project.root / "new.py").touch()

    assert STALE in project.run()


def test_list_keeps_the_last_run_with_default_parameters(project):
    project.run("NAME=passing")
    project.run("NAME=passing", "CASES=one")

    assert re.search(r"full run  passed .*seed \d+\n +last run  passed .*CASES=one", project.run())


def test_result_counts_for_no_code_if_that_changed_during_the_run(project):
    project.run("NAME=writing", "CASES=new.py")
    (project.root / "new.py").unlink()

    assert STALE in project.run()


def test_rewritten_page_is_reported_and_outdates_no_result(project):
    output = project.run("NAME=writing", "CASES=page.md")

    assert "review its changes to page.md" in output
    assert STALE not in output


def test_damaged_record_is_named(project):
    path = project.root / "build/long/passing/damaged.json"
    path.parent.mkdir(parents=True)
    path.write_text("{}")

    assert f"{path}: expected the record of a run" in project.run(exit_code=2)

"""Tests that a form with parts resumes at the interrupted one."""

import shutil

import pytest

from scripts.long_forms.parts import RESULTS_VARIABLE, measure_once, run_part

PARTS = ("first", "blocking", "last")
ARGUMENTS = ("divided", " ".join(PARTS))


def test_resumed_form_repeats_only_the_interrupted_part(project):
    project.interrupt(*ARGUMENTS)

    output = project.run(*ARGUMENTS)

    assert project.count_calls(*PARTS) == [1, 2, 1]
    assert "first: finished before the interruption" in output
    assert (project.root / "build/cleaned").exists()


def test_part_that_failed_before_the_interruption_still_fails_the_form(project):
    arguments = ("divided", "failing blocking")
    project.interrupt(*arguments)

    output = project.run(*arguments, exit_code=1)

    assert project.count_calls("failing") == [1]
    assert "a wrong verdict" in output


def test_interrupted_part_keeps_the_problems_that_it_had_found(project, monkeypatch):
    def fail_and_interrupt():
        yield "intermittent"
        yield "constant"
        raise KeyboardInterrupt

    monkeypatch.chdir(project.root)
    monkeypatch.setenv(RESULTS_VARIABLE, "build/parts")
    with pytest.raises(KeyboardInterrupt):
        run_part("first", fail_and_interrupt)

    assert run_part("first", iter, ["constant", "later"]) == ["intermittent", "constant", "later"]


def test_changed_code_repeats_each_part(project):
    project.interrupt(*ARGUMENTS)
    (project.root / "new.py").touch()

    project.run(*ARGUMENTS)

    assert project.count_calls(*PARTS) == [2, 2, 1]


def test_other_entries_repeat_each_part(project):
    project.interrupt(*ARGUMENTS)

    project.run("divided", "first")

    assert project.count_calls("first") == [2]


def test_nothing_resumes_without_git(project):
    shutil.rmtree(project.root / ".git")
    project.interrupt(*ARGUMENTS)

    project.run(*ARGUMENTS)

    assert project.count_calls(*PARTS) == [2, 2, 1]


def test_part_that_ran_on_other_code_is_repeated_after_the_code_is_restored(project):
    arguments = ("divided", "first editing blocking")
    project.interrupt(*arguments)
    (project.root / "new.py").unlink()

    project.run(*arguments)

    assert project.count_calls("first") == [1]
    assert project.count_calls("editing") == [2]


def test_finished_form_repeats_each_part(project):
    project.run(*ARGUMENTS)
    project.run(*ARGUMENTS)

    assert project.count_calls(*PARTS) == [2, 2, 2]


@pytest.mark.parametrize("name", ["docs/reference/services.md", "docs/results/services.jsonl"])
def test_rewritten_page_or_file_of_results_discards_no_result(project, monkeypatch, name):
    monkeypatch.chdir(project.root)
    monkeypatch.setenv(RESULTS_VARIABLE, "build/parts")
    run_part("first", iter, ["a problem"])
    path = project.root / name
    path.parent.mkdir(parents=True)
    path.touch()

    assert run_part("first", iter, []) == ["a problem"]


def test_interrupted_part_keeps_its_measurements_until_the_code_changes(project, monkeypatch):
    monkeypatch.chdir(project.root)
    monkeypatch.setenv(RESULTS_VARIABLE, "build/parts")

    def check():
        yield measure_once("trial", lambda: "a loss")
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run_part("first", check)

    assert measure_once("trial", lambda: "a pass") == "a loss"
    (project.root / "new.py").touch()
    assert measure_once("trial", lambda: "a pass") == "a pass"


def test_unreadable_results_are_an_error_that_names_their_file(tmp_path, monkeypatch):
    path = tmp_path / "empty.parts"
    path.touch()
    monkeypatch.setenv(RESULTS_VARIABLE, str(path))

    with pytest.raises(SystemExit, match=r"empty\.parts: expected the results"):
        run_part("first", iter, [])


def test_part_always_runs_without_the_runner(monkeypatch):
    monkeypatch.delenv(RESULTS_VARIABLE, raising=False)

    assert run_part("first", iter, []) == []
    assert run_part("first", iter, ["a problem"]) == ["a problem"]

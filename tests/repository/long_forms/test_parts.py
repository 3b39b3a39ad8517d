"""Tests that a form with parts resumes at the interrupted one."""

import pytest

from scripts.long_forms.parts import RESULTS_VARIABLE, measure_once, run_part

PARTS = ("first", "blocking", "last")
ARGUMENTS = ("NAME=divided", f"CASES={' '.join(PARTS)}")
TEST_FILE = """
import runpy, sys

def test_{name}():
    sys.argv[1:] = ["{name}", "1"]
    try:
        runpy.run_path("program.py")
    except SystemExit as ending:
        assert ending.code == 0
"""


def count_calls(project):
    return [len(project.list_seeds(part)) for part in PARTS]


def test_resumed_form_repeats_only_the_interrupted_part(project):
    project.interrupt(*ARGUMENTS)

    output = project.run(*ARGUMENTS)

    assert count_calls(project) == [1, 2, 1]
    assert "first: finished before the interruption" in output
    assert " s after resuming" in output


def test_part_that_failed_before_the_interruption_still_fails_the_form(project):
    arguments = ("NAME=divided", "CASES=failing blocking")
    project.interrupt(*arguments)

    output = project.run(*arguments, exit_code=1)

    assert len(project.list_seeds("failing")) == 1
    assert "a wrong verdict" in output


def test_form_of_test_files_resumes_at_the_interrupted_file_and_keeps_a_failure(project):
    (project.root / "suite").mkdir()
    for number, name in enumerate(("failing", "blocking", "last")):
        (project.root / f"suite/test_{number}.py").write_text(TEST_FILE.format(name=name))
    project.interrupt("NAME=by-file")
    assert (project.root / "build/cleaned").exists()

    output = project.run("NAME=by-file", exit_code=1)

    assert [len(project.list_seeds(name)) for name in ("failing", "blocking", "last")] == [1, 2, 1]
    assert output.count("pytest ended with exit code") == 1
    assert "suite/test_0.py: pytest ended with exit code 1" in output


def test_file_that_is_skipped_at_import_is_reported_as_not_run(project):
    (project.root / "suite").mkdir()
    (project.root / "suite/test_0.py").write_text("import pytest\npytest.importorskip('no_such_module')\n")

    assert "suite/test_0.py: no test ran" in project.run("NAME=by-file", exit_code=1)


def test_interrupted_file_keeps_a_failure_that_does_not_recur(project):
    intermittent_test = "import os\ndef test_intermittent():\n    assert not os.path.exists('build/block')\n"
    (project.root / "suite").mkdir()
    (project.root / "suite/test_0.py").write_text(intermittent_test + TEST_FILE.format(name="blocking"))
    project.interrupt("NAME=by-file")

    output = project.run("NAME=by-file", exit_code=1)

    assert "2 passed" in output
    assert "suite/test_0.py::test_intermittent: failed" in output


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

    output = project.run(*ARGUMENTS)

    assert count_calls(project) == [2, 2, 1]
    assert "after resuming" not in output


def test_part_that_ran_on_other_code_is_repeated_after_the_code_is_restored(project):
    arguments = ("NAME=divided", "CASES=first editing blocking")
    project.interrupt(*arguments)
    (project.root / "new.py").unlink()

    project.run(*arguments)

    assert len(project.list_seeds("first")) == 1
    assert len(project.list_seeds("editing")) == 2


def test_finished_form_repeats_each_part(project):
    project.run(*ARGUMENTS)
    project.run(*ARGUMENTS)

    assert count_calls(project) == [2, 2, 2]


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

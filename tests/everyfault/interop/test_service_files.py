"""``--output-command``, and the directories of each run of a service."""

import shlex
from pathlib import Path

import pytest

from mockcontroller import every_fault
from tests.everyfault.command.every_fault_runs import run_every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_FLAGS, SERVICE_OPTIONS, build_command, list_verdicts

pytestmark = pytest.mark.usefixtures("newest_kafka")

CRASH = "crash=after@OffsetCommit#1"
LOG_DIRECTORIES = """
log=$1 target=$2 work=$3
shift 3
echo "$work|$TMPDIR|$(pwd -P)|$(ls "$work")|$(ls "$TMPDIR")" >> "$log"
ln -sfn "$target" "$work/link"
ln -sfn "$target" "$TMPDIR/link"
exec "$@"
"""


@pytest.mark.parametrize(("commit", "verdict", "lost_count"), [("last", "ok", 0), ("first", "lost 3/3", 1)])
def test_rows_in_the_work_directory_are_judged(commit, verdict, lost_count):
    command = build_command("storing_service.py", "{work_dir}/rows", f"--commit={commit}")

    report = every_fault(command, output_command="cat {work_dir}/rows", faults=CRASH, **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert [(result.shown, result.delivery.lost) for result in report.results] == [(verdict, lost_count)], report
    assert [risk.code for risk in report.failing_risks] == ["unreached-output"]


def test_rows_of_an_earlier_run_are_rejected_and_left_in_place(tmp_path):
    rows = tmp_path / "rows"
    rows.write_text("header\n")
    options = [*SERVICE_FLAGS, "--output-command", shlex.join(["cat", str(rows)]), "--faults", CRASH]

    process = run_every_fault(*options, "--", *build_command("storing_service.py", str(rows)))

    assert "old rows would hide a loss" in process.stderr
    assert process.returncode == 2
    first_run = [f"{number} {number}" for number in range(1, 21)]
    assert sorted(rows.read_text().splitlines()) == sorted(["header", *first_run])


def test_setup_resets_the_rows_before_each_run_and_not_at_a_restart(tmp_path):
    rows = str(tmp_path / "rows")
    command = build_command("storing_service.py", rows)
    reset = ["sh", "-c", 'echo header > "$0"', rows]

    report = every_fault(command, output_command=["cat", rows], setup=reset, faults=CRASH, **SERVICE_OPTIONS)

    assert report.record_count == 20
    assert [(result.shown, result.delivery.restarts) for result in report.results] == [("ok", 1)], report


def test_directories_last_for_one_run_and_are_removed_without_following_links(tmp_path):
    log = tmp_path / "starts"
    target = tmp_path / "target"
    target.mkdir()
    (target / "file").write_text("kept")
    wrapper = ["sh", "-c", LOG_DIRECTORIES, "sh", str(log), str(target), "{work_dir}"]

    report = every_fault([*wrapper, *build_command("billing_service.py")], faults=CRASH, **SERVICE_OPTIONS)

    assert list_verdicts(report) == {CRASH: "ok"}, report
    # There are two runs without faults, and then one with a restart.
    starts = [line.split("|") for line in log.read_text().splitlines()]
    work_dirs, temp_dirs, current_dirs, work_files, temp_files = zip(*starts, strict=True)
    assert work_files == temp_files == ("", "", "", "link")
    assert (work_dirs[2], temp_dirs[2]) == (work_dirs[3], temp_dirs[3])
    assert len({*work_dirs, *temp_dirs}) == 6
    assert set(current_dirs) == {str(Path.cwd())}
    assert not any(Path(directory).exists() for directory in (*work_dirs, *temp_dirs))
    assert (target / "file").read_text() == "kept"

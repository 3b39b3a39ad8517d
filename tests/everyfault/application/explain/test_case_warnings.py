"""A case has at most one warning, which says what was seen."""

from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.case_warnings import CaseWarnings
from everyfault.application.explain.progress import describe_progress
from everyfault.application.explain.remarks import Remark
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.transfers import Commit
from everyfault.cases.points import Point
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import build_baseline, build_case, build_entries, build_run

FIRST, SECOND, THIRD = (build_case(f"drop=before@Produce#{nth}") for nth in (1, 2, 3))
SLOW, ODD, USUAL = map(Remark, ("slow", "odd", "usual"))


def test_remarks_of_a_case_share_one_warning_and_a_usual_one_is_given_once():
    warnings = CaseWarnings()
    for case, remarks in [((), [USUAL]), (FIRST, [USUAL, SLOW]), (FIRST, [ODD]), (SECOND, [SLOW]), (THIRD, [SLOW])]:
        warnings.add(case, remarks)

    lines = list(warnings.describe())

    assert [[word for word in ("usual", "slow", "odd", "#1", "#2", "#3") if word in line] for line in lines] == [
        ["usual"],
        ["slow", "odd", "#1"],
        ["slow", "#2", "#3"],
    ]


def list_details(*commits):
    log = [
        Commit(Point("OffsetCommit", nth), INPUT_TOPIC, 0, range(offset), group)
        for nth, (group, offset) in enumerate(commits, start=1)
    ]
    usual = build_run("abc", inputs="abc")
    _, remarks = report_run(FIRST, build_run("abc", inputs="abc", commits=log), build_baseline(usual))
    return " ".join(remark.detail for remark in remarks)


def test_offset_that_moves_backwards_is_named():
    details = list_details(("billing", 3), ("billing", 2))

    assert ("OffsetCommit#2" in details, "from 3 to 2" in details) == (True, True)


def test_offset_that_catches_up_or_belongs_to_another_group_is_not_named():
    assert list_details(("billing", 3), ("billing", 2), ("billing", 3), ("audit", 1)) == ""


def test_progress_of_an_unfinished_run_names_a_partition_that_was_never_fetched():
    run = build_run("a", inputs="ab", committed_count=1)
    run.logs[INPUT_TOPIC].entries.extend(build_entries("cd", partition=1))

    counts, partitions = describe_progress(run)

    assert ("fetched 2 of 4" in counts, "committed 1" in counts) == (True, True)
    assert partitions.endswith(f"{INPUT_TOPIC}-1")


def test_separator_that_gives_all_inputs_one_key_is_named():
    run = build_run("abc", inputs="abc")
    run.logs[INPUT_TOPIC].entries[:] = build_entries("abc", key=b'{"id"')

    assert any("--key-separator" in line for line in list_baseline_warnings(build_baseline(run, key_separator=":")))
    assert not any("--key-separator" in line for line in list_baseline_warnings(build_baseline(run)))

"""Tests the selection that ``make long NAME=portable-test`` runs on real nodes."""

from tests.support.paths import ROOT


def test_selection_names_only_tests_that_exist():
    missing_ids = []
    for test_id in (ROOT / "tests/mock/portable_tests.txt").read_text("utf-8").splitlines():
        path, _, name = test_id.partition("[")[0].partition("::")
        if f"def {name}(" not in (ROOT / path).read_text("utf-8"):
            missing_ids.append(test_id)

    assert missing_ids == []

"""Tests the notice about cordoned log directories, which take effect only once 4.3-IV0 is finalized."""

import pytest

from tests.support.upgrade.clusters import BLOCKED, PASSED, build_cluster, configure, edit_file, plan, summarize
from tests.upgrade.situations import UNREADABLE

CORDONED = "cordoned.log.dirs"


def build_brokers(*cordons, release="4.4", level="4.2"):
    """Build a cluster whose brokers 4 and 5 have the directories /a and /b, and cordon these."""
    facts = build_cluster(release, brokers=(4, 5), level=level)
    for node_id, cordon in zip((4, 5), cordons, strict=True):
        facts = configure(facts, node_id, {"log.dirs": "/a,/b", CORDONED: cordon})
    return facts


def list_notices(assessment):
    return [finding for finding in assessment.findings if finding.notice == "dormant-cordon"]


@pytest.mark.parametrize(
    ("cordons", "node_ids", "exit_code"),
    [
        (("*", "*"), (4, 5), BLOCKED),
        (("*", "/b,/a"), (4, 5), BLOCKED),
        (("*", "/a"), (4, 5), PASSED),
        (("*", ""), (4,), PASSED),
    ],
)
def test_cordon_is_named_and_blocks_only_if_no_directory_remains(cordons, node_ids, exit_code):
    assessment = plan(build_brokers(*cordons), "4.4")

    (notice,) = list_notices(assessment)
    assert (notice.node_ids, assessment.exit_code) == (node_ids, exit_code)
    assert (summarize(assessment) == ["operator"]) == (exit_code == BLOCKED)


@pytest.mark.parametrize(("cordon", "level", "target"), [("", "4.2", "4.4"), ("*", "4.3", "4.4"), ("*", "4.1", "4.2")])
def test_plan_that_activates_no_cordon_has_no_notice(cordon, level, target):
    assert not list_notices(plan(build_brokers(cordon, cordon, level=level), target))


def test_value_that_old_binaries_hide_is_named_without_blocking():
    (notice,) = list_notices(plan(build_brokers(UNREADABLE, UNREADABLE, release="4.2"), "4.4"))

    assert "Could not read whether it applies to nodes 4, 5." in notice.text
    assert not notice.is_violation


@pytest.mark.parametrize(("release", "blocks"), [("4.2", False), ("4.4", True)])
def test_corrected_file_counts_only_if_the_plan_restarts_its_broker(release, blocks):
    facts = edit_file(build_brokers("*", "*", release=release), 5, {CORDONED: None})

    (notice,) = list_notices(plan(facts, "4.4"))

    assert notice.is_violation == blocks

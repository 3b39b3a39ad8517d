"""Tests the injections that every-fault derives from the requests of a run without faults.

A request's ``refusal`` is the error that a follower returns for it. It replaces NOT_CONTROLLER in a fault.
"""

import pytest

from everyfault.cases.fault_specs import build_cases
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import BaselineRequest, Point, format_case

REQUESTS = (
    BaselineRequest(Point("ApiVersions", nth=1), refusal=None),
    BaselineRequest(Point("DescribeQuorum", nth=1), refusal="NOT_LEADER_OR_FOLLOWER"),
    BaselineRequest(Point("UnregisterController", nth=1), refusal="NOT_CONTROLLER"),
)
ALL_PAIRS = 1000


def test_retry_gets_the_error_that_a_follower_returns_for_its_own_api():
    singles = build_cases("elect,error=NOT_CONTROLLER", REQUESTS)

    pairs = sample_pairs(singles, count=ALL_PAIRS, seed=1)

    retries = [second for _, second in pairs if second.point.nth == 2]
    errors = {(retry.point.api, retry.words["error"]) for retry in retries if "error" in retry.words}
    assert errors == {("DescribeQuorum", "NOT_LEADER_OR_FOLLOWER"), ("UnregisterController", "NOT_CONTROLLER")}


def test_name_of_a_pair_replays_the_same_faults():
    singles = build_cases("elect,error=NOT_CONTROLLER", REQUESTS)
    for pair in sample_pairs(singles, count=ALL_PAIRS, seed=1):
        assert build_cases(format_case(pair), REQUESTS) == [pair]


@pytest.mark.parametrize(("fault", "is_permanent"), [("hold", True), ("elect hold=false", False)])
def test_hold_is_permanent_only_if_it_is_enabled(fault, is_permanent):
    (case,) = build_cases(f"{fault}@ApiVersions", REQUESTS)
    (injection,) = case
    assert injection.is_permanent is is_permanent

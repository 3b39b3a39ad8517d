"""A class in the table is all that a fault needs."""

from collections import Counter

import pytest

from everyfault.application.explain.summary import Summary
from everyfault.application.faults.cluster_change import ClusterChange
from everyfault.application.faults.delivery_fault import DeliveryFault, Place, Rank
from everyfault.application.faults.syntax import check_admin_faults, check_delivery_faults, format_names_for_help
from everyfault.application.faults.table import FAULTS, list_own_classes
from everyfault.application.selection.case_selection import select_command_cases
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import BaselineRequest, Point, format_case
from everyfault.command.parser import build_parser
from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import build_baseline, build_case, build_run
from tests.support.paths import ROOT

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
COMPLETE = build_run("abc", inputs="abc")


class Blackout(DeliveryFault):
    """A fault at the calls on a connection that is not Kafka's."""

    name = "blackout"
    effect = "the power fails at {request}"
    default_apis = only_apis = ("Call",)
    is_default = True
    ranks = (Rank(1, "Call", Place.MIDDLE),)

    @classmethod
    def list_own_points(cls, baseline):
        return [BaselineRequest(Point("Call", nth), refusal=None) for nth in (1, 5)]


class Rare(DeliveryFault):
    name = "rare"


@pytest.fixture
def extended_table():
    FAULTS.extend([Blackout, Rare])
    yield
    del FAULTS[-2:]


def list_names(selection, text):
    return [name for name in map(format_case, selection.cases) if text in name]


@pytest.mark.usefixtures("extended_table")
class TestNewFault:
    def test_only_its_own_points_get_it(self):
        selection = select_command_cases(build_baseline(COMPLETE), PLAN, 2)

        assert (
            list_names(selection, "blackout") == list_names(selection, "Call") == ["blackout@Call#1", "blackout@Call#5"]
        )

    def test_service_gets_its_ranked_case(self):
        selection = select_service_cases(build_baseline(COMPLETE, service=True), PLAN, 2)

        assert list_names(selection, "blackout") == ["blackout@Call#5"]

    def test_name_of_its_case_repeats_that(self):
        selection = select_command_cases(build_baseline(COMPLETE, faults="blackout@Call#7"), PLAN, 2)

        assert list_names(selection, "") == ["blackout@Call#7"]

    def test_pair_keeps_each_fault_at_its_own_kind_of_point(self):
        singles = select_command_cases(build_baseline(COMPLETE), PLAN, 2).cases

        for pair in sample_pairs(singles, 10_000, seed=1):
            check_delivery_faults(format_case(pair), is_service=False)

    @pytest.mark.parametrize(
        ("text", "message"),
        [
            ("blackout@Produce", "blackout applies only to Call"),
            ("drop=before@Call", "invalid request Call"),
            ("blackout times=2", "blackout takes no parameters"),
            ("blackuot", "did you mean blackout"),
        ],
    )
    def test_invalid_entry_is_rejected(self, text, message):
        with pytest.raises(OptionError, match=message):
            check_delivery_faults(text, is_service=False)

    def test_admin_client_cannot_have_it(self):
        with pytest.raises(OptionError, match="requires --real-brokers"):
            check_admin_faults("blackout")

    def test_report_names_it_unless_it_was_tried(self):
        baseline = build_baseline(COMPLETE)

        report = Summary(baseline).build_report([], select_command_cases(baseline, PLAN, 2))

        assert {"rare", "blackout"}.intersection(report.coverage.not_tried) == {"rare"}

    def test_list_for_the_help_has_it(self):
        assert format_names_for_help(needs_service=False).endswith("blackout, rare")


@pytest.mark.parametrize("needs_service", [False, True])
def test_help_lists_the_faults_of_the_table(needs_service):
    assert format_names_for_help(needs_service=needs_service) in " ".join(build_parser().format_help().split())


def test_no_two_faults_share_a_name_or_a_rank():
    names = [name for fault_class in FAULTS for name in (fault_class.name, *fault_class.variants)]
    orders = [rank.order for fault_class in FAULTS for rank in fault_class.ranks]

    assert [value for value, count in Counter([*names, *orders]).items() if count > 1] == []


@pytest.mark.parametrize("fault_class", list_own_classes(), ids=lambda fault_class: fault_class.name)
def test_reference_describes_each_fault(fault_class):
    assert f"`{fault_class.name}`" in (ROOT / "docs/reference/delivery.md").read_text("utf-8")


@pytest.mark.parametrize("fault_class", FAULTS, ids=lambda fault_class: fault_class.name)
def test_each_fault_says_how_it_is_carried_out(fault_class):
    """A fault is a tuple, for which Python does not enforce abstract methods."""
    assert fault_class.arm is not DeliveryFault.arm
    assert getattr(fault_class, "change", None) is not ClusterChange.change


def test_injection_remains_a_tuple_of_three():
    ((fault, point, words),) = build_case("rejected-write@Produce#2")

    assert (fault, point, words) == ("rejected-write", ("Produce", 2), {"api": "Produce", "skip": 1})

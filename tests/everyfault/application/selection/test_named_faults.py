"""Which cases the name of a fault selects, and where the costly faults at calls go."""

import pytest

from everyfault.application.model.calls import Call, CallLog, Phase
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.selection.case_selection import add_pairs, select_command_cases
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.points import format_case
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import build_attempt, build_baseline, build_run, build_write

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
ENTRIES = ["127.0.0.1:1=127.0.0.1:2", "127.0.0.1:3=127.0.0.1:4"]
INPUTS = "abcdefghijklmnopqrst"
ROUTES = ["POST:/invoices", "POST:/audit"]


def select(faults=None, *, service=True):
    """Return the cases of an application with two topics, two databases, and an API with two routes."""
    calls = [Call(9, time, Phase.WORK, has_response=True, route=ROUTES[time % 2]) for time in range(20)]
    plain_calls = [Call(9, time, Phase.WORK, has_response=True) for time in range(20)]
    logs = [CallLog(each, plain_calls if each.target else calls) for each in parse_dependencies(ENTRIES, "127.0.0.1:5")]
    attempt = build_attempt("JoinGroup", "Fetch", *["Produce", "OffsetCommit"] * 20)
    run = build_run(INPUTS, attempt, inputs=INPUTS, topics={"audit": "x"}, writes=[build_write("a")], call_logs=logs)
    baseline = build_baseline(run, service=service, faults=faults, dependency=ENTRIES, output_http="127.0.0.1:5")
    return (select_service_cases if service else select_command_cases)(baseline, PLAN, 2).cases


def list_names(faults=None, **options):
    return list(map(format_case, select(faults, **options)))


@pytest.mark.extended
@pytest.mark.parametrize("service", [True, False])
@pytest.mark.parametrize(
    "name", ["rejected-batch", "http-503", "crash", "outage", "lost-response", "slow-call", "long-outage", "drop=after"]
)
def test_name_selects_each_of_its_default_cases_once(name, service):
    defaults = {case for case in list_names(service=service) if case.startswith((f"{name}@", f"{name} ", f"{name}="))}

    names = list_names(name, service=service)

    assert set() < defaults <= set(names)
    assert len(names) == len(set(names))


@pytest.mark.parametrize(
    ("faults", "names"),
    [
        ("rejected-batch@Produce#1", ["rejected-batch@Produce#1"]),
        ("long-outage delay=300@Http", ["long-outage delay=300@Http#11"]),
        ("slow-call@Dependency2", ["slow-call@Dependency2#1", "slow-call@Dependency2#13"]),
    ],
)
def test_request_limits_the_cases_of_a_name(faults, names):
    assert list_names(faults) == names


def test_two_calls_are_slow_by_default():
    assert [name for name in list_names() if "slow" in name] == ["slow-call@Dependency#13", "slow-call@Dependency2#13"]


@pytest.mark.parametrize("service", [True, False])
def test_each_dependency_gets_one_long_outage_after_all_other_cases(service):
    names = list(map(format_case, add_pairs(select(service=service), 50, seed=1)))

    expected = [f"long-outage@{api}#11" for api in ("Dependency", "Dependency2", "Http")]
    assert [name for name in names if "long-outage" in name] == names[-3:] == expected

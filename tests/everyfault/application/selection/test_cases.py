"""The requests of an application at which faults are injected."""

import pytest

from everyfault.application.selection.case_selection import select_cases
from everyfault.application.selection.samples import sample_requests
from everyfault.cases.pairs import sample_pairs
from everyfault.cases.points import format_case
from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import build_attempt, build_request

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})


def select(faults, first, second=None, *, replica_count=2, plan=PLAN):
    baseline = [build_attempt(*requests).requests for requests in (first, second or first)]
    cases, warnings, _ = select_cases(faults, sample_requests(baseline), plan, replica_count)
    return [format_case(case) for case in cases], warnings


def test_default_faults_go_only_to_apis_that_matter_for_delivery():
    names, warnings = select(None, ["ApiVersions", "Metadata", "JoinGroup", "Produce"])

    faults = ["drop=before", "drop=after", "error=NOT_LEADER_OR_FOLLOWER", "move", "crash=before", "crash=after"]
    faults += ["rejected-write", "rebalance"]
    assert names == [f"{fault}@Produce#1" for fault in faults]
    assert warnings == []


@pytest.mark.parametrize(("counts", "ordinals"), [((1, 1), [1]), ((2, 2), [1, 2]), ((40, 8), [1, 5]), ((3, 9), [1, 2])])
def test_later_request_is_the_middle_of_the_shorter_run(counts, ordinals):
    names, _ = select("move", *(["Fetch"] * count for count in counts))

    assert names == [f"move@Fetch#{nth}" for nth in ordinals]


def test_fetch_that_only_closes_a_session_is_not_counted():
    closing = build_request("Fetch", session_id=77, session_epoch=-1)

    names, _ = select("move", ["Fetch", "Fetch", closing, closing])

    assert names == ["move@Fetch#1", "move@Fetch#2"]


def test_fault_may_name_another_api_or_a_request_that_the_baseline_lacks():
    names, _ = select("move@JoinGroup,crash=after@Fetch#7", ["JoinGroup", "Fetch"])

    assert names == ["move@JoinGroup#1", "crash=after@Fetch#7"]


def test_fault_at_an_api_that_was_never_sent_is_rejected():
    with pytest.raises(OptionError, match="matches no request"):
        select("crash@EndTxn#1", ["Produce"])


@pytest.mark.parametrize(
    ("transactional_id", "faults"),
    [(None, ["error=COORDINATOR_LOAD_IN_PROGRESS"]), ("t", ["error=NOT_COORDINATOR", "move"])],
)
def test_only_a_transactional_producer_has_a_coordinator(transactional_id, faults):
    names, _ = select("broker-errors,move", [build_request("InitProducerId", transactional_id=transactional_id)])

    assert names == [f"{fault}@InitProducerId#1" for fault in faults]


def test_single_replica_omits_moves_with_a_warning():
    names, (warning,) = select(None, ["Produce"], replica_count=1)

    assert len(names) == 6
    assert "move@Produce#1" not in names
    assert "--real-brokers 2" in warning


def test_pair_may_crash_the_application_at_a_retry():
    cases, *_ = select_cases(
        "drop=after,crash=before", sample_requests([build_attempt("Produce").requests]), PLAN, replica_count=2
    )

    assert "drop=after@Produce#1+crash=before@Produce#2" in map(format_case, sample_pairs(cases, 10, seed=1))


@pytest.mark.parametrize(
    ("apis", "delays"),
    [
        pytest.param(["Fetch", "Produce", "OffsetCommit"], [6.0, 0], id="commit at the end"),
        pytest.param(["Fetch", "OffsetCommit", "Produce"], [6.0, 0], id="earlier commit"),
        pytest.param(["JoinGroup", "Produce"], [6.0, 0], id="exit before the first auto-commit"),
        pytest.param(["Produce", "Produce", "TxnOffsetCommit"], [6.0, 0, 0, 0], id="transaction"),
        pytest.param(
            ["Produce", "Produce", "TxnOffsetCommit", "OffsetCommit"], [6.0, 0] * 2, id="commit beside a transaction"
        ),
        pytest.param(["Produce"], [0, 0], id="no commit"),
    ],
)
def test_crash_before_a_write_waits_for_any_commit_outside_a_transaction(apis, delays):
    cases, *_ = select_cases("crash@Produce", sample_requests([build_attempt(*apis).requests]), PLAN, replica_count=2)

    assert [injection.words.get("delay", 0) for (injection,) in cases] == delays


@pytest.mark.parametrize("seconds", [0, 12.5])
def test_user_sets_the_delay_of_a_crash(seconds):
    name = f"crash=before delay={seconds}@Produce#1"

    (case,), *_ = select_cases(
        name, sample_requests([build_attempt("Produce", "OffsetCommit").requests]), PLAN, replica_count=2
    )

    assert (format_case(case), case[0].words["delay"]) == (name, seconds)


@pytest.mark.parametrize("api", ["Produce", "OffsetCommit", "EndTxn"])
def test_last_write_and_commit_get_the_faults_too(api):
    names, _ = select("drop=before", [api] * 7, [api] * 6)

    assert names == [f"drop=before@{api}#{nth}" for nth in (1, 4, 6)]


def test_transaction_gets_an_abortable_error():
    names, _ = select(None, ["Produce", "TxnOffsetCommit", "EndTxn"])

    assert [name for name in names if "GROUP_AUTHORIZATION_FAILED" in name] == [
        "error=GROUP_AUTHORIZATION_FAILED@TxnOffsetCommit#1"
    ]


@pytest.mark.parametrize("api", ["ShareFetch", "ShareAcknowledge"])
def test_share_consumer_gets_errors_and_moves_of_the_leader(api):
    names, _ = select(None, [api])

    assert {f"error=NOT_LEADER_OR_FOLLOWER@{api}#1", f"move@{api}#1"} <= set(names)


def test_pair_rejects_only_writes():
    cases, *_ = select_cases(None, sample_requests([build_attempt("Fetch", "Produce").requests]), PLAN, replica_count=2)

    injections = [injection for pair in sample_pairs(cases, 1000, seed=1) for injection in pair]

    assert {injection.point.api for injection in injections if injection.fault == "rejected-write"} == {"Produce"}

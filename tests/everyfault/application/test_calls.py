"""The addresses of dependencies, and which of their calls get a fault."""

from itertools import pairwise

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.explain.summary import Summary
from everyfault.application.model.calls import Call, CallLog, Phase, build_profile
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.http_records import name_route, split_request
from everyfault.application.model.sources import Outputs
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.application.verdict.outcome.judge import judge_run
from everyfault.cases.points import format_case
from everyfault.modes import build_settings
from everyfault.report.redaction import Redactor
from everyfault.rerun_commands import format_arguments
from kafkaproto.common.command_options import OptionError
from kafkaproto.schema.secrets import HIDDEN
from mockcontroller.node.plan import Plan

from .runs import build_baseline, build_case, build_run

ENTRY = "127.0.0.1:15432=127.0.0.1:5432"
(DATABASE,) = parse_dependencies([ENTRY], None)
CONNECT, PING, BEGIN, INSERT, COMMIT, PREPARE = range(1, 7)
"""The sizes of calls."""
TRANSACTION = [BEGIN, INSERT, COMMIT]


def build_log(work, startup=(), idle=()):
    """A call comes each second."""
    calls = [(size, phase) for phase, sizes in zip(Phase, (startup, work, idle, ()), strict=True) for size in sizes]
    return CallLog(DATABASE, [Call(size, time, phase, has_response=True) for time, (size, phase) in enumerate(calls)])


def build_connection_log(work, idle=()):
    """All calls share a connection."""
    log = build_log(work, idle=idle)
    for previous, call in pairwise(log.calls):
        call.previous_size = previous.size
    return log


def build_sink_run(rows="abcd", log=None, **fields):
    logs = [log or build_log(TRANSACTION * 4)]
    return build_run(rows, inputs="abcd", prints=True, outputs=Outputs(has_command=True), call_logs=logs, **fields)


def build_sink_baseline(log=None):
    return build_baseline(build_sink_run(log=log), service=True, dependency=[ENTRY], input="orders.txt")


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"dependency": ["127.0.0.1:5432"]}, "expected LISTEN=TARGET"),
        ({"dependency": ["127.0.0.1:1=postgres://a:secret@localhost:2"]}, "expected LISTEN=TARGET, as in [0-9.:=]+$"),
        ({"dependency": ["0.0.0.0:1=127.0.0.1:2"]}, "0.0.0.0:1 must be a loopback address"),
        ({"dependency": ["127.0.0.1:1=db.example:2"]}, "the target db.example:2 must be a loopback address"),
        ({"dependency": ["127.0.0.1:0=127.0.0.1:2"]}, "the port must be a number from 1"),
        ({"dependency": ["localhost:1=[::1]:1"]}, "every-fault itself listens on localhost:1"),
        ({"dependency": [ENTRY], "output_http": "localhost:15432"}, "listens there too"),
        ({"dependency": [ENTRY] * 10}, "at most 9 times"),
        ({"output_http": "http://127.0.0.1:80/"}, "--output-http: expected HOST:PORT"),
        ({"faults": "outage"}, "requires --dependency or --output-http"),
        ({"faults": "outage@Dependency2", "dependency": [ENTRY]}, "requires --dependency for Dependency2"),
        ({"input_command": "call"}, "--input-command requires --service"),
        ({"input_command": "call", "service": True, "compare": "last"}, "a call cannot be traced"),
        ({"input_format": "jsonl"}, "--input-format requires --input"),
    ],
)
def test_invalid_option_is_rejected(settings, message):
    with pytest.raises(OptionError, match=message):
        build_settings(settings, {"real_brokers": 1})


def test_keywords_become_the_options_of_a_rerun():
    arguments = format_arguments({"dependency": ["a", "b"], "input_command": ["sh", "a b"]})

    assert list(arguments) == ["--dependency", "a", "--dependency", "b", "--input-command", "sh 'a b'"]


@pytest.mark.parametrize(
    ("log", "numbers"),
    [
        pytest.param(build_log([INSERT] * 20), [11], id="one call"),
        pytest.param(build_log([PREPARE, *TRANSACTION * 20]), [32, 33, 34], id="warm-up"),
        pytest.param(build_log([PING, INSERT] * 20, idle=[PING]), [11], id="checks"),
        pytest.param(build_log([CONNECT] * 9 + [INSERT] * 20, startup=[CONNECT]), [11], id="growing pool"),
        pytest.param(build_log(TRANSACTION * 20, startup=[BEGIN, COMMIT]), [31, 32, 33], id="migration"),
        pytest.param(build_log(TRANSACTION * 2), [4, 5, 6], id="batches"),
        pytest.param(build_log([PING] * 20, idle=[PING]), [], id="only checks"),
    ],
)
def test_later_fault_goes_to_the_calls_of_one_record(log, numbers):
    assert list(build_profile([log, log], record_count=20).later_record) == numbers


def test_fault_outlasts_the_timer_of_a_batch():
    log = build_log([PING] * 8 + [INSERT], idle=[PING])

    assert build_profile([log, log], record_count=20).longest_pause_s == 8


def test_default_cases_reach_the_first_record_and_each_call_of_a_later_one():
    selection = select_service_cases(build_sink_baseline(), Plan.of({"real_brokers": 1, "proxy_brokers": True}), 1)

    assert {name.replace("@Dependency", "") for name in map(format_case, selection.cases) if "Dependency" in name} == {
        *("outage#1", "outage#7", "outage#8", "outage#9"),
        *("crash-in-call#1", "crash-in-call#7", "crash-in-call#9"),
        *("lost-response#1", "lost-response#9"),
        *("slow-call#1", "slow-call#7", "long-outage#9"),
    }


@pytest.mark.parametrize(("topics", "outcome"), [({}, "lost"), ({"failed": "d"}, "same"), ({"failed": "a"}, "lost")])
def test_dead_letter_accounts_for_a_failed_call(topics, outcome):
    ledger = build_sink_run("abc", topics=topics, faults=FaultLog(has_failed_call=True))

    assert judge_run(build_case("outage@Dependency#1"), ledger, build_sink_baseline()).outcome.value == outcome


@pytest.mark.parametrize(
    ("faults", "places"),
    [
        (FaultLog(has_reached_lines=True), []),
        (FaultLog(), ["the file or database of --output-command"]),
        (FaultLog(all_matched=False), [f"--dependency {ENTRY}"]),
    ],
)
def test_risk_remains_until_a_fault_has_affected_the_rows(faults, places):
    baseline = build_sink_baseline()
    case = build_case("outage@Dependency#1")
    risks = Summary(baseline).risks

    risks.add_run(case, judge_run(case, build_sink_run(faults=faults), baseline))

    facts = [(risk.message.partition(" were not tested")[0], risk.fails) for risk in risks.list_risks()]
    assert facts == [(f"writes to {place}", True) for place in places]


@pytest.mark.parametrize(
    ("body", "values"),
    [
        (b"", [b""]),
        (b"[]", []),
        (b"Hello,\n\norder 7", [b"Hello,\n\norder 7"]),
        (b'{"account_id":1,"batch_size":5,"l":[{"a":1}]}', [b'{"account_id": 1, "l": [{"a": 1}]}']),
        (b'{"l":[{},{}],"m":{"t":[{}]}}', [b'{"l": [{}], "m": {"t": [{}]}}'] * 2),
        (b'{"items": []}', []),
        (b"a 1\nb 2\n", [b"a 1", b"b 2"]),
        (b"<a>\n</a>", [b"<a>\n</a>"]),
        (b'{"count":2,"d":{"l":[{"a":1},{"a":2}]}}', [b'{"d": {"l": [{"a": 1}]}}', b'{"d": {"l": [{"a": 2}]}}']),
        (b"id=1\n\xff", [b"id=1\n\xff"]),
        (b'{"b":["x","y"],"a":1}', [b'{"a": 1, "b": ["x", "y"]}']),
        (b'[{"a":1},{"a":2}]', [b'{"a": 1}', b'{"a": 2}']),
        (b'{"a":1}\n{"a":2}\n', [b'{"a": 1}', b'{"a": 2}']),
        (b'{"k":0,"l":[{"a":1},{"a":2}]}', [b'{"k": 0, "l": [{"a": 1}]}', b'{"k": 0, "l": [{"a": 2}]}']),
    ],
)
def test_each_item_of_a_batch_is_a_record(body, values):
    records = split_request(b"POST /", body)

    assert [record.value for record in records] == values


def test_commit_of_a_batch_gets_a_fault_although_a_check_commits_too():
    large_insert = 100
    log = build_connection_log([*[large_insert] * 20, COMMIT, PING, COMMIT], idle=[PING, COMMIT])

    profile = build_profile([log, log], record_count=20)

    assert (profile.work_count, profile.unusual_calls) == (21, [21])


@pytest.mark.parametrize("batch_size", range(1, 21))
def test_commit_gets_a_fault_with_any_size_of_batches(batch_size):
    begin, insert, commit = 11, 100, 12
    counts = [min(batch_size, 20 - start) for start in range(0, 20, batch_size)]
    sizes = [size for count in counts for size in (begin, *[insert] * count, commit)]

    profile = build_profile([build_connection_log(sizes)], record_count=20)

    assert commit in {sizes[number - 1] for number in [*profile.later_record, *profile.unusual_calls]}


@pytest.mark.parametrize("key", [b"POST /orders/7/items", b"POST /items?order=7", b"PUT /items"])
def test_empty_list_that_may_replace_a_value_is_a_record(key):
    assert len(split_request(key, b"[]")) == 1


@pytest.mark.parametrize(
    "text",
    ["secret_key=123", "access_key=123", "user[password]=123", '"secretKey": 123', "<password>123", r"\"token\":\"123"],
)
def test_secret_is_hidden_in_any_usual_form(text):
    assert Redactor({}).text(text) == text.replace("123", HIDDEN)


def test_blocked_lookup_does_not_clear_the_risk_for_the_rows():
    baseline = build_sink_baseline()
    risks = Summary(baseline).risks

    for fault in ("outage", "lost-response"):
        case = build_case(f"{fault}@Dependency#1")
        ledger = build_sink_run(faults=FaultLog(has_reached_lines=fault == "outage"))
        risks.add_run(case, judge_run(case, ledger, baseline))

    assert [risk.code for risk in risks.list_risks()] == ["unreached-output"]


def test_each_route_gets_a_rejected_request():
    (api,) = parse_dependencies([], "127.0.0.1:18080")
    keys = [b"PUT /v1/sales/7", b"POST /refunds?a=b+c", b"PUT /v1/sales/a@b,c"]
    log = CallLog(api, [Call(1, 0, Phase.WORK, route=name_route(key)) for key in keys])

    selection = select_service_cases(build_sink_baseline(log), Plan.of({"real_brokers": 1, "proxy_brokers": True}), 1)

    assert [name for name in map(format_case, selection.cases) if "route" in name] == [
        "http-503 route=POST:/refunds@Http#1",
        "http-503 route=PUT:/v1/sales/*@Http#1",
    ]


def test_secrets_of_a_request_are_hidden():
    text = """key='POST /x?token=xyz&id=7' value='{"api_key": "xyz", "id": 7, "password": "xyz"""

    assert Redactor({}).text(text) == text.replace("xyz", HIDDEN)


def test_last_call_without_a_response_gets_no_case():
    log = build_log([INSERT] * 21)
    log.calls[-1].has_response = False

    assert build_profile([log], record_count=20).work_count == 20


def test_invalid_request_after_a_fault_is_reported():
    ledger = build_sink_run(log=build_log([])._replace(invalid_count=1))

    _, remarks = report_run(build_case("http-503@Http#1"), ledger, build_sink_baseline())

    assert any("rejected and not checked" in remark.text for remark in remarks)


def test_sink_gets_the_cases_at_its_calls_first():
    selection = select_service_cases(build_sink_baseline(), Plan.of({"real_brokers": 1, "proxy_brokers": True}), 1)

    at_kafka = [injection.point.api != "Dependency" for (injection,) in selection.cases]
    assert at_kafka == sorted(at_kafka)
    assert set(at_kafka) == {False, True}


def test_warning_names_an_encoding_that_cannot_be_decoded():
    ledger = build_sink_run(log=build_log([])._replace(undecoded_encodings=["compress"]))

    _, remarks = report_run(build_case("outage@Dependency#1"), ledger, build_sink_baseline())

    assert any("Content-Encoding 'compress'" in remark.text for remark in remarks)

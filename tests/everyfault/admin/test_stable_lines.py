"""By default, a client that changes nothing must print its stable lines after a lost request or response."""

import itertools
import shlex
import uuid
from contextlib import suppress
from dataclasses import make_dataclass
from datetime import UTC, datetime

import pytest

from everyfault.admin.output_comparison import StableLines, normalize_output
from kafkaproto.client.blocking import AdminClient
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server
from tests.everyfault.controller_clients import CLIENT_COMMAND
from tests.support.mocks.requests import send

OPTIONS = {"topic": ["orders:1:3", "payments:1:3"], **BROKER_OPTIONS}


def list_topics(mock, *, attempts, log=lambda _: None):
    """Return the names of the topics, or an empty list if all attempts fail."""
    for attempt in range(attempts):
        try:
            return [topic.name for topic in send(get_server(mock), "Metadata", version=9, topics=None).topics]
        except Exception as error:
            log(f"attempt {attempt} failed: {error}")
    return []


def list_once(mock):
    return list_topics(mock, attempts=1)


@pytest.mark.extended
def test_default_trial_finds_an_empty_list_after_a_lost_request_or_response():
    report = every_fault(list_once, **OPTIONS)

    assert [(result.name, result.shown) for result in report.wrong] == [
        ("drop=before@Metadata#1", "wrong-output 3/3"),
        ("drop=after@Metadata#1", "wrong-output 3/3"),
    ]
    assert report.wrong[0].difference == ["missing output: 'orders'", "missing output: 'payments'"]
    assert report.judged == ["exit-code", "output"]
    assert "--no-compare-output" in str(report)


def test_client_that_retries_may_log_and_vary_its_output():
    counter = itertools.count()

    def list_and_log(mock):
        run_number = next(counter)
        lines = [f"{datetime.now(UTC).isoformat()} listing the topics", f"request {uuid.uuid4().hex}"]
        names = list_topics(mock, attempts=2, log=lines.append)
        # The first two runs are those without faults. They agree by chance.
        is_baseline = run_number < 2
        lines += [", ".join(sorted(names, reverse=is_baseline)), "took 12ms" if is_baseline else "took 1.5s"]
        return "\n".join(lines if is_baseline else reversed(lines))

    report = every_fault(list_and_log, **OPTIONS)

    assert not report.wrong, report
    assert report.judged == ["exit-code", "output"]


def test_comparison_can_be_turned_off():
    report = every_fault(list_once, compare_output=False, **OPTIONS)

    assert not report.wrong
    assert report.judged == ["exit-code"]
    assert "only the exit code was judged" in str(report)


@pytest.mark.extended
@pytest.mark.parametrize(("compare_output", "wrong_count"), [(None, 1), (False, 0)])
def test_command_is_compared_unless_that_is_turned_off(compare_output, wrong_count):
    report = every_fault(CLIENT_COMMAND, faults="drop=after", compare_output=compare_output)

    assert len(report.wrong) == wrong_count
    (command,) = report.commands.values()
    assert ("--no-compare-output" in shlex.split(command)) == (compare_output is False)


def test_client_that_changes_the_cluster_is_not_compared():
    def set_quota_and_list(mock):
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})
        return list_once(mock)

    report = every_fault(set_quota_and_list, faults="drop=after@Metadata", **OPTIONS)

    assert not report.wrong
    assert report.judged == ["exit-code", "state"]


def test_client_that_undoes_its_own_write_is_not_compared():
    def probe(mock):
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})
            admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": None})
        return list_once(mock)

    report = every_fault(probe, faults="drop=after@Metadata", **OPTIONS)

    assert (report.wrong, report.judged) == ([], ["exit-code"])


def test_dry_run_that_returns_a_dataclass_is_compared():
    result_class = make_dataclass("Plan", ["run", "topics"])
    run_names = (name * 2 for name in itertools.cycle("abc"))

    def plan(mock):
        topic = {"name": "new", "num_partitions": 1, "replication_factor": 1}
        send(get_server(mock), "CreateTopics", version=7, topics=[topic], validate_only=True)
        return result_class(next(run_names), list_once(mock))

    report = every_fault(plan, faults="drop=after@Metadata", jobs=1, **OPTIONS)

    assert [result.shown for result in report.wrong] == ["wrong-output 3/3"]


def test_lists_in_a_returned_dictionary_may_change_their_order_and_grow():
    def describe(mock):
        warnings = []
        names = list_topics(mock, attempts=2, log=warnings.append)
        return {"checked": sorted(names, reverse=bool(warnings)), "warnings": warnings}

    report = every_fault(describe, faults="drop=after", **OPTIONS)

    assert (report.wrong, report.judged) == ([], ["exit-code", "output"])


def test_output_that_is_not_compared_keeps_the_order_of_both_streams():
    command = ["sh", "-c", 'echo first >&2; "$@"; echo last', "sh", *CLIENT_COMMAND]

    (result,) = every_fault(command, faults="elect").results

    assert (result.output.split()[0], result.output.split()[-1]) == ("first", "last")


def test_output_is_not_compared_after_a_fault_that_changes_the_cluster():
    def describe(mock):
        with suppress(Exception):
            send(get_server(mock), "Metadata", version=9, topics=None)
        return "healthy" if len(mock.nodes) == 3 else "degraded"

    assert not every_fault(describe, faults="kill,kill drop=after", **OPTIONS).wrong


@pytest.mark.parametrize(
    ("stable_text", "judged", "note"),
    [
        ("", ["exit-code"], "share no line of output"),
        ("done", ["exit-code", "output"], "without 1 line that the runs without faults do not share"),
    ],
)
def test_report_says_that_varying_lines_were_not_judged(stable_text, judged, note):
    words = iter(["one", "two", "three"])

    def describe(mock):
        return f"{next(words)} {list_topics(mock, attempts=2)}\n{stable_text}"

    report = every_fault(describe, faults="drop=after", **OPTIONS)

    assert not report.wrong
    assert report.judged == judged
    assert note in str(report)


def test_each_of_several_lines_that_differ_only_in_numbers_is_required():
    lines = normalize_output("topic-1\ntopic-2\ntopic-3", ports=())

    assert StableLines(lines, lines).difference(["topic-1", "topic-3"]) == ["missing output: topic-2"]


def test_uuid_without_hyphens_may_vary_although_all_references_begin_with_a_digit():
    first, second, later = (normalize_output(f"request {start}{'7e' * 15}", ports=[]) for start in ("1a", "2b", "c3"))

    assert StableLines(first, second).matches(later)


@pytest.mark.parametrize(
    "ids",
    [
        pytest.param(("3f9a", "8b20", "c51d"), id="four hex digits"),
        pytest.param(("4fzyo82mvyr", "9k1lq0wz3ab", "hxqjwmzkpvu"), id="base 36"),
        pytest.param(("id_1f9c072", "id_84be3d1", "id_c51d7aa"), id="prefix"),
    ],
)
def test_line_with_a_random_id_is_not_required_although_all_references_begin_alike(ids):
    first, second, later = ([f"request {each}", "orders"] for each in ids)
    stable_lines = StableLines(first, second)

    assert stable_lines.matches(later)
    assert stable_lines.unstable_count == 1
    assert stable_lines.difference(later[:1]) == ["missing output: orders"]


@pytest.mark.parametrize(
    "numbers",
    [
        pytest.param(("950µs", "1.2ms", "1m0.5s"), id="duration"),
        pytest.param(("99999.5", "100000.25", "7.123456"), id="fraction"),
        pytest.param(("980B", "1.1KiB", "2MB"), id="size"),
        pytest.param(("3f9a1c07", "8b20e4d1", "c51d77aa"), id="hex id"),
        pytest.param(("3F9A1C07", "8B20E4D1", "C51D77AA"), id="hex id in capitals"),
        pytest.param(("a3ce929d0e0e4736", "00f067aa0ba902b7", "fbf92f3577b34da6"), id="span id"),
        pytest.param(("0xc00012a0b0", "0xc0001f4e28", "0xc000098d10"), id="pointer"),
    ],
)
def test_line_is_required_although_the_form_of_its_number_varies(numbers):
    first, second, later = ([f"orders {number}"] for number in numbers)
    stable_lines = StableLines(first, second)

    assert stable_lines.matches(later)
    assert not stable_lines.matches([])

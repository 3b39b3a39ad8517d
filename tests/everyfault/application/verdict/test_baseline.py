"""The runs without faults: when they are no reference, and what they give reason to warn of."""

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.faults.table import list_faults
from everyfault.application.model.transfers import LATEST_TIMESTAMP, WriteState
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.placeholders import INPUT_TOPIC
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from tests.everyfault.application.runs import (
    build_attempt,
    build_baseline,
    build_case,
    build_request,
    build_run,
    build_write,
)

EARLIEST_TIMESTAMP = -2
NUMBERS = [str(number) for number in range(1, 21)]


def list_warnings(run, **settings):
    return list(list_baseline_warnings(build_baseline(run, **settings)))


@pytest.mark.parametrize(
    ("first", "second", "prints", "message"),
    [
        ("", "", False, "no record to {output_topic}"),
        ("", "", True, "prints no line"),
        ("ab", "ac", False, "only the first has b\n  only the second has c.* --compare key"),
        ("a", "aa", True, "only the first has nothing\n  only the second has a.* --compare-pattern"),
        ("", "a", False, "different output"),
    ],
)
def test_baseline_without_repeatable_output_is_rejected(first, second, prints, message):
    with pytest.raises(BaselineFailedError, match=f"(?s){message}"):
        check_baseline(build_baseline(build_run(first, prints=prints), build_run(second, prints=prints)))


def build_lookup(timestamp):
    partitions = [ListOffsetsPartition(timestamp=timestamp)]
    return build_request("ListOffsets", topics=[ListOffsetsTopic(name="orders", partitions=partitions)])


@pytest.mark.parametrize(
    ("timestamp", "fetched_topic", "is_advised"),
    [
        pytest.param(LATEST_TIMESTAMP, INPUT_TOPIC, True, id="latest"),
        pytest.param(EARLIEST_TIMESTAMP, INPUT_TOPIC, False, id="earliest, with a stored position"),
        pytest.param(LATEST_TIMESTAMP, "other", False, id="it monitors its lag in another topic"),
    ],
)
def test_earliest_is_advised_only_to_a_consumer_that_starts_at_the_end(timestamp, fetched_topic, is_advised):
    run = build_run("", build_attempt(build_lookup(timestamp), "Fetch"), inputs="ab", fetched={fetched_topic: []})

    with pytest.raises(BaselineFailedError) as raised:
        check_baseline(build_baseline(run))

    assert ("auto.offset.reset=earliest" in str(raised.value)) == is_advised


@pytest.mark.parametrize(("timestamp", "is_advised"), [(LATEST_TIMESTAMP, True), (EARLIEST_TIMESTAMP, False)])
def test_earliest_is_advised_only_to_a_later_stage_that_starts_at_the_end(timestamp, is_advised):
    attempt = build_attempt(build_lookup(timestamp), "Fetch", "Produce")

    (warning,) = list_warnings(build_run("a", attempt, topics={"stage": "b"}, fetched={"stage": []}))

    assert ("auto.offset.reset=earliest" in warning) == is_advised


@pytest.mark.parametrize(
    ("records", "committed_count", "is_warned"),
    [
        pytest.param("abc", 2, True, id="one too low"),
        pytest.param("abc", 3, False, id="correct"),
        pytest.param("abc", 0, False, id="no commits"),
        pytest.param("ab", 2, False, id="incomplete batch"),
    ],
)
def test_commit_that_is_one_too_low_is_named(records, committed_count, is_warned):
    warnings = list_warnings(build_run(records, inputs="abc", committed_count=committed_count))

    assert any("commit the offset that follows" in warning for warning in warnings) == is_warned


@pytest.mark.parametrize(
    ("run", "text"),
    [
        (build_run("a", build_attempt(build_request("Produce", acks=0))), "acks=0"),
        (build_run("a", build_attempt(build_request("Produce", acks=1))), "acks=1"),
        (build_run("aab"), "1 of the 3 compared records"),
        (build_run("a", writes=[build_write("a")] * 3), "took 2 records for retries"),
        (build_run("a", writes=[build_write("ab", WriteState.UNACKNOWLEDGED)]), "lacks 1 record whose write failed"),
        (build_run("a", build_attempt("Fetch", "OffsetCommit"), prints=True), "let the application commit more"),
        (build_run("a", inputs="ab", fetched={INPUT_TOPIC: [(0, 0)]}), "fetches only 1 of the 2 input records"),
        (build_run(["started"], inputs=NUMBERS, prints=True), "hardly depends on the input, with 1 line for 20"),
        (build_run("abcdefghijklm", inputs=NUMBERS, prints=True), "hardly depends on the input, with 13 lines"),
        (build_run(["210"], inputs=NUMBERS), "hardly depends on the input, with 1 record"),
    ],
)
def test_report_warns_of_what_the_cases_can_miss(run, text):
    (warning,) = list_warnings(run)

    assert text in warning


@pytest.mark.parametrize(
    ("apis", "is_named"), [("Produce Produce OffsetCommit", True), ("Produce OffsetCommit Produce OffsetCommit", False)]
)
def test_relay_that_commits_only_at_the_end_gets_no_warning_but_a_case_that_was_not_tried(apis, is_named):
    run = build_run("a", build_attempt(*apis.split()))
    (crash,) = list_faults(build_case("crash=before@Produce#1"))

    text = crash.adapt(run.apis).describe_unseen(run, build_baseline(run))

    assert list(list_warnings(run)) == []
    assert ("crash=before delay=SECONDS" in (text or "")) == is_named


@pytest.mark.parametrize(
    "run",
    [
        pytest.param(build_run(NUMBERS, inputs=NUMBERS, writes=[build_write(NUMBERS)]), id="relay"),
        pytest.param(build_run("abcdefg", inputs=NUMBERS), id="filter"),
        pytest.param(build_run([f"got {n}" for n in NUMBERS[::2]], inputs=NUMBERS, prints=True), id="printed filter"),
        pytest.param(build_run("xyz", inputs="abc", prints=True), id="a line for each record"),
        pytest.param(build_run("a", build_attempt("Fetch", *["OffsetCommit"] * 2), prints=True), id="two commits"),
    ],
)
def test_ordinary_application_gets_no_warning(run):
    assert list_warnings(run) == []


@pytest.mark.parametrize(("level", "exactly_once", "count"), [(0, True, 1), (1, True, 0), (0, False, 0)])
def test_exactly_once_warns_of_uncommitted_input(level, exactly_once, count):
    run = build_run("a", build_attempt(build_request("Fetch", isolation_level=level)))

    warnings = list_warnings(run, exactly_once=exactly_once)

    assert ["read_uncommitted" in warning for warning in warnings] == [True] * count


def test_failed_write_of_the_second_run_gets_a_warning_too():
    second = build_run("a", writes=[build_write("x", WriteState.UNACKNOWLEDGED, topic="audit")])

    (warning,) = list_warnings(build_run("a"), second=second)

    assert "topic audit lacks 1 record" in warning


def test_runs_that_lose_different_inputs_get_a_hint_at_the_last_batch():
    with pytest.raises(BaselineFailedError, match="writes its last batch"):
        check_baseline(build_baseline(build_run("abc", inputs="abcd"), build_run("abd", inputs="abcd")))


@pytest.mark.parametrize(("retried", "has_warning"), [("xy", False), ("x", True)])
def test_failed_write_to_a_deleted_topic_gets_a_warning_only_without_a_retry(retried, has_warning):
    writes = [build_write("xy", WriteState.UNACKNOWLEDGED, topic="deleted"), build_write(retried, topic="deleted")]

    warnings = list_warnings(build_run("a", writes=writes))

    assert any("whose write failed" in warning for warning in warnings) == has_warning

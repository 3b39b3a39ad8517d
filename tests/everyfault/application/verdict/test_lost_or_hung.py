"""A service has lost a record if it has passed that record, and hangs if it has stopped before the record."""

from dataclasses import replace

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.transfers import WriteState
from everyfault.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from tests.everyfault.application.runs import (
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_run,
    build_write,
)
from tests.everyfault.application.scripted_trial import run_trial
from tests.everyfault.application.verdict.backlog_runs import IDS, ONE_COPY_EACH, USUAL, build_copied
from tests.everyfault.application.verdict.situation_runs import DONE, INPUTS, UNCOMMITTED, build_two_partitions

DROP = "drop=after@Produce#1"
QUIET = DONE._replace(stop=ServiceStop(StopReason.QUIET))
POLLING = DONE._replace(stop=ServiceStop(StopReason.QUIET, may_go_on=True))
STALLED_POLLING = build_attempt("Fetch", exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, may_go_on=True))


def build_without_commits(records, attempt=QUIET, inputs=INPUTS, **fields):
    return build_run(records, attempt, inputs=inputs, committed_count=0, **fields)


def judge(run, usual, **settings):
    return report_run(build_case(DROP), run, build_baseline(usual, **{"service": True, **settings})).result


def test_service_that_is_stuck_in_its_first_write_hangs():
    run = build_without_commits("a", writes=[build_write("a", WriteState.UNACKNOWLEDGED)])

    result = judge(run, build_without_commits(INPUTS))

    assert (result.shown, result.delivery.lost_inputs, result.delivery.stalled) == ("hung 1/1", [], True)
    assert result.difference == ["5 missing: b, c, d, …"]
    assert "sent no further write after the fault" in result.delivery.cause


def test_service_without_commits_has_lost_a_record_before_a_later_output():
    assert judge(build_without_commits("abdef"), build_without_commits(INPUTS)).shown == "lost 1/1"


def test_service_that_is_stuck_between_the_two_records_of_an_input_hangs():
    records = [f"{each} {side}" for each in IDS[:3] for side in ("debit", "credit")]
    run, usual = (build_without_commits(records[:count], inputs=IDS[:3]) for count in (3, 6))

    assert judge(run, usual).shown == "hung 1/1"


def test_output_of_another_partition_passes_no_record():
    usual = replace(build_two_partitions(), committed={})
    run = build_without_commits("adef")
    run.logs[INPUT_TOPIC] = usual.logs[INPUT_TOPIC]

    assert judge(run, usual).shown == "hung 1/1"


@pytest.mark.parametrize("usual_records", [INPUTS, "uvwxyz"], ids=["ids", "no link"])
@pytest.mark.parametrize(("committed_count", "shown"), [(2, "hung 1/1"), (6, "lost 1/1")])
def test_pool_with_one_stuck_worker_hangs_unless_it_commits_past_it(usual_records, committed_count, shown):
    records = usual_records[:2] + usual_records[3:]
    run = build_run(records, UNCOMMITTED, inputs=INPUTS, committed_count=committed_count)

    assert judge(run, build_run(usual_records, DONE, inputs=INPUTS)).shown == shown


def test_acknowledged_record_that_is_not_stored_is_lost_wherever_the_service_has_stopped():
    run = build_without_commits("a", writes=[build_write("ab")])

    assert judge(run, build_without_commits(INPUTS)).shown == "lost 1/1"


def test_command_that_ends_without_a_record_has_lost_it():
    run, usual = (build_without_commits(records, build_attempt("Produce")) for records in ("abc", INPUTS))

    assert judge(run, usual, service=False).shown == "lost 1/1"


@pytest.mark.parametrize(
    ("early", "late", "shown"),
    [("abc", "a", "lost 3/3"), ("", "a", "lost 3/3"), ("abc", "", "hung 1/1"), ("a", "", "hung 1/1")],
)
def test_further_input_shows_whether_a_service_without_commits_has_dropped_its_last_records(early, late, shown):
    continued = build_without_commits(
        early + late,
        inputs=f"{INPUTS}a",
        input_log=InputLog(has_repetitions=True),
        late_output={OUTPUT_TOPIC: build_entries(late)},
    )
    runs = [build_without_commits(early, POLLING), continued] * (3 if late else 1)
    runs.insert(2, build_without_commits(f"{INPUTS}a", inputs=f"{INPUTS}a"))

    report, _ = run_trial(DROP, *runs, baseline=[build_without_commits(INPUTS)] * 2, service=True)

    assert report.results[0].shown == shown


def test_row_of_an_upsert_is_no_output_of_the_further_input():
    usual, run = (build_without_commits(rows, inputs=f"{INPUTS}a") for rows in (INPUTS, "abc"))

    assert judge(run, usual).shown == "hung 1/1"


class TestBacklog:
    STALLED = build_copied(IDS[:9], attempt=STALLED_POLLING, committed_count=9)

    def judge(self, *runs, usual=USUAL):
        return run_trial("backlog", *runs, baseline=[usual] * 2, service=True, input="orders")[0].results[0]

    def test_service_that_commits_further_input_has_lost_the_copies_before_it(self):
        runs = [self.STALLED, build_copied(IDS[:9])]

        result = self.judge(ONE_COPY_EACH, self.STALLED, USUAL, runs[1], *runs, *runs)

        assert (result.shown, [record.offset for record in result.delivery.lost_inputs]) == ("lost 3/3", [9, 10, 11])
        assert "full queue, and never goes on" not in result.delivery.cause

    def test_service_that_goes_on_and_then_stalls_again_has_lost_the_copies_that_it_has_passed(self):
        late_output = {OUTPUT_TOPIC: build_entries(IDS[10:11])}
        continued = build_copied(
            [*IDS[:9], IDS[10]], attempt=STALLED_POLLING, committed_count=11, late_output=late_output
        )
        runs = [self.STALLED, continued]

        result = self.judge(ONE_COPY_EACH, self.STALLED, USUAL, continued, *runs, *runs)

        assert result.shown == "lost 3/3"

    def test_service_that_ignores_further_input_hangs(self):
        assert self.judge(ONE_COPY_EACH, self.STALLED, USUAL, self.STALLED).shown == "hung 1/1"

    def test_service_without_commits_has_lost_the_copies_before_its_last_output(self):
        usual, one_copy_each = (build_copied(IDS[:size], size, QUIET, committed_count=0) for size in (4, 8))
        lossy = build_copied([*IDS[:6], IDS[-1]], attempt=STALLED_POLLING, committed_count=0)
        complete = build_copied(IDS, attempt=QUIET, committed_count=0)

        assert self.judge(one_copy_each, lossy, complete, lossy, lossy, usual=usual).shown == "lost 3/3"

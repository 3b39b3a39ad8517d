"""Only the server log of Kafka 4 shows a rejected request, so it must have no hole in the period of the requests."""

from datetime import datetime, timedelta

import pytest

from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.rendering.client_report import judge_evidence, render_json
from tests.support.upgrade.logs import build_connection_id, build_line, read_files

START = datetime.fromisoformat("2026-03-04T00:00:00")
LAST_HOUR = 47
ALL_HOURS = range(LAST_HOUR + 1)


def to_time(hour):
    return START + timedelta(hours=hour)


def build_server_line(hour):
    return f"[{to_time(hour)},000] INFO [BrokerServer id=1] It runs.\n"


def build_files(server_hours, request_hours=(0, LAST_HOUR), directory="1"):
    """Return a request log, and a server log with one line at each of these hours, as Log4j rotates it."""
    requests = [
        build_line("new", (0, 9), time=to_time(hour), connection=build_connection_id()) for hour in request_hours
    ]
    *rotated_hours, last_hour = server_hours
    files = {f"server.log.{to_time(hour):%Y-%m-%d-%H}": build_server_line(hour) for hour in rotated_hours}
    files = {"kafka-request.log": "".join(requests), "server.log": build_server_line(last_hour), **files}
    return {f"{directory}/{name}": text for name, text in files.items()}


def omit_hours(*holes):
    return [hour for hour in ALL_HOURS if not any(hour in hole for hole in holes)]


def test_server_log_with_only_its_ends_is_not_checked(tmp_path):
    evidence = read_files(tmp_path, build_files([0, LAST_HOUR]))

    [reason] = render_json(evidence)["notChecked"]
    assert judge_evidence(evidence) is Outcome.INCOMPLETE
    assert "no file from 2026-03-04 00:00:00 to 2026-03-05 23:00:00" in reason


@pytest.mark.parametrize("first_hour", [0, 1, 20, LAST_HOUR - 3, LAST_HOUR - 2])
def test_hole_at_any_place_is_not_checked(tmp_path, first_hour):
    hours = omit_hours(range(first_hour, first_hour + 3))

    assert not read_files(tmp_path, build_files(hours)).is_complete


def test_many_holes_make_one_reason(tmp_path):
    [reason] = render_json(read_files(tmp_path, build_files([0, 10, 20, 30, 40, LAST_HOUR])))["notChecked"]

    assert reason.count("from 2026") == 3
    assert "and 2 more" in reason


@pytest.mark.parametrize(
    "hours",
    [
        ALL_HOURS,
        [0.9 + 1.01 * hour for hour in range(LAST_HOUR)],
        range(0, 49, 2),
        range(0, 49, 3),
        [0, 2.99, *ALL_HOURS[3:]],
    ],
    ids=["busy", "hourly snapshots", "every second hour", "every third hour", "far ends of two files"],
)
def test_quiet_broker_with_hours_without_files_passes(tmp_path, hours):
    report = render_json(read_files(tmp_path, build_files(hours)))

    assert (report["complete"], report["leftOut"]) == (True, [])


def test_silence_within_a_file_is_no_hole(tmp_path):
    files = build_files([5, 30, LAST_HOUR])
    files["1/server.log"] = build_server_line(0) + build_server_line(LAST_HOUR)

    assert read_files(tmp_path, files).is_complete


@pytest.mark.parametrize(("request_hour", "is_complete"), [(0, True), (11, True), (12, False), (28, False), (29, True)])
def test_hole_outside_the_period_of_the_requests_is_only_listed(tmp_path, request_hour, is_complete):
    report = render_json(read_files(tmp_path, build_files(omit_hours(range(11, 30)), [request_hour])))

    [reason] = report["leftOut" if is_complete else "notChecked"]
    assert report["complete"] == is_complete
    assert "from 2026-03-04 10:00:00 to 2026-03-05 06:00:00" in reason


def test_files_of_another_broker_fill_no_hole(tmp_path):
    files = build_files(ALL_HOURS, directory="1") | build_files(omit_hours(range(10, 20)), directory="2")

    [reason] = render_json(read_files(tmp_path, files))["notChecked"]

    assert reason.startswith(f"{tmp_path}/2/server.log: ")


def test_empty_file_fills_no_hole(tmp_path):
    empty_files = dict.fromkeys(build_files(ALL_HOURS), "")

    assert not read_files(tmp_path, empty_files | build_files([0, LAST_HOUR])).is_complete

"""A broker from 4.0 on shows a rejected client only by an error in its server log."""

import pytest

from kafkaupgrade.inspection.client_evidence import log_blocks, rejections
from tests.support.upgrade.logs import build_connection_id, build_error, build_error_lines, build_line, read, read_files
from tests.upgrade.inspection.client_evidence.layouts import LAYOUTS, LOCAL, dump, split

SERVED = build_line("app", (18, 0), connection=build_connection_id())
OTHER = build_line("new", (0, 9), connection=build_connection_id(port=1))
SERVER_LINE = "[2026-03-04 05:00:00,000] INFO [BrokerServer id=1] It runs.\n"


def list_labels(evidence):
    return [client.label for client in evidence.clients]


@pytest.mark.parametrize(("layout", "time"), LAYOUTS.values(), ids=LAYOUTS)
def test_an_error_gives_its_host_version_and_time_in_each_layout(tmp_path, layout, time):
    lines = build_error()
    for text in (layout("\n".join(lines)), "".join(map(layout, lines))):
        evidence = read(tmp_path, text * 2)

        [client] = evidence.clients
        assert (client.label, client.api_versions, client.last_seen) == ("(unknown at 10.0.0.7)", ((2, 0),), time)
        assert evidence.is_complete


def test_each_host_has_its_row_even_if_the_exception_comes_first(tmp_path):
    errors = [build_error((2, 0), host="10.0.0.7"), build_error((0, 1), host="0:0:0:0:0:0:0:1")]

    evidence = read(tmp_path, "".join(dump(thrown=exception, message=message) for message, exception in errors))

    assert [(*client.hosts, *client.api_versions) for client in evidence.clients] == [
        ("0:0:0:0:0:0:0:1", (0, 1)),
        ("10.0.0.7", (2, 0)),
    ]


@pytest.mark.parametrize("names", [["output"], ["server.log", "requests.log"], ["requests.log", "server.log"]])
def test_a_served_request_of_the_connection_names_the_client(tmp_path, names):
    requests = OTHER * 2 + SERVED + OTHER * 2
    texts = {"output": requests + build_error_lines(), "server.log": build_error_lines(), "requests.log": requests}

    evidence = read_files(tmp_path, {name: texts[name] for name in names})

    assert [(client.label, client.principal, client.last_seen) for client in evidence.clients] == [
        ("app", "User:shop", LOCAL)
    ]
    assert evidence.is_complete


def test_a_version_that_is_too_new_names_no_client_however_it_is_wrapped(tmp_path):
    for width in range(60, 200):
        lines = build_error_lines((1, 19)).splitlines()

        evidence = read(tmp_path, OTHER + "".join(f"{part}\n" for line in lines for part in split(line, width)))

        assert (evidence.clients, evidence.is_complete) == ((), True), width


def test_no_error_is_lost_between_blocks_or_beyond_the_limit_of_connections(tmp_path, monkeypatch):
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", 100)
    monkeypatch.setattr(rejections, "MAX_CONNECTIONS", 3)
    hosts = [f"10.0.0.{number}" for number in range(100, 200)]

    evidence = read(tmp_path, "".join(build_error_lines(host=host) for host in hosts))

    assert list_labels(evidence) == [f"(unknown at {host})" for host in hosts]
    assert evidence.is_complete


@pytest.mark.parametrize("size", [140, 200, 240])
def test_an_error_that_is_cut_off_is_not_checked(tmp_path, size):
    [gap] = read(tmp_path, SERVER_LINE + OTHER + build_error_lines()[:size]).files[0].gaps

    assert "errors about connections are cut off" in gap


def test_a_connection_that_was_closed_for_another_reason_raises_no_doubt(tmp_path):
    message, _ = build_error()

    assert read(tmp_path, f"{SERVER_LINE}{OTHER}{message}\njava.io.IOException: reset\n").is_complete


def test_a_client_cannot_forge_an_error(tmp_path):
    assert read(tmp_path, build_line(build_error_lines(), (0, 9))).clients == ()


@pytest.mark.parametrize(
    ("files", "is_complete"),
    [
        ({"requests.log": OTHER}, False),
        ({"requests.log": build_line(api=(0, 9)) * 2_000 + OTHER + build_line(api=(0, 9)) * 3}, False),
        ({"requests.log": OTHER.replace('"response":""', '"response":"kafka.server.BrokerServer"')}, False),
        ({"output": OTHER + SERVER_LINE}, True),
        ({"requests.log": OTHER, "server.log": SERVER_LINE}, True),
        ({"requests.log": OTHER, "server.log": "", "server.log.1": SERVER_LINE}, True),
        ({"requests.log": OTHER, "server.log": SERVER_LINE.replace("05:00", "03:00")}, False),
        ({"requests.log": OTHER, "server.log": SERVER_LINE.replace("BrokerServer", "SocketServer")}, False),
        ({"broker.1.log": OTHER + SERVER_LINE, "broker.2.log": OTHER}, False),
        ({"output": OTHER + "WARN A new level (kafka.server.ConfigAdminManager)\n"}, True),
        ({"requests.log": OTHER + OTHER.replace("03-04", "03-06"), "server.log": SERVER_LINE}, False),
        ({"1/requests.log": OTHER, "2/server.log": SERVER_LINE}, False),
        ({"requests-1.log": OTHER, "requests-2.log": OTHER, "server-1.log": SERVER_LINE}, False),
        (
            {"requests.log": OTHER, "state-change.log": "\tat kafka.server.ReplicaManager.run(ReplicaManager.scala)\n"},
            False,
        ),
        ({"server.log": SERVER_LINE}, False),
    ],
)
def test_the_request_log_of_an_upgraded_broker_needs_its_server_log(tmp_path, files, is_complete):
    assert read_files(tmp_path, files).is_complete == is_complete


def test_no_other_log_stands_in_for_a_server_log_that_was_left_out(tmp_path):
    (tmp_path / "server.log.1").write_text(build_error_lines())

    assert not read_files(tmp_path, {"kafka-request.log": OTHER, "other.log": SERVER_LINE}).is_complete


def test_a_server_log_covers_the_period_only_with_all_its_files(tmp_path):
    requests = {"requests.log": OTHER + OTHER.replace("03-04", "03-06")}
    quiet_end = "[2026-03-06 05:00:00,000] INFO A snapshot\n" + "\tat a.B.c(B.java)\n" * 200

    assert not read_files(tmp_path, requests | {"server.log": SERVER_LINE.replace("03-04", "03-06")}).is_complete
    assert not read_files(tmp_path, requests | {"server.log.1": SERVER_LINE, "server.log": quiet_end}).is_complete
    busy_start = SERVER_LINE + SERVER_LINE.replace("03-04 05", "03-06 04")
    assert read_files(tmp_path, requests | {"server.log.1": busy_start, "server.log": quiet_end}).is_complete


def test_a_log_whose_lines_are_all_cut_off_may_be_from_an_upgraded_broker(tmp_path):
    cut_line = OTHER[:250] + "\n"

    assert "may be from Kafka 4" in read(tmp_path, cut_line * 3).files[0].gaps[0]
    assert read(tmp_path, cut_line + build_line(api=(0, 9))).is_complete

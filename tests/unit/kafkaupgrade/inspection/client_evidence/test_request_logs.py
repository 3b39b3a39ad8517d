"""A request log gives the same rows in each layout and wrapping, and never hides that it could not be read."""

import json
import random
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from kafkaupgrade import read_client_evidence
from kafkaupgrade.facts.client_evidence import ApiVersion, RejectedClient, list_rejected_versions
from kafkaupgrade.inspection.client_evidence import log_blocks, sightings
from tests.unit.kafkaupgrade.inspection.client_evidence.logs import (
    RECORDED_LOG,
    build_line,
    build_message,
    list_ids,
    read,
)

LOCAL = datetime.fromisoformat("2026-03-04T05:06:07")
IN_UTC = LOCAL.replace(tzinfo=UTC)
APP = RejectedClient(
    client_id="app",
    principal="User:shop",
    hosts=("10.0.0.7",),
    api_versions=(ApiVersion(0, 2),),
    topics=("orders",),
    groups=(),
    last_seen=LOCAL,
)


def dump(**fields):
    return json.dumps(fields, separators=(",", ":")) + "\n"


def wrap_for_docker(text):
    return dump(log=text, stream="stdout", time="2026-03-04T05:06:07.123456789Z")


def split(text, size):
    return [text[start : start + size] for start in range(0, len(text), size)]


def test_the_log_of_a_real_broker_names_its_three_old_clients():
    evidence = read_client_evidence([RECORDED_LOG], "4.0")

    assert [(client.client_id, *map(str, client.api_versions), *client.groups) for client in evidence.clients] == [
        ("java-0.10.2.2", "Produce 2", "Fetch 3"),
        ("kafka-python-2.0.2-pinned", "Produce 2", "Fetch 3"),
        ("sarama-1.38.0", "OffsetCommit 1", "sarama-1.38.0"),
    ]
    assert all(client.topics == (client.client_id,) for client in evidence.clients)
    assert {(client.principal, client.hosts) for client in evidence.clients} == {("User:ANONYMOUS", ("127.0.0.1",))}
    assert evidence.is_complete


LAYOUTS = {
    "Kafka's": (lambda text: f"[2026-03-04 05:06:07,890] INFO {text} (kafka.request.logger)\n", LOCAL),
    "Strimzi's": (lambda text: f"2026-03-04 05:06:07,890 INFO {text} (kafka.request.logger) [thread-1]\n", LOCAL),
    "with a zone": (lambda text: f"2026-03-04T07:06:07.890+0200 [main] INFO - {text}\r\n", IN_UTC),
    "Log4j's DATE": (lambda text: f"04 Mar 2026 05:06:07,890 \x1b[32mINFO\x1b[m {text}\r", LOCAL),
    "without a date": (lambda text: f"05:06:07,890 INFO {text}\n", None),
    "JSON": (lambda text: dump(instant={"epochSecond": int(IN_UTC.timestamp())}, message=text), IN_UTC),
    "JSON with a trailing time": (lambda text: dump(message=text, time="2026-03-04T05:06:07Z"), IN_UTC),
    "journald": (lambda text: f"Mar 04 06:06:07 k1 java[7]: [2026-03-04 05:06:07,890] INFO {text}\n", LOCAL),
    "journald without a year": (lambda text: f"Mar 04 05:06:07 k1 java[7]: INFO {text}\n", None),
    "journald's JSON": (
        lambda text: dump(__REALTIME_TIMESTAMP=f"{IN_UTC.timestamp():.0f}000000", MESSAGE=text),
        IN_UTC,
    ),
    "Compose": (lambda text: f"kafka-1  | [2026-03-04 05:06:07,890] INFO {text}\n", LOCAL),
    "Docker": (lambda text: wrap_for_docker(f"INFO {text}\n"), IN_UTC),
    "JSON in Docker": (lambda text: wrap_for_docker(dump(message=text)), IN_UTC),
    "Kubernetes": (lambda text: f"2026-03-04T05:06:07.123456789Z stdout F INFO {text}\n", IN_UTC),
    "CSV": (lambda text: '2026-03-04 05:06:07,"{}"\n'.format(text.replace('"', '""')), LOCAL),
}


@pytest.mark.parametrize(("layout", "time"), LAYOUTS.values(), ids=LAYOUTS)
def test_each_layout_gives_the_same_row(tmp_path, layout, time):
    lines = [layout(build_message("new", (0, 9))), layout(build_message()), layout(build_message("new", (1, 12)))]

    evidence = read(tmp_path, "".join(lines))

    assert evidence.clients == (replace(APP, last_seen=time),)
    assert evidence.period == (time and (time, time))
    assert evidence.is_complete


SPLITTERS = {
    "Docker": lambda parts: map(wrap_for_docker, parts),
    "Kubernetes": lambda parts: (f"2026-03-04T05:06:07Z stdout P {part.rstrip(chr(10))}\n" for part in parts),
    "journald": lambda parts: (f"Mar 04 05:06:07 k1 start.sh[7]: {part.rstrip(chr(10))}\n" for part in parts),
}


@pytest.mark.parametrize("splitter", SPLITTERS.values(), ids=SPLITTERS)
def test_a_long_line_that_a_runtime_has_split_anywhere_is_joined(tmp_path, splitter):
    line = build_line(response="x" * 150)
    for size in range(180, len(line), 3):
        [client] = read(tmp_path, "".join(splitter(split(line, size)))).clients

        assert replace(client, last_seen=LOCAL) == APP, size


def test_the_size_of_a_block_changes_nothing(tmp_path, monkeypatch, seed):
    rng = random.Random(seed)
    lines = [
        build_line(f"app-{number}", (0, rng.choice([2, 9])), response="x" * rng.randrange(900)) for number in range(40)
    ]
    for text in ("".join(lines), "".join(lines).replace("\n", "\r"), "".join(map(wrap_for_docker, lines))):
        expected = read(tmp_path, text)
        assert len(expected.clients) == text.replace("\\", "").count('Version":2')
        for size in (7, 100, 1_000, rng.randrange(1, 5_000)):
            with monkeypatch.context() as patch:
                patch.setattr(log_blocks, "BLOCK_BYTES", size)
                assert read(tmp_path, text) == expected, size


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_a_log_that_windows_has_saved_is_read(tmp_path, encoding):
    assert list_ids(read(tmp_path, build_line("café").encode(encoding))) == ["café"]


@pytest.mark.parametrize("release", ["3.9", "4.0", "4.1", "4.4"])
def test_exactly_the_versions_below_the_minimum_of_the_target_are_named(tmp_path, release):
    apis = [ApiVersion(api_key, version) for api_key in range(80) for version in (0, 1, 2, 3, 4, 10, 20)]

    evidence = read(tmp_path, "".join(build_line(api=api) for api in apis), release)

    assert {api for client in evidence.clients for api in client.api_versions} == list_rejected_versions(release)


@pytest.mark.parametrize(
    "api", [(3, 0), (0, 3), (11, 0), (6, 8)], ids=["Metadata", "Produce", "JoinGroup", "ZooKeeper"]
)
def test_a_version_that_kafka_flags_but_keeps_and_a_request_of_nodes_name_no_client(api):
    assert api not in list_rejected_versions("4.0")


def test_a_client_cannot_forge_a_row_or_a_field(tmp_path):
    forged = build_line("victim")
    lines = [build_line(forged, (0, 9)), build_line('x","principal":"User:root', response={"note": forged[40:]})]

    evidence = read(tmp_path, "".join(lines))

    assert [(client.client_id, client.principal) for client in evidence.clients] == [
        ('x","principal":"User:root', "User:shop")
    ]
    assert evidence.is_complete


@pytest.mark.parametrize("client_id", ["Completed request:", "Completed request:{", "clientInformation"])
def test_no_client_id_hides_its_row(tmp_path, client_id):
    assert read(tmp_path, build_line(client_id)).clients == (replace(APP, client_id=client_id),)


def test_a_row_has_each_host_and_the_latest_time_of_one_id_and_principal(tmp_path):
    lines = [
        build_line(host="0:0:0:0:0:0:0:1", time="2026-03-05 00:00:00"),
        build_line(),
        build_line(host="10.0.0.1", isForwarded=True),
        build_line(principal="User:other"),
    ]

    other, shop = read(tmp_path, "".join(lines)).clients

    assert (shop.hosts, shop.last_seen.day) == (("0:0:0:0:0:0:0:1", "10.0.0.7"), 5)
    assert other == replace(APP, principal="User:other")


@pytest.mark.parametrize(
    ("api", "body"),
    [
        ((20, 0), {"topicNames": ["orders"]}),
        (
            (32, 0),
            {"resources": [{"resourceType": 2, "resourceName": "orders"}, {"resourceType": 4, "resourceName": "1"}]},
        ),
        ((34, 0), {"dirs": [{"path": "/data", "topics": [{"name": "orders"}]}]}),
        ((35, 0), {"topics": [{"topic": "orders"}]}),
    ],
)
def test_the_topics_of_an_admin_request_are_named(tmp_path, api, body):
    assert read(tmp_path, build_line(api=api, request=body)).clients[0].topics == ("orders",)


def test_a_record_that_is_cut_off_after_its_header_still_names_its_client(tmp_path):
    evidence = read(tmp_path, build_line(response="x" * 9_000)[:8_192] + "\n" + build_line("new", (0, 9)))

    assert evidence.clients == (replace(APP, principal=None, hosts=()),)


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ("", "no logged request"),
        ("[2026-03-04 05:06:07,890] INFO Kafka Server started\n", "no logged request"),
        (bytes(range(256)), "no logged request"),
        (build_line()[:80] + ">\n", "cut off"),
        ("DEBUG Completed request:RequestHeader(apiKey=PRODUCE, apiVersion=2, clientId=app)\n", "another format"),
    ],
)
def test_a_file_without_evidence_is_not_checked(tmp_path, content, reason):
    [file] = read(tmp_path, content).files

    assert file.kind is None
    assert reason in file.gaps[0]


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        (dump(_BOOT_ID="1", MESSAGE=None), "with --all"),
        (dump(_BOOT_ID="1", MESSAGE="Suppressed 9000 messages from kafka.service"), "rate limit"),
    ],
)
def test_a_journal_that_has_lost_messages_is_not_checked(tmp_path, line, reason):
    request = dump(_BOOT_ID="1", MESSAGE=build_message(api=(0, 9)))

    [gap] = read(tmp_path, request + line + request).files[0].gaps

    assert reason in gap


@pytest.mark.parametrize("earlier_count", [0, 1])
def test_a_rejected_request_on_a_line_of_another_form_is_not_checked(tmp_path, earlier_count):
    accepted = build_line(api=(0, 9))

    evidence = read(tmp_path, accepted * earlier_count + build_line().replace(" ", "\xa0") + accepted)

    assert (evidence.clients, evidence.is_complete) == ((), False)


def test_clients_and_names_beyond_the_limits_are_marked(tmp_path, monkeypatch):
    monkeypatch.setattr(sightings, "MAX_CLIENTS", 2)
    monkeypatch.setattr(sightings, "MAX_NAMES", 3)
    lines = [build_line("a" * 1_000, host=f"10.0.0.{number}") for number in range(5)]

    evidence = read(tmp_path, "".join([*lines, *map(build_line, "bcd")]))

    assert list_ids(evidence) == ["a" * 254 + "…", "b", None]
    assert [(len(client.hosts), client.omits_names) for client in evidence.clients] == [
        (2, True),
        (1, False),
        (1, False),
    ]

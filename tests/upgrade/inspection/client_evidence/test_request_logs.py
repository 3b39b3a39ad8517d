"""A request log gives the same rows in each layout and wrapping, and never hides that it could not be read."""

import gzip
import random
from dataclasses import replace

import pytest

from kafkaproto.protocol.releases import RELEASES
from kafkaproto.removed_versions import find_rejecting_release
from kafkaupgrade import read_client_evidence
from kafkaupgrade.facts.client_evidence import ApiVersion, RejectedClient, list_rejected_versions
from kafkaupgrade.inspection.client_evidence import log_blocks, quick_search, sightings
from tests.support.upgrade.logs import RECORDED_LOG, build_line, build_message, list_ids, read
from tests.upgrade.inspection.client_evidence.layouts import (
    LAYOUTS,
    LOCAL,
    SPLITTERS,
    dump,
    indent,
    split,
    wrap_for_docker,
)

APP = RejectedClient(
    client_id="app",
    principal="User:shop",
    hosts=("10.0.0.7",),
    api_versions=(ApiVersion(0, 2),),
    topics=("orders",),
    groups=(),
    last_seen=LOCAL,
)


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


@pytest.mark.parametrize(("layout", "time"), LAYOUTS.values(), ids=LAYOUTS)
def test_each_layout_gives_the_same_row(tmp_path, layout, time):
    lines = [layout(build_message("new", (0, 9))), layout(build_message()), layout(build_message("new", (1, 12)))]

    evidence = read(tmp_path, "".join(lines))

    assert evidence.clients == (replace(APP, last_seen=time),)
    assert evidence.period == (time and (time, time))
    assert evidence.is_complete


@pytest.mark.extended
@pytest.mark.parametrize("splitter", SPLITTERS.values(), ids=SPLITTERS)
def test_a_long_line_that_a_runtime_has_split_anywhere_is_joined(tmp_path, splitter):
    line = build_line(response="x" * 150)
    for size in range(180, len(line), 3):
        [client] = read(tmp_path, "".join(splitter(split(line, size)))).clients

        assert replace(client, last_seen=LOCAL) == APP, size


@pytest.mark.extended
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


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_log_that_windows_has_saved_is_read(tmp_path, encoding):
    assert list_ids(read(tmp_path, build_line("café").encode(encoding))) == ["café"]


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_a_log_in_another_encoding_is_not_checked(tmp_path, encoding):
    assert not read(tmp_path, build_line().encode(encoding)).is_complete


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


def test_explain_names_a_client_for_the_same_versions():
    apis = [(api_key, version) for api_key in range(100) for version in range(20)]

    assert {api for api in apis if find_rejecting_release(*api)} == list_rejected_versions(RELEASES[-1])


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
        (bytes(range(256)), "not text"),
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
        ("Mar  4 05:06:07 k1 rsyslogd[7]: imjournal: 481516 messages lost due to rate-limiting\n", "rsyslog"),
        ("Mar  4 05:06:07 k1 systemd-journald[7]: Forwarding to syslog missed 12 messages.\n", "not forwarded"),
        ("INFO Discarded 1,200 messages due to full event buffer\n", "Log4j"),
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


def build_mixed_lines():
    return [build_line(f"app-{number}", (0, version)) for number, version in enumerate([9, 9, 2, 2, 9, 9])]


@pytest.mark.extended
def test_a_log_that_a_terminal_has_wrapped_is_read_whole(tmp_path):
    for width in range(20, 200):
        text = "".join(f"{part}\n" for line in build_mixed_lines() for part in split(line.rstrip(), width))

        evidence = read(tmp_path, text)

        assert (list_ids(evidence), evidence.is_complete) == (["app-2", "app-3"], True), width


def test_a_log_with_indented_records_is_read_whole(tmp_path):
    messages = [build_message("new", (0, 9)), build_message(), build_message("new", (0, 9))]

    evidence = read(tmp_path, "".join(f"[2026-03-04 05:06:07,890] {indent(message)}\n" for message in messages))

    assert (evidence.clients, evidence.is_complete) == ((APP,), True)


@pytest.mark.parametrize("earlier", ["", build_line(api=(0, 9))[:-1], build_line(api=(0, 9))[:200] + "\n"])
@pytest.mark.parametrize("lost_bytes", [40, 150])
def test_a_record_without_its_start_is_not_checked(tmp_path, earlier, lost_bytes):
    accepted = build_line(api=(0, 9)) * 2

    # The quick search learns the accepted versions from the first block.
    first_block = accepted * (log_blocks.BLOCK_BYTES // len(accepted) + 2)
    cut_line = accepted[:200] + "\n"

    assert not read(
        tmp_path, first_block + cut_line + accepted + earlier + build_line()[lost_bytes:] + accepted
    ).is_complete


@pytest.mark.parametrize("joint", ["\n", "\n> "])
def test_end_of_a_lost_record_does_not_pass_for_an_earlier_end_with_a_line_break(tmp_path, monkeypatch, joint):
    accepted = build_line(api=(0, 9))
    wrapped = accepted.replace("clientInformation", f"client{joint}Information")
    whole_records = accepted * 4 + wrapped + accepted * 4
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", 700)

    assert read(tmp_path, whole_records).is_complete
    assert not read(tmp_path, whole_records + build_line()[200:]).is_complete


@pytest.mark.parametrize("block_bytes", [700, 3_000])
def test_end_of_a_lost_record_does_not_complete_one_that_was_cut_off_earlier(tmp_path, monkeypatch, block_bytes):
    accepted = build_line(api=(0, 9))
    cut_line, _, _ = accepted.partition('"connection"')
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", block_bytes)

    for distance in range(1, 20):
        text = f"{accepted * 10}{cut_line}\n{accepted * distance}"
        assert read(tmp_path, text).is_complete, distance
        assert not read(tmp_path, text + build_line()[200:] + accepted).is_complete, distance


@pytest.mark.parametrize("size", [64, 4_096, 2 * log_blocks.BLOCK_BYTES])
@pytest.mark.parametrize("later_count", [0, 3])
def test_log_with_a_run_of_nul_bytes_is_not_checked(tmp_path, size, later_count):
    accepted = build_line(api=(0, 9))

    [gap] = read(tmp_path, accepted * 3 + build_line()[:20] + "\0" * size + accepted * later_count).files[0].gaps

    assert "NUL bytes" in gap


@pytest.mark.parametrize("size", [4_096, 2 * log_blocks.BLOCK_BYTES])
def test_nul_bytes_at_the_start_of_a_log_are_listed_as_left_out(tmp_path, size):
    evidence = read(tmp_path, "\0" * size + build_line(api=(0, 9)) * 3)

    assert evidence.is_complete
    assert "its beginning" in evidence.files[0].omission


def test_nul_at_a_line_break_does_not_end_a_record(tmp_path):
    line = build_line(api=(0, 9), response="x" * 9_000).replace('"connection"', '\0\n"connection"')

    assert read(tmp_path, build_line(api=(0, 9)) + line).is_complete


@pytest.mark.extended
def test_a_record_beyond_the_size_limit_raises_no_doubt(tmp_path):
    lines = [build_line(api=(3, 9), response="x" * 2 * log_blocks.MAX_RECORD_BYTES), build_line(api=(0, 9))]

    assert read(tmp_path, "".join(lines * 2)).is_complete


def test_a_server_log_that_names_fields_of_records_raises_no_doubt(tmp_path):
    error = "ERROR in RequestContext(clientInformation=ClientInformation(softwareName=app))\n"

    assert read(tmp_path, (build_line(api=(0, 9)) + error) * 3).is_complete


@pytest.mark.extended
@pytest.mark.parametrize("held_bytes", [0, quick_search.MAX_HELD_BYTES])
def test_skipping_repeated_requests_changes_no_row(tmp_path, monkeypatch, seed, held_bytes):
    rng = random.Random(seed)
    monkeypatch.setattr(log_blocks, "BLOCK_BYTES", 50_000)
    monkeypatch.setattr(quick_search, "MAX_HELD_BYTES", held_bytes)

    def draw_line():
        name = rng.choice(["a", 'b"']) + str(int(rng.expovariate(0.5)))
        body = rng.choice([{"groupId": name}, {"topics": [{"topic": name}]}, {"topicNames": [name]}])
        time = f"2026-03-04 05:{rng.randrange(60):02}:{rng.randrange(60):02}"
        host = f"10.0.0.{int(rng.expovariate(2))}"
        return build_line(
            rng.choice("ab"), (0, rng.randrange(4)), body, time=time, host=host, principal=rng.choice("xy")
        )

    text = "".join(draw_line() for _ in range(1_000))
    clients = read(tmp_path, text).clients
    monkeypatch.setattr(quick_search.QuickSearch, "reduce", lambda _, block: block)

    assert clients == read(tmp_path, text).clients


@pytest.mark.parametrize(
    "part", [gzip.compress(build_line().encode(), mtime=0), build_line().encode("utf-16")], ids=["gzip", "UTF-16"]
)
def test_a_part_in_another_format_is_not_checked(tmp_path, part):
    accepted = build_line(api=(0, 9)).encode() * 3

    assert "pass each file by itself" in read(tmp_path, accepted + part + accepted).files[0].gaps[0]


def test_another_programs_rate_limit_raises_no_doubt(tmp_path):
    assert read(tmp_path, build_line(api=(0, 9)) + "proxy[7]: refused due to rate-limiting\n").is_complete


def test_the_period_includes_the_requests_that_the_quick_search_drops(tmp_path):
    lines = build_line(api=(0, 9)) * 2_000 + build_line(api=(0, 9), time="2026-03-09 00:00:00")

    assert read(tmp_path, lines).period.end.day == 9

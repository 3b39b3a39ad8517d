"""Compressed files, archives and captures are read as far as they go, and their damage is reported."""

import bz2
import gzip
import io
import lzma
import shutil
import stat
import tarfile
import zipfile

import cramjam
import pytest

from kafkaproto.captures.pcap_reader import read_packets
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.protocol.addresses import Address
from kafkaproto.tools.runner import ToolError
from kafkaupgrade import read_client_evidence
from tests.support.captures.builders import build_one_direction, pcap
from tests.support.captures.conversations import encode_response
from tests.support.codec.traffic import build_produce_exchange
from tests.support.upgrade.logs import RECORDED_CAPTURE, build_line, list_ids, list_unchecked_names, read

LOG = build_line().encode()


def pack_tar(files, links=(), file_types=None):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            member.type = (file_types or {}).get(name, tarfile.REGTYPE)
            archive.addfile(member, io.BytesIO(content))
        for name, target in links:
            link = tarfile.TarInfo(name)
            link.type = tarfile.SYMTYPE
            link.linkname = target
            archive.addfile(link)
    return data.getvalue()


def pack_zip(files, links=()):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
        for name, target in links:
            link = zipfile.ZipInfo(name)
            link.external_attr = stat.S_IFLNK << 16
            archive.writestr(link, target)
    return data.getvalue()


@pytest.mark.parametrize("compress", [gzip.compress, bz2.compress, lzma.compress])
def test_each_part_of_a_compressed_file_is_read(tmp_path, compress):
    evidence = read(tmp_path, compress(LOG) + compress(build_line("second").encode()))

    assert (list_ids(evidence), evidence.is_complete) == (["app", "second"], True)


def test_zstd_is_read_by_its_program_or_else_named(tmp_path, monkeypatch):
    data = bytes(cramjam.zstd.compress(LOG))
    if shutil.which("zstd"):
        assert list_ids(read(tmp_path, data)) == ["app"]
        skippable_frame = bytes.fromhex("502a4d18 04000000") + len(data).to_bytes(4, "little")
        assert read(tmp_path, skippable_frame + data).is_complete
        assert "damaged" in read(tmp_path, data[:-5]).files[0].gaps[0]

    monkeypatch.setenv("PATH", "")
    with pytest.raises(ToolError, match="evidence: is compressed with zstd; install the program zstd"):
        read(tmp_path, data)


def test_a_truncated_file_keeps_its_rows_and_is_not_checked(tmp_path):
    evidence = read(tmp_path, gzip.compress(LOG * 3)[:-4])

    assert list_ids(evidence) == ["app"]
    assert evidence.files[0].gaps == ("it is damaged or truncated, so its end was not read",)


@pytest.mark.parametrize("pack", [pack_tar, pack_zip])
def test_each_member_of_an_archive_is_judged_alone(tmp_path, pack):
    files = {"1/request.log.gz": gzip.compress(LOG), "2/request.log": b"", "3.pcap": RECORDED_CAPTURE.read_bytes()}

    evidence = read(tmp_path, pack(files))

    assert list_ids(evidence) == ["app", "meter"]
    assert [(file.name.partition(":")[2], file.kind, bool(file.gaps)) for file in evidence.files] == [
        ("1/request.log.gz", "request log", False),
        ("2/request.log", None, True),
        ("3.pcap", "capture", False),
    ]


@pytest.mark.parametrize("pack", [pack_tar, pack_zip])
def test_an_empty_or_truncated_archive_is_not_checked(tmp_path, pack):
    data = pack({"a.log": LOG, "b.log": build_line("b", response=bytes(range(256)).hex()).encode()})

    assert not read(tmp_path, pack({})).is_complete
    assert not any(read(tmp_path, data[:size]).is_complete for size in range(1, len(data) - 60, 37))


@pytest.mark.parametrize(
    "damage",
    [
        pytest.param(lambda first, _: first, id="cut at a header"),
        pytest.param(lambda first, rest: first + rest[:100], id="cut in a header"),
        pytest.param(lambda first, rest: first + bytes(1_024) + rest[1_024:], id="NULs over a header"),
        pytest.param(lambda first, rest: first + b"x" + rest[1:], id="wrong checksum"),
        pytest.param(lambda first, rest: (first + rest) * 2, id="two archives"),
    ],
)
def test_a_tar_archive_that_ends_early_between_members_is_not_checked(tmp_path, damage):
    data = gzip.decompress(pack_tar({"a.log": LOG, "b.log": LOG * 3}))
    header = data.index(b"b.log")

    assert read(tmp_path, data).is_complete
    assert not read(tmp_path, damage(data[:header], data[header:])).is_complete


@pytest.mark.parametrize("file_type", [b"Z", b"V", tarfile.FIFOTYPE, tarfile.CHRTYPE, tarfile.LNKTYPE])
def test_a_tar_member_of_another_type_is_not_checked(tmp_path, file_type):
    evidence = read(tmp_path, pack_tar({"special": b"", "a.log": LOG}, file_types={"special": file_type}))

    assert list_ids(evidence) == ["app"]
    assert list_unchecked_names(evidence) == ["special"]


def test_a_file_is_no_tar_archive_merely_for_digits_in_place_of_the_checksum(tmp_path):
    assert "damaged" not in read(tmp_path, b"x" * 148 + b"104523\0 " + b"x" * 1_000).files[0].gaps[0]


def test_a_zip_archive_that_is_joined_to_another_file_is_not_checked(tmp_path):
    archive = pack_zip({"a.log": LOG})

    assert read(tmp_path, archive + bytes(512)).is_complete
    assert not read(tmp_path, archive + archive).is_complete
    assert not read(tmp_path, archive + LOG).is_complete
    assert not read(tmp_path, archive + LOG * 1_000).is_complete


@pytest.mark.extended
def test_no_damaged_byte_in_the_directory_of_a_zip_archive_hides_a_member(tmp_path):
    archive = pack_zip({"é.log": LOG, "logs/b.log": build_line("b").encode()})

    for position in range(archive.index(b"PK\1\2"), len(archive)):
        flipped_values = [archive[position] ^ (1 << bit) for bit in range(8)]
        for value in (*flipped_values, *b"\0/"):
            evidence = read(tmp_path, archive[:position] + bytes([value]) + archive[position + 1 :])
            assert not evidence.is_complete or list_ids(evidence) == ["app", "b"], (position, value)


@pytest.mark.parametrize("pack", [pack_tar, pack_zip])
def test_a_symbolic_link_is_not_checked(tmp_path, pack):
    evidence = read(tmp_path, pack({"a.log": LOG}, links=[("current", "a.log")]))

    assert list_ids(evidence) == ["app"]
    assert list_unchecked_names(evidence) == ["current"]
    assert "with tar -h and without -g" in evidence.files[1].gaps[0]


def test_a_directory_in_a_zip_archive_leaves_it_checked(tmp_path):
    assert read(tmp_path, pack_zip({"logs/": b"", "logs/a.log": LOG})).is_complete


def test_archives_may_be_nested_only_to_a_limit(tmp_path):
    twice_packed = pack_tar({"inner": pack_tar({"a.log": LOG})})

    assert read(tmp_path, twice_packed).is_complete
    with pytest.raises(ToolError, match="has too many layers of archives"):
        read(tmp_path, gzip.compress(twice_packed))


@pytest.mark.extended
@pytest.mark.parametrize("compress", [gzip.compress, bz2.compress, lzma.compress])
def test_a_compressed_file_with_an_unreadable_later_part_is_not_checked(tmp_path, compress):
    part = compress(LOG * 1_000)

    assert read(tmp_path, part + part + bytes(512)).is_complete
    for rest in (LOG, b"\xff" + part[1:], part[:-10]):
        evidence = read(tmp_path, part + rest)
        assert list_ids(evidence) == ["app"]
        assert not evidence.is_complete


def test_a_file_that_cannot_be_opened_is_named(tmp_path):
    with pytest.raises(ToolError, match="missing: No such file"):
        read_client_evidence([tmp_path / "missing"], "4.4")
    with pytest.raises(ToolError, match="is a directory; pass its request logs"):
        read_client_evidence([tmp_path], "4.4")


def test_a_capture_gives_all_fields_but_the_principal():
    evidence = read_client_evidence(RECORDED_CAPTURE, "4.4")

    [client] = evidence.clients
    assert (client.client_id, client.principal, client.hosts, client.topics) == (
        "meter",
        None,
        ("127.0.0.1",),
        ("readings",),
    )
    assert list(map(str, client.api_versions)) == ["Produce 0", "Produce 2", "Fetch 2", "ListOffsets 0"]
    assert client.last_seen == evidence.period.end


@pytest.mark.parametrize(("host", "row_count"), [("127.0.0.1", 1), ("10.0.0.7", 2)])
def test_a_client_in_both_a_log_and_a_capture_has_one_row_if_its_host_is_the_same(tmp_path, host, row_count):
    log = tmp_path / "log"
    log.write_text(build_line("meter", host=host))

    assert list_ids(read_client_evidence([log, RECORDED_CAPTURE], "4.4")) == ["meter"] * row_count


def test_a_capture_of_only_responses_shows_no_client_and_is_not_checked(tmp_path):
    """The response begins like a request of Produce version 1, with its topic as the client id."""
    _, response, version = build_produce_exchange(b"")
    frame = encode_response(response, version, correlation_id=1)
    packets = build_one_direction([frame], source=Address("10.0.0.1", 9092), target=Address("10.0.0.7", 40000))

    evidence = read(tmp_path, pcap(packets))

    assert (list_ids(evidence), evidence.is_complete) == ([], False)


def test_a_capture_with_tls_or_without_its_end_is_not_checked(tmp_path):
    capture = io.BytesIO()
    connection = CaptureWriter(capture).connection(Address("10.0.0.7", 40000), Address("10.0.0.1", 9093), 1.0)
    connection.add(bytes.fromhex("1603010040 0100003c 0303") + bytes(58), 1.0, by_client=True)

    assert "TLS" in read(tmp_path, capture.getvalue()).files[0].gaps[0]
    truncated = read(tmp_path, RECORDED_CAPTURE.read_bytes()[:-3])
    assert (list_ids(truncated), truncated.is_complete) == (["meter"], False)


@pytest.mark.parametrize(("kept_bytes", "is_complete"), [(None, True), (0, False), (45, False)])
def test_a_capture_that_lacks_bytes_of_a_client_is_not_checked(tmp_path, kept_bytes, is_complete):
    recorded = io.BytesIO()
    connection = CaptureWriter(recorded).connection(Address("10.0.0.7", 40000), Address("10.0.0.1", 9092), 1.0)
    for client_id in (b"one", b"two", b"end"):
        connection.add(bytes.fromhex("0000000d 0012 0000 00000001 0003") + client_id, 1.0, by_client=True)

    capture = io.BytesIO()
    writer = CaptureWriter(capture)
    for packet in read_packets(recorded.getvalue()):
        if data := packet.data[: kept_bytes if b"two" in packet.data else None]:
            writer.packet(packet.time, data)

    assert read(tmp_path, capture.getvalue()).is_complete == is_complete

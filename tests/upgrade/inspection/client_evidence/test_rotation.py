"""A log is complete only with the files into which it was rotated."""

import os
import re
import subprocess
from datetime import timedelta

import pytest

from kafkaupgrade import read_client_evidence
from kafkaupgrade.rendering.client_report import render_text
from tests.support.upgrade.logs import build_line, list_ids, read_files
from tests.upgrade.inspection.client_evidence.layouts import IN_UTC

LOG = "kafka-request.log"
ACCEPTED = build_line("new", (0, 9))


@pytest.mark.parametrize(
    ("name", "sibling"),
    [
        (LOG, f"{LOG}.2026-03-04-02"),
        (LOG, f"{LOG}.1"),
        (LOG, f"{LOG}-20260304.gz"),
        (LOG, "kafka-request-2026-03-04-1.log.gz"),
        (f"{LOG}.2026-03-04-05", LOG),
        (LOG, "kafka-request-1.log.gz"),
        (LOG, "kafka-request-03-04-2026-1.log.gz"),
        ("kafka-request-1.log", LOG),
        ("kafka-0", "kafka-0.1"),
        ("0.log", "0.log.20260304-020304"),
        ("messages", "messages-20260304"),
        ("it's [a] $log.log", "it's [a] $log.log.1"),
    ],
)
def test_a_sibling_is_named_but_not_read_and_the_printed_pattern_includes_it(tmp_path, name, sibling):
    (tmp_path / sibling).write_text(build_line())

    evidence = read_files(tmp_path, {name: ACCEPTED})

    [gap] = evidence.files[0].gaps
    assert evidence.clients == ()
    assert f"rotated file {sibling};" in gap
    pattern = re.search("; pass (.*) to read all", gap)[1]
    paths = subprocess.check_output(["sh", "-c", f"printf '%s\\n' {pattern}"], text=True).splitlines()
    evidence = read_client_evidence(paths, "4.4")
    assert (list_ids(evidence), evidence.is_complete) == (["app"], True)


@pytest.mark.parametrize(
    ("name", "other"),
    [(LOG, f"{LOG}.gz"), (LOG, "server.log.1"), ("broker-1.log", "broker-2.log"), ("10.0.0.1.log", "10.0.0.2.log")],
)
def test_a_copy_or_another_log_is_no_sibling(tmp_path, name, other):
    (tmp_path / other).write_text(build_line())

    [file] = read_files(tmp_path, {name: ACCEPTED}).files

    assert (file.gaps, file.omission) == ((), None)


@pytest.mark.parametrize(
    ("suffix", "content", "age_h", "is_complete"),
    [
        ("1", "", 1, True),
        ("1", ACCEPTED, 23, False),
        ("1", ACCEPTED, 25, True),
        ("1", ACCEPTED, -100, False),
        ("2026-03-03-03", ACCEPTED, -100, True),
        ("2026-03-03", ACCEPTED, -100, False),
        ("2026-02-26", ACCEPTED, 1, False),
    ],
)
def test_only_an_empty_sibling_or_one_a_day_older_may_be_left_out(tmp_path, suffix, content, age_h, is_complete):
    sibling = tmp_path / f"{LOG}.{suffix}"
    sibling.write_text(content)
    modified = (IN_UTC - timedelta(hours=age_h)).timestamp()
    os.utime(sibling, (modified, modified))

    evidence = read_files(tmp_path, {LOG: ACCEPTED})

    assert evidence.is_complete == is_complete
    assert sibling.name in render_text(evidence)


def test_the_siblings_of_a_links_target_count(tmp_path):
    read_files(tmp_path, {"pod/0.log": ACCEPTED, "pod/0.log.20260304-020304": build_line()})
    (tmp_path / "kafka.log").symlink_to("pod/0.log")

    assert not read_client_evidence(tmp_path / "kafka.log", "4.4").is_complete


@pytest.mark.parametrize(
    ("name", "content", "is_complete"),
    [
        (f"{LOG}.1", "", True),
        (f"{LOG}.1", "a line\n", True),
        (f"{LOG}.1", "7z\x01\x02", False),
        (f"2/{LOG}", "", False),
    ],
)
def test_a_text_without_requests_is_complete_if_a_sibling_has_some(tmp_path, name, content, is_complete):
    evidence = read_files(tmp_path, {name: content, LOG: ACCEPTED})

    assert evidence.is_complete == is_complete
    assert name in render_text(evidence)


@pytest.mark.parametrize(
    "pattern", ["broker.{}.log", "2026-03-04-broker.{}.log", "kafka-request-{}.log", LOG + "-10.0.0.{}"]
)
def test_the_log_of_another_broker_does_not_complete_an_empty_one(tmp_path, pattern):
    assert not read_files(tmp_path, {pattern.format(1): ACCEPTED, pattern.format(2): ""}).is_complete


def test_a_log_that_has_grown_since_its_compressed_copy_is_a_sibling(tmp_path):
    read_files(tmp_path, {f"{LOG}.gz": ACCEPTED, LOG: ACCEPTED + build_line()})
    os.utime(tmp_path / f"{LOG}.gz", (0, 0))

    assert not read_client_evidence(tmp_path / f"{LOG}.gz", "4.4").is_complete


@pytest.mark.parametrize(
    ("name", "empty_name", "is_complete"),
    [(f"{LOG}.1", f"{LOG}.2", True), ("kafka-request-1.log", LOG, False), ("kafka.log", "kafka.2.log", False)],
)
def test_only_a_certain_sibling_completes_an_empty_file(tmp_path, name, empty_name, is_complete):
    assert read_files(tmp_path, {name: ACCEPTED, empty_name: ""}).is_complete == is_complete

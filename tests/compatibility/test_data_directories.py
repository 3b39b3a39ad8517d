"""Tests that data directories written by each release open with all their records.

A release's archive has a directory for each variant of the mock's options, and a JSON file with its records as text.
"""

import json
from pathlib import Path

import pytest

from mockcontroller import running
from tests.compatibility.data_directories import VARIANTS, dump_records
from tests.support.archives import extract_archive

DATA = Path(__file__).with_name("data")
RELEASES = sorted(path.name.removesuffix(".tar.gz") for path in DATA.glob("*.tar.gz"))


def strip_addresses(records):
    return [record.partition("host=")[0] for record in records]


def check_copy_has_records(directory, expected, *, static_configs):
    """Start a mock on a copy of the directory. A copy does not keep the addresses of nodes."""
    with running(from_=directory, static_configs=static_configs) as mock:
        assert strip_addresses(dump_records(mock)) == strip_addresses(expected)


def check_original_has_records(directory, expected, *, static_configs):
    with running(data_dir=directory, static_configs=static_configs) as mock:
        assert dump_records(mock) == expected


@pytest.mark.parametrize("variant", VARIANTS)
@pytest.mark.parametrize("release", RELEASES)
def test_released_directory_opens_with_all_records(tmp_path, release, variant):
    extract_archive(DATA / f"{release}.tar.gz", tmp_path)
    expected = json.loads((tmp_path / f"{variant}.json").read_text())
    # Ten topics, each with two partitions and an ACL.
    assert sum(record.startswith(("Topic", "Partition", "AccessControl")) for record in expected) == 40
    static_configs = variant == "static"

    check_copy_has_records(tmp_path / variant, expected, static_configs=static_configs)
    check_original_has_records(tmp_path / variant, expected, static_configs=static_configs)

"""Tests that data directories written by each release open with all their records."""

import json
import tarfile
from pathlib import Path

import pytest

from mockcontroller import running
from tests.compatibility.data_directories import VARIANTS, dump_records

DATA = Path(__file__).with_name("data")
RELEASES = sorted(path.name.removesuffix(".tar.gz") for path in DATA.glob("*.tar.gz"))


def strip_addresses(records):
    return [record.partition("host=")[0] for record in records]


@pytest.mark.parametrize("variant", VARIANTS)
@pytest.mark.parametrize("release", RELEASES)
def test_released_directory_opens_with_all_records(tmp_path, release, variant):
    with tarfile.open(DATA / f"{release}.tar.gz") as archive:
        archive.extraction_filter = lambda member, _: member
        archive.extractall(tmp_path)
    expected = json.loads((tmp_path / f"{variant}.json").read_text())
    # Ten topics, each with two partitions and an ACL.
    assert sum(record.startswith(("Topic", "Partition", "AccessControl")) for record in expected) == 40

    with running(from_=tmp_path / variant, static_configs=variant == "static") as copy:
        # A copy has no addresses of nodes.
        assert strip_addresses(dump_records(copy)) == strip_addresses(expected)
    with running(data_dir=tmp_path / variant, static_configs=variant == "static") as mock:
        assert dump_records(mock) == expected

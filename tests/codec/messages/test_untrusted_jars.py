"""Tests the limits on untrusted jars and directories of definitions.

See K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import zipfile
from pathlib import Path

import pytest

from kafkaproto import SchemaError, SchemaSet
from kafkaproto.schema import limits
from tests.codec.messages.memory import measure_peak_memory
from tests.support.codec.definitions import build_definition, dump_definition

ZIP_ENCRYPTED_FLAG = 0x01
ZIP_PATCHED_FLAG = 0x20


def write_jar(path: Path, members: dict[str, str], compression: int = zipfile.ZIP_DEFLATED) -> Path:
    with zipfile.ZipFile(path, "w", compression) as archive:
        for name, content in members.items():
            archive.writestr(f"common/message/{name}.json", content)
    return path


@pytest.mark.parametrize("compression", [zipfile.ZIP_DEFLATED, zipfile.ZIP_BZIP2, zipfile.ZIP_LZMA])
def test_jar_member_is_not_decompressed_beyond_the_limit(tmp_path: Path, compression: int) -> None:
    """A jar of 1 MB can unpack to 1 GB. Memory must stay well below the 12 MB of this member."""
    jar = write_jar(tmp_path / "x.jar", {"Large": " " * 12_000_000}, compression)

    def assert_rejected() -> None:
        with pytest.raises(SchemaError, match=r"x\.jar!common/message/Large\.json: (longer than|compressed with)"):
            SchemaSet.from_path(jar)

    assert measure_peak_memory(assert_rejected) < 6 * limits.MAX_CHARACTERS


def test_total_size_of_definitions_in_a_jar_is_limited(tmp_path: Path) -> None:
    padding = " " * 1_000_000
    member_count = limits.MAX_SOURCE_CHARACTERS // len(padding) + 1
    members = {f"A{n}": dump_definition(build_definition(name=f"A{n}")) + padding for n in range(member_count)}
    jar = write_jar(tmp_path / "x.jar", members)
    assert jar.stat().st_size < 100_000
    with pytest.raises(SchemaError, match=r"x\.jar: more than 16777216 characters of definitions"):
        SchemaSet.from_path(jar)


@pytest.mark.parametrize(("flag", "reason"), [(ZIP_ENCRYPTED_FLAG, "encrypted"), (ZIP_PATCHED_FLAG, "patched")])
def test_jar_with_an_unsupported_zip_flag_is_rejected(tmp_path: Path, flag: int, reason: str) -> None:
    jar = write_jar(tmp_path / "x.jar", {"Sample": dump_definition(build_definition())})
    data = bytearray(jar.read_bytes())
    local_header_flags = data.index(b"PK\x03\x04") + 6
    central_directory_flags = data.index(b"PK\x01\x02") + 8
    data[local_header_flags] |= flag
    data[central_directory_flags] |= flag
    jar.write_bytes(data)
    with pytest.raises(SchemaError, match=rf"x\.jar: can't be read as a jar: .*{reason}"):
        SchemaSet.from_path(jar)


def test_joined_jars_are_rejected(tmp_path: Path) -> None:
    jar = write_jar(tmp_path / "x.jar", {"Sample": dump_definition(build_definition())})
    jar.write_bytes(jar.read_bytes() * 2)
    with pytest.raises(SchemaError, match=r"x\.jar: can't be read as a jar: other data precedes its first member"):
        SchemaSet.from_path(jar)

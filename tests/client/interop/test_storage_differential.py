"""Compares ``format`` and ``info`` of our ``kafka-storage`` with Kafka's on valid and invalid inputs.

The exit code, stdout and the written files must match. The wording on stderr may differ.
Covers C6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from kafkaproto.messages import VotersRecord
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.releases import NEWEST
from tests.support.snapshot_reader import SnapshotReader

from .storage_cases import Case, list_cases
from .storage_inputs import (
    DIRECTORY_ID_1,
    DIRECTORY_ID_2,
)
from .storage_runs import Result, run_kafka_tool, run_our_tool


def read_outcome(directory: Path, result: Result) -> dict[str, object]:
    """Collect the exit code, the sorted output, the file names and each meta.properties, without random ids."""
    random_id = re.compile(rf"directory\.id=(?!{DIRECTORY_ID_1}|{DIRECTORY_ID_2}).*")
    code, out = result
    outcome: dict[str, object] = {
        "code": code,
        "lines": sorted(out.replace(str(directory), "DIR").splitlines()),
        "files": sorted(str(path.relative_to(directory)) for path in directory.rglob("*")),
    }
    for path in sorted(directory.glob("*/meta.properties")):
        lines = sorted(line for line in path.read_text().splitlines() if not line.startswith("#"))
        outcome[path.parent.name] = [random_id.sub("directory.id=", line) for line in lines]
    return outcome


def dump_snapshots(tools: KafkaTools, directory: Path) -> dict[str, str]:
    """Dump each snapshot under the directory with Kafka's tool, without timestamps, checksums and random ids."""
    files = sorted(directory.rglob("*.checkpoint"))
    result = tools.dump_log("--cluster-metadata-decoder", "--files", ",".join(map(str, files)))
    assert result.returncode == 0, result.stderr
    text = re.sub(r'CreateTime: -?\d+|crc: \d+|"lastContainedLogTimestamp":\d+', "", result.stdout)
    text = re.sub(rf'voterDirectoryId":"(?!{DIRECTORY_ID_1}|{DIRECTORY_ID_2})[^"]*', "voterDirectoryId", text)
    _, *sections = text.split("Dumping ")
    dumps = {}
    for file, section in zip(files, sections, strict=True):
        _file_name, _, dump = section.partition("\n")
        dumps[str(file.relative_to(directory))] = dump.replace(str(directory), "")
    return dumps


def read_checkpoint(path: Path) -> list[object]:
    """Return a checkpoint's metadata records, and the id and endpoints of each voter."""
    with SnapshotReader(path) as reader:
        entries = list(reader)
    records = []
    for entry in entries:
        if entry.control is None:
            records.append(entry.message)
        elif isinstance(entry.message, VotersRecord):
            records += [(voter.voter_id, voter.endpoints) for voter in entry.message.voters]
    return records


def read_and_delete_checkpoints(directory: Path) -> list[object]:
    """Return the contents of all checkpoints, and delete them so that their locations are not compared."""
    records = []
    for path in sorted(directory.rglob("*.checkpoint")):
        records += read_checkpoint(path)
        path.unlink()
        if path.parent.name == "__cluster_metadata-0":
            path.parent.rmdir()
    return records


def run_cases_with_kafka(tools: KafkaTools, cases: Sequence[Case], directory: Path) -> list[Result]:
    """Run each case in a subdirectory that is named after its index."""
    return run_kafka_tool(tools, [case.prepare(directory / str(index)) for index, case in enumerate(cases)])


def read_tree(directory: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() if path.is_file() else b"" for path in directory.rglob("*")}


def test_format_and_info_match_kafka(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    tools = kafka_tools(NEWEST)
    cases = list_cases()
    assert len(cases) > 200, "the generated cases are missing"
    kafka_results = run_cases_with_kafka(tools, cases, tmp_path / "kafka")

    for index, (case, kafka_result) in enumerate(zip(cases, kafka_results, strict=True)):
        our_dir = tmp_path / "ours" / str(index)
        kafka_dir = tmp_path / "kafka" / str(index)
        our_result = run_our_tool(case.prepare(our_dir))
        if any(our_dir.rglob("bootstrap.checkpoint")):
            # Below 4.4's levels we write the same records in the layout that older releases read too.
            assert read_and_delete_checkpoints(our_dir) == read_and_delete_checkpoints(kafka_dir), case
        assert read_outcome(our_dir, our_result) == read_outcome(kafka_dir, kafka_result), case
    assert dump_snapshots(tools, tmp_path / "ours") == dump_snapshots(tools, tmp_path / "kafka")


def test_dry_run_predicts_kafkas_result_and_writes_nothing(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """Only our tool has ``--dry-run``."""
    cases = [case for case in list_cases() if case.arguments[0] == "format"]
    kafka_results = run_cases_with_kafka(kafka_tools(NEWEST), cases, tmp_path / "kafka")

    for index, (case, (kafka_code, kafka_output)) in enumerate(zip(cases, kafka_results, strict=True)):
        our_dir = tmp_path / "ours" / str(index)
        kafka_dir = tmp_path / "kafka" / str(index)
        arguments = [*case.prepare(our_dir), "--dry-run"]
        before = read_tree(our_dir)

        code, output = run_our_tool(arguments)

        assert code == kafka_code, arguments
        lines = output.replace("Would format", "Formatting").splitlines()
        kafka_lines = kafka_output.replace(str(kafka_dir), str(our_dir)).splitlines()
        assert sorted(lines) == sorted(kafka_lines), arguments
        assert read_tree(our_dir) == before

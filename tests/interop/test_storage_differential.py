"""Compares our ``kafka-storage`` with Kafka's on valid and invalid arguments (C6).

The exit code, stdout and the written files must match. The wording on stderr may differ.
"""

from __future__ import annotations

import contextlib
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.snapshot import SnapshotReader
from kafkaproto.tools.kafka.kafka_storage import main
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import NEWEST
from .real_kafka import CLUSTER_ID
from .resident_tools import resident_tools

DIR_1 = "JEXY6aqzQY-32P5TStzaFg"
DIR_2 = "MvDxzVmcRsaTz33bUuRU6A"
VOTERS = f"1@127.0.0.1:19093:{DIR_1},2@h:8083:{DIR_2}"
Result = tuple[int, str]


def run_kafka_tool(tools: KafkaTools, command_lines: Iterable[Sequence[str]]) -> list[Result]:
    """Exit code and stdout of Kafka's tool for each list of arguments."""
    with resident_tools(tools) as run:
        results = [run("kafka-storage", *arguments) for arguments in command_lines]
    return [(code, stdout) for code, stdout, _ in results]


def run_our_tool(arguments: Sequence[str]) -> Result:
    """Return the exit code and stdout of our tool."""
    out = io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(io.StringIO()) as err:
        try:
            code: object = main(list(arguments))
        except SystemExit as exit_request:
            code = exit_request.code
    assert "Traceback" not in err.getvalue()
    assert err.getvalue() or out.getvalue(), "the tool must never be silent"
    return int(str(code)), out.getvalue()


RELEASE_ARGUMENTS = (
    "", " 4.0", "-1", "25", "3.0-IV1", "3.2", "3.3", "3.3-IV0", "33", "4", "4.", "4.0", "4.0 ", "4.0-IV", "4.0-IV3 ",
    "4.0-IV3.1", "4.0-iv3", "4.0.", "4.0..", "4.0..1", "4.0.0", "4.0.1", "4.0.1.2", "4.0.x", "4.5", "4.5-IV1",
    "9.9", "abc",
)  # fmt: skip
FEATURE_ARGUMENTS = (
    "", "=", "=1", "Group.version=1", "group.version", "group.version=", "group.version=+1", "group.version=01",
    "group.version=1.0", "group.version=1=2", "group.version=99999", " group.version = 1 ", "group.version=x",
    "group.version=\u0661", "nope=0", "nope=1",
)  # fmt: skip
OTHER_ARGUMENTS = (
    "", "nope", "format", "info", "version", "f", "random x", "random-uuid x", "-c x", "version-mapping",
    "version-map", "version-mapping -r", "version-mapping -r4.0", "version-mapping --release 4.0", "version-mapping x",
    "version-mapping -r 4.0 -r 4.1", "version-mapping --release-version=4.0", "version-mapping -f a=1",
    "version-mapping -x", "feature-dependencies", "feature-dependencies -f", "feature -f group.version=1",
    "feature-dependencies --feature group.version=1 --feature=share.version=1", "info -c /none/there",
    "feature-dependencies -f group.version=1 share.version=1", "feature-dependencies --feat group.version=1",
    "feature-dependencies -f group.version=1 -f group.version=1", "feature-dependencies -f nope=1 -f group.version=1",
    "feature-dependencies -f group.version=1 -f nope=1", f"format -t {CLUSTER_ID} -s", "format -c /none/there -s",
)  # fmt: skip


def list_lookups() -> list[list[str]]:
    """List the command lines that need no config file, with every valid name and level and some invalid ones."""
    facts = release_facts("4.4")
    names = [*RELEASE_ARGUMENTS, *(level.version for level in facts.metadata_versions)]
    names += sorted({level.release for level in facts.metadata_versions})
    levels = [*FEATURE_ARGUMENTS, *(f"metadata.version={level}" for level in range(-1, 37))]
    levels += [f"{name}={level}" for name in facts.features for level in range(-1, 5)]
    return [
        *(["version-mapping", "-r", name] for name in names),
        *(["feature-dependencies", "-f", level] for level in levels),
        *(line.split() for line in OTHER_ARGUMENTS),
    ]


def test_lookups_match_kafka(kafka_tools: GetKafkaTools) -> None:
    lookups = list_lookups()
    assert len(lookups) > 150
    kafka_results = run_kafka_tool(kafka_tools(NEWEST), lookups)
    for arguments, expected in zip(lookups, kafka_results, strict=True):
        assert run_our_tool(arguments) == expected, arguments


def test_help_options_behave_as_in_kafka(kafka_tools: GetKafkaTools) -> None:
    """The help text is our own, so only its presence on stdout and the exit code are compared."""
    command_lines = [["-h"], ["--help"], ["info", "-h"], ["format", "-h"], ["version-mapping", "-h"]]
    kafka_results = run_kafka_tool(kafka_tools(NEWEST), command_lines)
    for arguments, (kafka_code, kafka_output) in zip(command_lines, kafka_results, strict=True):
        code, output = run_our_tool(arguments)
        assert code == kafka_code
        assert bool(output) == bool(kafka_output)


def test_random_uuid_has_the_same_form_as_kafkas(kafka_tools: GetKafkaTools) -> None:
    uuid = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_-]{21}\n")
    kafka_result = kafka_tools(NEWEST).storage("random-uuid")
    code, output = run_our_tool(["random-uuid"])
    assert code == kafka_result.returncode
    assert uuid.fullmatch(output)
    assert uuid.fullmatch(kafka_result.stdout)


Changes = Mapping[str, str | None]

STATIC: Changes = {"controller.quorum.bootstrap.servers": None, "controller.quorum.voters": "1@127.0.0.1:19093"}
STATIC_OBSERVER: Changes = {**STATIC, "controller.quorum.voters": "2@127.0.0.1:19093"}
BROKER: Changes = {"process.roles": "broker", "listeners": "PLAINTEXT://127.0.0.1:19092"}
CONTROLLER: Changes = {"process.roles": "controller", "listeners": "CONTROLLER://127.0.0.1:19093"}
UNSTABLE: Changes = {"unstable.feature.versions.enable": "true"}


@dataclass(frozen=True)
class Case:
    """One run of the tool.

    ``changes`` edit a valid server.properties, where None removes a setting and DIR stands for the case's directory.
    ``existing`` maps each log directory that already exists to its meta.properties, if any.
    """

    arguments: Sequence[str]
    changes: Changes = field(default_factory=dict)
    existing: Mapping[str, Mapping[str, str] | None] = field(default_factory=dict)
    cluster_id: str | None = CLUSTER_ID

    def prepare(self, directory: Path) -> list[str]:
        """Create the case's files, and return its full command line."""
        directory.mkdir(parents=True)
        lines: dict[str, str | None] = {
            "process.roles": "broker,controller",
            "node.id": "1",
            "controller.listener.names": "CONTROLLER",
            "listeners": "PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "controller.quorum.bootstrap.servers": "127.0.0.1:19093",
            "log.dirs": "DIR/d1,DIR/d2",
            **self.changes,
        }
        text = "".join(f"{name}={value}\n" for name, value in lines.items() if value is not None)
        file = directory / "server.properties"
        file.write_text(text.replace("DIR", str(directory)))
        for name, meta in self.existing.items():
            (directory / name).mkdir()
            if meta is not None:
                content = "".join(f"{key}={value}\n" for key, value in meta.items())
                (directory / name / "meta.properties").write_text(content)
        command, *rest = self.arguments
        cluster = [] if self.cluster_id is None or command == "info" else ["-t", self.cluster_id]
        return [command, "-c", str(file), *cluster, *rest]


def build_meta(directory_id: str, **changes: str) -> dict[str, str]:
    """A meta.properties; ``_`` in a name stands for a dot."""
    base = {"version": "1", "cluster.id": CLUSTER_ID, "node.id": "1", "directory.id": directory_id}
    return {**base, **{name.replace("_", "."): value for name, value in changes.items()}}


EXISTING_DIRECTORIES: Sequence[Mapping[str, Mapping[str, str] | None]] = (
    {"d1": build_meta(DIR_1), "d2": build_meta(DIR_2)},
    {"d1": build_meta(DIR_1)},
    {"d2": build_meta(DIR_2)},
    {"d1": None, "d2": build_meta(DIR_2)},
    {"d1": build_meta(DIR_1, cluster_id=DIR_2)},
    {"d1": build_meta(DIR_1, node_id="7")},
    {"d1": {name: value for name, value in build_meta(DIR_1).items() if name != "directory.id"}},
)

FORMAT_OPTIONS = (
    "", "-s", "-N", f"-I {VOTERS}", "-s -N", f"-s -I {VOTERS}", "-s -s", "-g -s", "-s --ignore-formatted", "-s -x",
    "--standalone --release-version 4.1", "--stand", "-s extra", "-s -r", "-s -f", "-s -r 4.0 -r 4.1", "-s -r 3.9.1",
    "-s -r 4.1", "-N -r 3.9 -f group.version=1", "-N -f transaction.version=0 -f group.version=1 -f group.version=0",
    f"-I {VOTERS} -r 3.7 -f kraft.version=1", f"-I 2@h:8083:{DIR_2}", "-N --feature=group.version=0", "-N -r 3.2",
    "-N -r 3.3", "-N -r 4.5-IV0", "-N -f metadata.version=34", "-N -f metadata.version=7", "-N -f metadata.version=6",
    "-N -f metadata.version=x", "-N -f metadata.version", "-N -f metadata.version=3.9", "-N -f nope=1", "-N -f nope=0",
    "-N -f group.version=-1", "-N -f group.version=2", "-N -f group.version=9", "-N -f kraft.version=0",
    "-N -f kraft.version=1", "-N -f kraft.version=2", "-s -f kraft.version=0", "-s -f kraft.version=1",
    "-N -r 3.8 -f kraft.version=1", "-N -r 3.9 -f transaction.version=2", "-N -r 4.0 -f transaction.version=1",
    "-N -f transaction.version=3", "-N -r 4.0 -f share.version=1", "-N -r 4.0 -f streams.version=1",
    "-N -r 3.7 -f eligible.leader.replicas.version=1", "-N -r 3.9 -f eligible.leader.replicas.version=1",
    "-N -f eligible.leader.replicas.version=0", "-N -f share.version=2", "-N -f group.version=1,share.version=1",
    "-N -f metadata.version=25 -f metadata.version=33", "-N -f metadata.version=99 -f group.version=1",
    "-N -r 4.0 -f metadata.version=25", "-s -r 4.1 -f metadata.version=20", "-s --release-version=4.4", "-s -r latest",
)  # fmt: skip

INITIAL_CONTROLLERS = (
    "",
    "x",
    "1@h:1",
    "1@h:1:short",
    f"1@h:70000:{DIR_1}",
    f"1@h:1:{DIR_1},1@h:2:{DIR_2}",
    f"1@h:1:{DIR_1},2@h:2:{DIR_1}",
    f"-1@h:1:{DIR_1}",
    f"1@[::1]:1:{DIR_1}",
    f"1@[fe80:0:0:1::a:0]:1:{DIR_1}",
    f"1@[::ffff:10.0.0.1]:1:{DIR_1}",
    f"1@::1:1:{DIR_1}",
    f"2@h:1:{DIR_2}",
    f"1@h:1:{DIR_1},",
    f",1@h:1:{DIR_1}",
    ",",
    f"1@h:1:{DIR_1},,2@h:1:{DIR_2}",
    f" 1@h:1:{DIR_1}",
    f"1@h:1:{DIR_1} , 2@h:1:{DIR_2}",
    "1@h:1:AAAAAAAAAAAAAAAAAAAAAA",
    "1@h:1:AAAAAAAAAAAAAAAAAAAAAQ",
    f"01@h:01:{DIR_1}",
    f"99999999999@h:1:{DIR_1}",
    f"1@h:1:{DIR_1}=",
    f"1@h:1:{DIR_1}:x",
    f"1@a_b.c-d:1:{DIR_1}",
    f"1@h%h:1:{DIR_1}",
    f"1@@h:1:{DIR_1}",
    f"1@[x]:1:{DIR_1}",
    f"1@h:-1:{DIR_1}",
    f"1@h:1:{DIR_1},2@h:1:{DIR_2},2@h:1:{DIR_2}",
)

PROPERTY_CHANGES: Sequence[Changes] = (
    {"process.roles": None}, {"process.roles": "king"}, {"process.roles": "broker,broker"}, {"process.roles": ""},
    {"process.roles": "Broker"}, {"node.id": None}, {"node.id": "x"}, {"node.id": "-1"}, {"node.id": " 1 "},
    {"node.id": None, "broker.id": "1"}, {"node.id": "+1"}, {"listeners": None}, {"listeners": "PLAINTEXT://:9"},
    {"listeners": "CONTROLLER://0.0.0.0:9093"}, {"listeners": "CONTROLLER://:19093,PLAINTEXT://:19092"},
    {"listeners": "controller://h:19093,PLAINTEXT://h:1"}, {"listeners": "CONTROLLER://h:19093,PLAINTEXT://h"},
    {"controller.listener.names": None}, {"controller.listener.names": "X"}, {"controller.listener.names": ""},
    {"listener.security.protocol.map": None}, {"controller.quorum.bootstrap.servers": None},
    {"controller.quorum.bootstrap.servers": ""}, {"controller.quorum.voters": "1@h:1"},
    {"advertised.listeners": "PLAINTEXT://h:9092"}, {"log.dirs": None, "log.dir": "DIR/x"}, {"log.dirs": ""},
    {"advertised.listeners": "PLAINTEXT://h:9092,CONTROLLER://h2:9093"}, {"log.dirs": "DIR/d1,,DIR/d2"},
    {"advertised.listeners": "CONTROLLER://0.0.0.0:9093,PLAINTEXT://h:1"}, {"log.dirs": "DIR/d1 , DIR/d2"},
    {"log.dirs": "DIR/d1", "metadata.log.dir": "DIR/meta"}, {"log.dirs": "DIR/d1", "metadata.log.dir": "DIR/d1"},
    {"log.dirs": "DIR/a/b/c"}, {"log.cleaner.threads": "abc"}, {"log.segment.bytes": "1"},
    {"compression.type": "none"}, {"unknown.thing": "1"}, {"log.retention.ms": "-2"}, {"log.roll.hours": "0"},
    {"num.io.threads": "0"}, {"offsets.topic.replication.factor": "x"}, {"message.max.bytes": "-1"},
    {"unclean.leader.election.enable": "maybe"}, UNSTABLE, {"unstable.feature.versions.enable": "x"},
)  # fmt: skip

PROPERTY_COMBINATIONS: Sequence[Changes] = (
    {"node.id": "2", "broker.id": "1"}, {"broker.id": "1"}, {"broker.id": "-1"}, {"broker.id": ""},
    {"controller.quorum.bootstrap.servers": "x"}, {**STATIC, "controller.quorum.voters": "x"},
    {**STATIC, "controller.quorum.voters": "1@127.0.0.1:19093,2@h:1"}, {**STATIC_OBSERVER, **BROKER}, STATIC_OBSERVER,
    {**STATIC, **BROKER}, {**STATIC, **BROKER, "controller.quorum.voters": "01@h:1"},
    {"listeners": "CONTROLLER://h:19093"}, {"listeners": "CONTROLLER://h:19093,PLAINTEXT://h:19093"},
    {"listeners": "PLAINTEXT://h:0,CONTROLLER://h:0"}, {"controller.listener.names": "CONTROLLER,Y"},
    {"listeners": "PLAINTEXT://h:1,CONTROLLER://h:2,PLAINTEXT://h:3"}, {**BROKER, "listeners": None},
    {"listeners": "PLAINTEXT://127.0.0.1:1,CONTROLLER://[::1]:1"}, {**BROKER, "controller.listener.names": "X"},
    {"listeners": "PLAINTEXT://[::1]:1,CONTROLLER://[::2]:1"}, {**BROKER, "listener.security.protocol.map": None},
    {**BROKER, "listeners": "PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093"},
    {**CONTROLLER, "listeners": "CONTROLLER://127.0.0.1:19093,PLAINTEXT://127.0.0.1:19092"},
    {**CONTROLLER, "listener.security.protocol.map": None}, {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": None, "listeners": "PLAINTEXT://h:1,CONTROLLER://h:2"},
    {"listener.security.protocol.map": None, "listeners": "FOO://h:1,CONTROLLER://h:2"},
    {**BROKER, "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": "CONTROLLER:NOPE,PLAINTEXT:PLAINTEXT"},
    {"listener.security.protocol.map": "CONTROLLER:plaintext,PLAINTEXT:PLAINTEXT,Z:SSL"},
    {"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,Z:NO"},
    {"inter.broker.listener.name": "PLAINTEXT"}, {"inter.broker.listener.name": "CONTROLLER"},
    {"inter.broker.listener.name": "Z"}, {**CONTROLLER, "inter.broker.listener.name": "Z"},
    {"security.inter.broker.protocol": "SSL", "inter.broker.listener.name": "PLAINTEXT"},
    {"security.inter.broker.protocol": "SSL"}, {"security.inter.broker.protocol": "PLAINTEXT"},
    {"advertised.listeners": "CONTROLLER://h2:9093"}, {"advertised.listeners": "PLAINTEXT://h:1,CONTROLLER://h:1"},
    {"advertised.listeners": "FOO://h:1"}, {"log.retention.ms": "0"}, {"log.retention.minutes": "0"},
    {"log.retention.hours": "0"}, {"log.retention.ms": "-1", "log.retention.hours": "0"},
    {"cordoned.log.dirs": "DIR/zz"}, {"cordoned.log.dirs": "*"}, {"cordoned.log.dirs": "DIR/d1"},
    {"cordoned.log.dirs": "*,*"}, {"cordoned.log.dirs": "DIR/d1,DIR/d1"}, {"log.dirs": "DIR/d1,DIR/d1"},
    {"process.roles": "broker,controller,broker"}, {"cordoned.log.dirs": "DIR/d1/"},
    {"cordoned.log.dirs": "*,DIR/d1"}, {"cordoned.log.dirs": " DIR/d1 , DIR/d2"},
    {"log.dirs": "DIR/d1/", "cordoned.log.dirs": "DIR/d1"}, {"cordoned.log.dirs": ""},
    {"log.dirs": None, "log.dir": "DIR/x", "cordoned.log.dirs": "DIR/x"},
)  # fmt: skip
"""Settings that are valid on their own, in combinations that conflict or nearly do."""


def list_cases() -> list[Case]:
    cases = [Case(["format", *options.split()]) for options in FORMAT_OPTIONS]
    cases += [Case(["format", "-I", voters]) for voters in INITIAL_CONTROLLERS]

    quorum_options = ("", "-s", "-N", f"-I {VOTERS}", "-f kraft.version=0", "-f kraft.version=1", "-r 3.7")
    for changes in (STATIC, BROKER, {**BROKER, **STATIC_OBSERVER}, CONTROLLER, {**CONTROLLER, **STATIC}):
        cases += [Case(["format", *options.split()], changes) for options in quorum_options]

    cases += [Case(["format", "-s"], changes) for changes in PROPERTY_CHANGES]
    cases += [Case(["format", "-N"], changes) for changes in PROPERTY_COMBINATIONS]

    unstable_options = ("-N -r 4.5-IV0", "-N -r 4.5", "-N -f metadata.version=34", "-N -f share.version=3")
    cases += [Case(["format", *options.split()], UNSTABLE) for options in unstable_options]

    cluster_ids = ("", "x", "a b", f"{CLUSTER_ID} ", "0" * 31, None)
    cases += [Case(["format", "-s"], cluster_id=cluster_id) for cluster_id in cluster_ids]

    commands = ("format -s", "format -s -g", "format -N -g", "info", "info -x", "info more", "info -t x")
    for existing in EXISTING_DIRECTORIES:
        cases += [Case(command.split(), existing=existing) for command in commands]

    formatted = EXISTING_DIRECTORIES[0]
    info_changes = ({"node.id": "2"}, {"process.roles": None}, {"log.dirs": "DIR/d2,DIR/d1"}, {"listeners": None})
    cases += [Case(["info"], changes, formatted) for changes in info_changes]
    return cases


def read_outcome(directory: Path, result: Result) -> dict[str, object]:
    """Collect the exit code, the sorted output, the file names and each meta.properties, without random ids."""
    random_id = re.compile(rf"directory\.id=(?!{DIR_1}|{DIR_2}).*")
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
    text = re.sub(rf'voterDirectoryId":"(?!{DIR_1}|{DIR_2})[^"]*', "voterDirectoryId", text)
    parts = text.split("Dumping ")[1:]
    assert len(parts) == len(files)
    return {
        str(file.relative_to(directory)): part.partition("\n")[2].replace(str(directory), "")
        for file, part in zip(files, parts, strict=True)
    }


def read_and_delete_checkpoints(directory):
    """The levels and voter endpoints in the checkpoints below the directory, which are then deleted."""
    records = []
    for path in sorted(directory.rglob("*.checkpoint")):
        with SnapshotReader(path) as reader:
            for entry in reader:
                if entry.control is None:
                    records.append(entry.message)
                records += [(voter.voter_id, voter.endpoints) for voter in getattr(entry.message, "voters", ())]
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
    assert len(cases) > 200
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


def test_comparison_detects_different_results(kafka_tools: GetKafkaTools) -> None:
    results = run_kafka_tool(kafka_tools(NEWEST), [["version-mapping"], ["version-mapping", "-r", "4.0"], []])
    _, mapping_of_4_0, _ = results

    assert [code for code, _ in results] == [0, 0, 1]
    assert len({output for _, output in results}) == 3
    assert run_our_tool(["version-mapping"]) != mapping_of_4_0

"""Admin tools print the same output for three mock brokers as for three real ones.

Both clusters start empty, and their brokers have the ids 3000, 3001 and 3002.
"""

import json
import re
import subprocess
import sys
from functools import partial

import pytest

from tests.support.programs import require_program
from tests.support.real_kafka.nodes import wait_until
from tests.support.real_kafka.resident_tools import resident_tools
from tests.support.releases import NEWEST

from .three_brokers import mock_brokers, real_brokers

JAVA_TOOL_CLASSES = {
    "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
    "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
}
EXTERNAL_COMMANDS = {"kcat": ["kcat"], "kafka-python": [sys.executable, "-m", "kafka.admin"]}
HIGH_WATERMARK = -1
"""The offset with which DeleteRecords deletes all records."""
# The partitions in each JSON file that SESSION passes to a tool.
PARTITION_FILES = {
    "delete.json": [{"topic": "t", "partition": 0, "offset": HIGH_WATERMARK}],
    "beyond.json": [{"topic": "t", "partition": 1, "offset": 5}],  # Beyond the end of the empty partition.
    "move.json": [{"topic": "t", "partition": 0, "replicas": [3001, 3002]}],
}

# The commands run in order on each cluster.
#   COMMAND => TEXT   The output must contain the text.
#   COMMAND ~> TEXT   The command is repeated until its output contains the text.
SESSION = """\
kafka-topics --create --topic t --replica-assignment 3000:3001,3001:3002 => Created
kafka-get-offsets --topic t ~> t:1:0
kafka-get-offsets --topic t --time earliest ~> t:0:0
kafka-topics --describe --topic t ~> Isr: 3001,3002
kafka-topics --list --exclude-internal => t
kafka-get-offsets --topic t --time 1700000000000 =>
kafka-get-offsets --topic unknown => Could not match
kafka-log-dirs --describe --topic-list t => t-1
kafka-delete-records --offset-json-file delete.json => low_watermark: 0
kafka-delete-records --offset-json-file beyond.json => OffsetOutOfRange
kafka-consumer-groups --describe --group g => GroupIdNotFound
kafka-consumer-groups --reset-offsets --group g --topic t --to-latest --execute => NEW-OFFSET
kafka-consumer-groups --reset-offsets --group g --all-topics --shift-by 5 --dry-run => NEW-OFFSET
kafka-consumer-groups --list --state => Empty
kafka-groups --list => Classic
kafka-consumer-groups --describe --group g => LAG
kafka-consumer-groups --describe --group g --members => no active members
kafka-consumer-groups --delete-offsets --group g --topic t:0 => Successful
kafka-consumer-groups --describe --all-groups => LAG
kafka-consumer-groups --delete --group g => successful
kafka-consumer-groups --delete --group g => GroupIdNotFound
kafka-transactions list => TransactionalId
kafka-transactions describe --transactional-id x => Failed
kafka-transactions describe-producers --topic t --partition 0 => ProducerId
kafka-transactions find-hanging --broker-id 3001 => ProducerId
kcat -Q -t t:0:-1 => offset 0
kcat -C -e -t t -p 1 => Reached end
kcat -C -e -t t -p 0 -o stored -X group.id=k => Reached end
kafka-python partitions list-offsets -t t -s latest => offset
kafka-python partitions delete-records -r t:0:-1 => low_watermark
kafka-python cluster describe-log-dirs --topic t => partition_size
kafka-python groups alter-offsets -g p -o t:0:7 => NoError
kafka-python groups list-offsets -g p => 7
kafka-python groups describe -g p => Empty
kafka-python groups delete -g p => OK
kafka-python transactions describe-producers -t t -p 0 => active_producers
kafka-reassign-partitions --execute --reassignment-json-file move.json --throttle 1000 => Successfully started
kafka-reassign-partitions --list ~> No partition reassignments
kafka-reassign-partitions --verify --reassignment-json-file move.json ~> is completed
kafka-get-offsets --topic t => t:0:0
kafka-topics --delete --topic t =>
"""

VARYING_PATTERNS = {
    "topic id": r"TopicId: \S+",
    "quoted directory": r"""['"]/[^'"]*""",
    "volume size": r"(total|usable)_bytes': \d+",
    "stack frame": r"^\s+at .*",
    "broker's error message": r"(?<=GroupIdNotFoundException).*",
}
VARYING_TEXT = re.compile("|".join(VARYING_PATTERNS.values()), re.MULTILINE)


def run_tool(run_java, tool, server, arguments):
    """Run a tool, and return its exit code and its combined output."""
    if tool in EXTERNAL_COMMANDS:
        command = [*EXTERNAL_COMMANDS[tool], "-b", server, *arguments]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        return result.returncode, result.stdout + result.stderr
    code, stdout, stderr = run_java(JAVA_TOOL_CLASSES.get(tool, tool), "--bootstrap-server", server, *arguments)
    return code, stdout + stderr


def repeat_until_printed(run, text, *, description):
    """Call ``run`` until its output contains the text, and return its last exit code and output."""
    results = []

    def run_and_match():
        code, output = run()
        results.append((code, output))
        return text in output

    wait_until(run_and_match, description)
    return results[-1]


def normalize(output):
    """Return the lines and JSON objects without varying text. They are sorted, since tools print in hash order."""
    fragments = re.split(r"[\n{}]", VARYING_TEXT.sub("", output))
    return sorted(fragment for fragment in fragments if fragment)


def run_and_check_line(run_java, server, line, file_paths):
    """Run a line of SESSION, check its text, and return the exit code and the normalized output."""
    command, arrow, expected = map(str.strip, re.split("(=>|~>)", line))
    tool, *arguments = command.split()
    arguments = [file_paths.get(argument, argument) for argument in arguments]
    run = partial(run_tool, run_java, tool, server, arguments)
    if arrow == "~>":
        code, output = repeat_until_printed(run, expected, description=line)
    else:
        code, output = run()
    assert expected in output, f"{line}\n{output}"
    return code, normalize(output)


@pytest.fixture
def file_paths(tmp_path):
    """Write PARTITION_FILES, and return their paths by name."""
    for name, partitions in PARTITION_FILES.items():
        (tmp_path / name).write_text(json.dumps({"version": 1, "partitions": partitions}))
    return {name: str(tmp_path / name) for name in PARTITION_FILES}


def test_admin_tool_output_matches_real_brokers(kafka_tools, tmp_path, file_paths):
    require_program("kcat")
    with (
        resident_tools(kafka_tools(NEWEST)) as run_java,
        real_brokers(tmp_path) as (real_bootstrap, *_),
        mock_brokers() as (mock_bootstrap, *_),
    ):
        for line in SESSION.splitlines():
            mock_result = run_and_check_line(run_java, mock_bootstrap, line, file_paths)
            real_result = run_and_check_line(run_java, real_bootstrap, line, file_paths)
            assert mock_result == real_result, line

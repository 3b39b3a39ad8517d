"""Admin tools print the same at three mock brokers as at an empty real cluster."""

import json
import os
import re
import shutil
import subprocess
import sys

import pytest

from .real_kafka import wait_until
from .resident_tools import resident_tools
from .three_brokers import mock_brokers, real_brokers

pytestmark = pytest.mark.interop

JAVA_TOOL_CLASSES = {
    "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
    "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
}
EXTERNAL_COMMANDS = {"kcat": ["kcat"], "kafka-python": [sys.executable, "-m", "kafka.admin"]}
PARTITION_FILES = {
    "delete.json": [{"topic": "t", "partition": 0, "offset": -1}],
    "beyond.json": [{"topic": "t", "partition": 1, "offset": 5}],
    "move.json": [{"topic": "t", "partition": 0, "replicas": [3001, 3002]}],
}

# After "=>" is text that the output must contain. After "~>" it may take a while to appear.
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

_VARYING_TEXT = re.compile(
    r"""TopicId: \S+|['"]/[^'"]*|(total|usable)_bytes': \d+|^\s+at .*|(?<=GroupIdNotFoundException).*""", re.MULTILINE
)
"""Topic ids, directories, volume sizes, stack traces and a broker's error message."""


def run_tool(run_java, tool, server, arguments):
    """Run a tool, and return its exit code and its combined output."""
    if tool in EXTERNAL_COMMANDS:
        command = [*EXTERNAL_COMMANDS[tool], "-b", server, *arguments]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        return result.returncode, result.stdout + result.stderr
    code, stdout, stderr = run_java(JAVA_TOOL_CLASSES.get(tool, tool), "--bootstrap-server", server, *arguments)
    return code, stdout + stderr


def run_line(run_java, server, line, directory):
    """Run and check a line of SESSION. Returns the exit code and the output, sorted since tools use hash order."""
    command, arrow, expected = map(str.strip, re.split("([=~]>)", line))
    tool, *arguments = (
        str(directory / argument) if argument in PARTITION_FILES else argument for argument in command.split()
    )
    code = output = None

    def run_and_match():
        nonlocal code, output
        code, output = run_tool(run_java, tool, server, arguments)
        return expected in output

    if arrow == "~>":
        wait_until(run_and_match, line)
    else:
        assert run_and_match(), f"{line}\n{output}"
    fragments = re.split(r"[\n{}]", _VARYING_TEXT.sub("", output))
    return code, sorted(filter(None, fragments))


def test_admin_tool_output_matches_real_brokers(kafka_tools, tmp_path):
    if shutil.which("kcat") is None:
        assert "CI" not in os.environ, "kcat is needed"
        pytest.skip("kcat is not installed")
    for name, partitions in PARTITION_FILES.items():
        (tmp_path / name).write_text(json.dumps({"version": 1, "partitions": partitions}))
    with resident_tools(kafka_tools("4.4.0")) as run_java, real_brokers(tmp_path) as real, mock_brokers() as mock:
        for line in SESSION.splitlines():
            mock_result = run_line(run_java, mock[0], line, tmp_path)
            real_result = run_line(run_java, real[0], line, tmp_path)
            assert mock_result == real_result, line

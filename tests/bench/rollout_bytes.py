"""The bytes that ``apply`` reads in a rolling restart of three mock brokers with 200,000 partitions.

The baseline is the same run without the checks of data, first offsets, listeners, leadership and coordinators.
Both have the default options, so the longer watch of the probe counts too.
A tenth of the partitions has one replica, and a record.
"""

import tempfile
from contextlib import contextmanager
from pathlib import Path
from unittest import mock

from kafkaproto.client.connect import open_stream
from kafkaupgrade import Goal, RunOptions, apply_plan
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.loop import run
from kafkaupgrade.rollout.verification import check_table
from kafkaupgrade.rollout.verification.coordinator_check import CoordinatorCheck
from kafkaupgrade.rollout.verification.data_check import DataCheck
from kafkaupgrade.rollout.verification.first_offset_check import FirstOffsetCheck
from kafkaupgrade.rollout.verification.leadership import LeadershipCheck
from kafkaupgrade.rollout.verification.listener_check import ListenerCheck
from mockcontroller import running_cluster
from tests.bench.rows import Row
from tests.bench.targets import Target

PART = "apply-bytes"
_TOPICS = [f"topic-{number}:1000:{1 if number % 10 == 0 else 3}" for number in range(200)]
_BASELINE = "the run without the service checks"
_WITH_LOG = "bytes with the metadata log"
_WITHOUT_LOG = "bytes through brokers alone"
TARGETS = tuple(Target.limit_ratio(PART, case, against=_BASELINE, must=2) for case in (_WITH_LOG, _WITHOUT_LOG))
_SERVICE_CHECKS = (DataCheck, FirstOffsetCheck, ListenerCheck, LeadershipCheck, CoordinatorCheck)


def measure_rows():
    for case in (_WITH_LOG, _WITHOUT_LOG):
        with _omit_service_checks():
            baseline_mb = _measure_received_mb(reads_log=case == _WITH_LOG)
        received_mb = _measure_received_mb(reads_log=case == _WITH_LOG)
        yield Row(f"apply, {case}", "MB", received_mb, baseline_mb, against=_BASELINE, case=case, operation=PART)


@contextmanager
def _omit_service_checks():
    other_checks = [check for check in check_table.CHECKS if check not in _SERVICE_CHECKS]
    with (
        mock.patch.object(check_table, "CHECKS", other_checks),
        mock.patch.object(run, "find_imbalance", return_value=Unknown("the baseline omits it")),
    ):
        yield


def _give_each_partition_a_record(response):
    for topic in response.topics:
        for partition in topic.partitions:
            if hasattr(partition, "offset"):
                partition.offset = 1
            else:
                partition.end_offset = 1


def _measure_received_mb(*, reads_log):
    sizes = []

    async def connect(address):
        if not reads_log and str(address) in cluster.bootstrap.split(","):
            raise ConnectionRefusedError
        stream = await open_stream(address)
        receive_some = stream.receive_some

        async def record_size(max_bytes=None):
            data = await receive_some(max_bytes)
            sizes.append(len(data))
            return data

        stream.receive_some = record_size
        return stream

    def restart(node):
        cluster.kill(node.node_id)
        cluster.start(node.node_id)

    with (
        tempfile.TemporaryDirectory() as directory,
        running_cluster(nodes="1=4.2,2=4.2,3=4.2", broker_listen="127.0.0.1:0", topic=_TOPICS) as cluster,
    ):
        cluster.limit_request_history(1)
        for api in ("ListOffsets", "OffsetForLeaderEpoch"):
            cluster.fault(api, edit=_give_each_partition_a_record, times=None, optional=True)
        source = (
            {"bootstrap_controllers": cluster.bootstrap}
            if reads_log
            else {"bootstrap_servers": cluster.bootstrap_server}
        )
        outage = "offline=" + ",".join(topic.partition(":")[0] for topic in _TOPICS)
        options = RunOptions(
            state_file=Path(directory, "state.json"), accept=[outage, "incomplete"], command_waits=True
        )
        ending = apply_plan(Goal(restart_all=True), restart, options, connect=connect, **source)
    assert ending.kind == "completed", ending
    return sum(sizes) / 1e6

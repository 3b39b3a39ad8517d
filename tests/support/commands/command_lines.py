"""Runs the command line of any program that connects to a cluster, in this process."""

import shlex

from kafkaproto.tools.kafka import kafka_cluster, kafka_configs, kafka_features, kafka_metadata_quorum
from kafkaupgrade.commands import kafka_upgrade
from tests.support.commands.in_process import run

MAINS = {
    "kafka-cluster": kafka_cluster.main,
    "kafka-configs": kafka_configs.main,
    "kafka-features": kafka_features.main,
    "kafka-metadata-quorum": kafka_metadata_quorum.main,
    "kafka-upgrade": kafka_upgrade.main,
}


def run_line(line):
    """Return the exit code, stdout and stderr."""
    program, *arguments = shlex.split(line)
    return run(MAINS[program], *arguments)

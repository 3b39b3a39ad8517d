"""The jobs of the part ``network`` that are commands. A time is that of the whole process."""

import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import java_environment
from mockcontroller.real_kafka.class_archive import DISABLING_VARIABLE
from mockcontroller.real_kafka.main_classes import main_class
from mockcontroller.real_kafka.tools import KafkaTools
from tests.bench.network_cluster import NODE_IDS, RELEASE
from tests.bench.network_timing import OWN, Job, time_jobs
from tests.support.closed_address import reserve_address
from tests.support.paths import ROOT
from tests.support.releases import NEWEST

KAFKA_TOOL = "Kafka's tool"
_TIMEOUT_S = 600
_INCOMPLETE_EXIT_CODE = 3
_BYTECODE_DIRECTORY = ROOT / "build" / "bench-bytecode"


class Command(NamedTuple):
    """A command that both Kafka and this project have, with the same output."""

    title: str
    """The command line, without the bootstrap servers."""
    list_names: Callable[..., Sequence[str]]
    has_size: bool = False

    def measure(self, cluster):
        """Return the rounds of both tools, or only of ours if Kafka is unavailable."""
        tool, *arguments = self.title.split()
        source = f"--bootstrap-server={cluster.bootstrap_server}"
        # Only kafka-cluster takes the servers after its subcommand.
        arguments = [*arguments, source] if tool == "kafka-cluster" else [source, *arguments]
        jobs = {OWN: Job(partial(_run_own, tool, arguments), str.splitlines)}
        try:
            jobs[KAFKA_TOOL] = Job(partial(_run_kafka, KafkaTools(NEWEST), tool, arguments), str.splitlines)
        except KafkaUnavailable as error:
            print(f"skipping Kafka's {tool}: {error}")
        return time_jobs(jobs, self.list_names(cluster), cluster.take_exchanges)


class UpgradeCommand(NamedTuple):
    """A command of ``kafka-upgrade``, which has no peer."""

    title: str
    arguments: tuple[str, ...]
    reaches_controllers: bool = True
    """Without the controllers, the command cannot read the metadata log, and asks the brokers about the topics."""
    exit_code: int = 0

    def measure(self, cluster):
        """Return the command's rounds. Its exit code shows that it has read all that it could."""
        with reserve_address() as closed_address:
            source = [f"--bootstrap-controller={cluster.bootstrap_controller}"]
            if not self.reaches_controllers:
                controllers = cluster.bootstrap_controller.split(",")
                source = [f"--connect-to={controller}={closed_address}" for controller in controllers]
                source.append(f"--bootstrap-server={cluster.bootstrap_server}")
            job = Job(partial(_run_own, "kafka-upgrade", [*self.arguments, *source], self.exit_code), str.splitlines)
            # This run writes the bytecode, which would use up the time for all rounds.
            job.run()
            return time_jobs({OWN: job}, (), cluster.take_exchanges)[OWN]


def _run_own(tool, arguments, exit_code=0):
    # As in an installed package, the bytecode is written.
    env = {**os.environ, "PYTHONPYCACHEPREFIX": str(_BYTECODE_DIRECTORY), "PYTHONDONTWRITEBYTECODE": ""}
    return _run([Path(sys.executable).with_name(tool), *arguments], env, exit_code)


def _run_kafka(tools, tool, arguments):
    # Kafka's scripts have no class archive.
    env = java_environment({DISABLING_VARIABLE: "1"})
    return _run(tools.command(main_class(tool, tools.version), *arguments, env=env), env)


def _run(command, env, exit_code=0):
    result = subprocess.run(command, env=env, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
    assert result.returncode == exit_code, result.stdout + result.stderr
    return result.stdout


def _list_node_ids(_cluster):
    return list(map(str, NODE_IDS))


COMMANDS = (
    Command("kafka-configs --describe --entity-type topics", lambda cluster: cluster.topics, has_size=True),
    Command("kafka-configs --describe --entity-type users", lambda cluster: cluster.users, has_size=True),
    Command("kafka-configs --describe --entity-type brokers", _list_node_ids),
    Command("kafka-features describe", lambda _: ["metadata.version"]),
    Command("kafka-metadata-quorum describe --status", _list_node_ids),
    Command("kafka-cluster list-endpoints", _list_node_ids),
)
_PLAN = "plan", f"--release-version={RELEASE}"
UPGRADE_COMMANDS = (
    UpgradeCommand("kafka-upgrade health", ("health",)),
    UpgradeCommand("kafka-upgrade plan", _PLAN),
    UpgradeCommand("kafka-upgrade health, brokers alone", ("health",), reaches_controllers=False),
    UpgradeCommand(
        "kafka-upgrade plan, brokers alone", _PLAN, reaches_controllers=False, exit_code=_INCOMPLETE_EXIT_CODE
    ),
)

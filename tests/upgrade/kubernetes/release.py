"""The Helm release of three Kafka pods, as its administrator sees it, without kafka-upgrade."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import NamedTuple

from mockcontroller.real_kafka.main_classes import main_class
from tests.upgrade.real_clusters.node import COMBINED

from .credentials import NAMESPACE
from .images import NEW, OLD

CHART = Path(__file__).with_name("chart")
_NAME = "kafka"
_POD_COUNT = 3
_FIRST_NODE_ID = 100


class Pod(NamedTuple):
    """A Kafka node. ``Topics`` reads its id, roles and address."""

    name: str
    node_id: int
    roles: str = COMBINED

    @property
    def host(self):
        return f"{self.name}.{_NAME}-headless.{NAMESPACE}.svc.cluster.local"

    @property
    def broker_address(self):
        return f"{self.host}:9092"


class Release:
    """The installed chart. It also serves as the cluster of ``Topics``."""

    def __init__(self, kubernetes):
        self._kubernetes = kubernetes
        self.pods = [Pod(f"{_NAME}-{ordinal}", _FIRST_NODE_ID + ordinal) for ordinal in range(_POD_COUNT)]
        self.nodes = {pod.node_id: pod for pod in self.pods}
        self.broker_addresses = ",".join(pod.broker_address for pod in self.pods)

    def install(self, pod_management_policy):
        """Install the old release, and wait until each node has started."""
        values = [
            f"image.tag={OLD}",
            f"replicaCount={_POD_COUNT}",
            f"firstNodeId={_FIRST_NODE_ID}",
            f"podManagementPolicy={pod_management_policy}",
        ]
        result = self._kubernetes.run("helm", "install", _NAME, CHART, "--set", ",".join(values))
        assert result.returncode == 0, result.stderr
        self._kubernetes.wait_until(self._has_started, "Kafka has started in each pod")

    def use_rolling_updates(self):
        """Restore the chart's update strategy. No pod restarts while all have the template's revision."""
        options = ["--reuse-values", "--set", "updateStrategy.type=RollingUpdate"]
        result = self._kubernetes.run("helm", "upgrade", _NAME, CHART, *options)
        assert result.returncode == 0, result.stderr

    def list_running(self, role):
        return [pod for pod in self.pods if role in pod.roles]

    def read_uids(self):
        """Return the id of each existing pod, which changes when the pod is replaced."""
        items = json.loads(self._kubernetes.kubectl("get", "pods", "--output=json"))["items"]
        uids = {item["metadata"]["name"]: item["metadata"]["uid"] for item in items}
        return {pod: uids[pod.name] for pod in self.pods if pod.name in uids}

    def list_replaced(self, earlier_uids):
        """Return the pods that have been deleted since `read_uids` returned these."""
        uids = self.read_uids()
        return [pod for pod in self.pods if uids.get(pod) != earlier_uids[pod]]

    def read_versions(self):
        """Return the versions that the running processes have logged."""
        return {re.search(r"Kafka version: (\S+)", self._read_log(pod))[1] for pod in self.pods}

    def read_metadata_version(self):
        """Return the finalized level according to Kafka's own tool."""
        tool = ["java", main_class("kafka-features", NEW), "--bootstrap-server", self.broker_addresses, "describe"]
        output = self._kubernetes.kubectl("exec", self.pods[0].name, "--", *tool)
        return re.search(r"Feature: metadata\.version\s.*FinalizedVersionLevel: (\S+)", output)[1]

    def wait_for_event(self, pod, reason):
        """Wait until the kubelet has reported this about the present pod of that name."""
        selector = f"--field-selector=involvedObject.uid={self.read_uids()[pod]},reason={reason}"
        self._kubernetes.wait_until(
            lambda: self._kubernetes.kubectl("get", "events", selector, "--output=name"), f"{pod.name} has {reason}"
        )

    def save_diagnostics(self):
        directory = self._kubernetes.log_directory
        (directory / "pods.txt").write_text(self._kubernetes.run("kubectl", "describe", "pods").stdout)
        for pod in self.pods:
            (directory / f"{pod.name}.log").write_text(self._read_log(pod))

    def _has_started(self):
        return all("Kafka Server started" in self._read_log(pod) for pod in self.pods)

    def _read_log(self, pod):
        """Return the log of the pod's present container, which is empty if it has none."""
        return self._kubernetes.run("kubectl", "logs", pod.name).stdout

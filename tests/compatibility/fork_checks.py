"""Exit codes of ``kafkaproto check-fork``, and the status of each of its checks."""

import re
from typing import Any

from mockcontroller import running_cluster
from tests.compatibility.commands import CLUSTER_ID, Transcript

CHECK_LINE = re.compile(r"^(?P<status>\w[\w ]*?) {2,}(?P<name>[^:]+):", re.MULTILINE)


def record_check_fork() -> dict[str, Any]:
    """Check a cluster with the patch and one without it, and return the results by command line."""
    transcript = Transcript()
    for behaviour in ("patched", "vanilla"):
        nodes = [f"{node_id}=4.2/{behaviour}" for node_id in (1, 2, 3)]
        with running_cluster(nodes=nodes, quorum="static", metadata_version="4.0", cluster_id=CLUSTER_ID) as cluster:
            transcript.variables[behaviour] = cluster.bootstrap
            command = f"kafkaproto check-fork --bootstrap-controller ${behaviour}"
            transcript.run(command)
            transcript.run(f"{command} --disposable-cluster-id MkU3OEVBNTcwNTJENDM2Qg")
            line = f"{command} --disposable-cluster-id {CLUSTER_ID}"
            checks = CHECK_LINE.finditer(transcript.run(line))
            transcript.results[line]["checks"] = {check["name"]: check["status"] for check in checks}
    return transcript.results

"""Tests ``mock-controller --from-controller``, which copies the metadata of a running cluster.

Covers N6 of docs/dev/requirements.md.
"""

from __future__ import annotations

import subprocess
import sys

from mockcontroller import running


def test_copying_a_cluster_without_permission_fails_in_one_line() -> None:
    with running(authorizer="standard") as restricted:
        command = [sys.executable, "-m", "mockcontroller", "--listen", "127.0.0.1:0"]
        result = subprocess.run(
            [*command, "--from-controller", restricted.bootstrap],
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.count("\n") == 1
    assert "needs the permission CLUSTER_ACTION on the cluster" in result.stderr

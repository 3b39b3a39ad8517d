"""Runs one case, as the first process of the namespaces that ``python -m tests.upgrade.hosts`` has created for it."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from .cases import CASES
from .cluster import Cluster
from .isolation import mount


def main(name, image, directory, log_directory):
    if os.getpid() != 1:
        raise SystemExit(
            "This would change the machine's mounts and network. Run python -m tests.upgrade.hosts instead."
        )
    # The hosts' disks thus vanish with the case.
    mount("--types", "tmpfs", "--options", "mode=755", "tmpfs", directory)
    cluster = Cluster(Path(image), Path(directory), Path(log_directory))
    cluster.start()
    with cluster.under_load():
        CASES[name](cluster)


if __name__ == "__main__":
    main(*sys.argv[1:])

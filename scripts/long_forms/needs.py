"""What long forms need of a machine. The runner checks it first, so that a lack is not reported as a failure."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java


@dataclass(frozen=True)
class Need:
    """Something that a machine must have."""

    name: str
    find_problem: Callable[[], str | None]
    """Returns why this machine does not meet the need, or None if it does."""


def require_program(program: str) -> Need:
    return Need(program, partial(_check_program, program))


def find_postgres_directory() -> Path | None:
    """Return the directory with the programs of Debian's newest PostgreSQL server, which is not on the PATH."""
    directories = [server.parent for server in Path("/usr/lib/postgresql").glob("[0-9]*/bin/postgres")]
    return max(directories, key=lambda directory: float(directory.parent.name), default=None)


def find_mariadb_server() -> str | None:
    """Return the path of MariaDB's server. On Debian, only root has it on the PATH."""
    return shutil.which("mariadbd") or shutil.which("/usr/sbin/mariadbd")


def _check_postgres() -> str | None:
    return None if find_postgres_directory() else "no PostgreSQL server; install Debian's postgresql"


def _check_mariadb() -> str | None:
    if find_mariadb_server() and shutil.which("mariadb"):
        return None
    return "no MariaDB; install Debian's mariadb-server-core and mariadb-client-core"


def _check_program(program: str) -> str | None:
    return None if shutil.which(program) else f"no {program} on the PATH"


def _check_jdk() -> str | None:
    try:
        java = find_java()
    except KafkaUnavailable as error:
        return str(error)
    # Tests compile their own Java programs, which a JRE cannot.
    has_compiler = java.resolve().with_name("javac").exists() or shutil.which("javac")
    return None if has_compiler else f"{java} has no javac; a JDK is needed"


def _check_python_3_11() -> str | None:
    if sys.version_info.minor == 11:
        return None
    return "the virtual environment has a later Python; delete .venv, and run make with PYTHON=python3.11"


def _check_node_requires_modules() -> str | None:
    if problem := _check_program("node"):
        return problem
    probe = subprocess.run(["node", "--print", "process.features.require_module"], capture_output=True, check=False)
    return None if probe.stdout.strip() == b"true" else "node cannot require an ES module; use 20.19, or 22.12 or later"


JDK = Need("a JDK", _check_jdk)
POSTGRES = Need("PostgreSQL", _check_postgres)
MARIADB = Need("MariaDB", _check_mariadb)
GO = require_program("go")
NODE = (require_program("node"), require_program("npm"))
NODE_20_19 = Need("Node.js 20.19", _check_node_requires_modules)
PYTHON_3_11 = Need("Python 3.11", _check_python_3_11)
"""For old packages that have no wheel for a later Python."""
KAFKA = (JDK, require_program("mvn"))
"""What downloads and runs real Kafka."""

"""Throwaway PostgreSQL and MariaDB servers from Debian's packages, each in a temporary directory on a loopback port."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import trustme

from mockcontroller.real_kafka.process import reserve_port
from scripts.long_forms.needs import find_mariadb_server, find_postgres_directory

_HOST = "127.0.0.1"
_UNPRIVILEGED_ID = 65534
"""The user ``nobody`` and its group. PostgreSQL does not run as root."""
_TIMEOUT_SECONDS = 60


class Database(NamedTuple):
    """A running server with an empty database, which needs no password."""

    port: int
    build_client_command: Callable[[int, str], list[str]]
    ca_file: Path | None = None
    """With TLS, the certificate that verifies the server as 127.0.0.1."""

    def build_command(self, sql: str) -> list[str]:
        """Return a command that runs SQL, and prints only a line for each row."""
        return self.build_client_command(self.port, sql)


def format_postgres_url(port: int | str, ca_file: Path | str | None = None) -> str:
    """Return the URL of the database of `start_postgres`, at its own port or at one that forwards to it."""
    query = "" if ca_file is None else f"?sslmode=verify-full&sslrootcert={ca_file}"
    return f"postgresql://postgres@{_HOST}:{port}/postgres{query}"


def build_postgres_command(port: int | str, sql: str) -> list[str]:
    """Return a command that runs SQL in the database of `start_postgres`."""
    options = ["--no-psqlrc", "--quiet", "--no-align", "--tuples-only"]
    return [_find_postgres_program("psql"), *options, "--command", sql, format_postgres_url(port)]


def build_mariadb_command(port: int | str, sql: str) -> list[str]:
    """Return a command that runs SQL in the database of `start_mariadb`."""
    connection = [f"--host={_HOST}", f"--port={port}", "--user=root", "--database=test"]
    return ["mariadb", "--no-defaults", *connection, "--batch", "--skip-column-names", "--execute", sql]


@contextmanager
def start_postgres(*, tls: bool = False) -> Iterator[Database]:
    """Run PostgreSQL, with ``postgres`` as the user and the database. With ``tls``, it rejects plaintext."""
    with _create_directory("postgres-") as directory:
        data_directory = directory / "data"
        initdb = [_find_postgres_program("initdb"), "--username=postgres", "--auth=trust", "--no-sync"]
        initdb += ["--no-locale", "--encoding=UTF8", str(data_directory)]
        subprocess.run(initdb, cwd=directory, stdout=subprocess.DEVNULL, check=True, **_select_user())
        ca_file = _write_tls_files(data_directory) if tls else None
        database = Database(reserve_port(), build_postgres_command, ca_file)
        command = [_find_postgres_program("postgres"), "-D", str(data_directory), "--fsync=off", f"--ssl={tls}"]
        command += [f"--listen_addresses={_HOST}", f"--port={database.port}", "--unix_socket_directories="]
        # After SIGTERM, it would wait for its clients to disconnect.
        with _run_server(command, directory, database, signal.SIGINT):
            yield database


@contextmanager
def start_mariadb() -> Iterator[Database]:
    """Run MariaDB, with the user ``root`` and the database ``test``."""
    server = find_mariadb_server()
    if server is None:
        raise FileNotFoundError("no mariadbd; install mariadb-server-core")
    with _create_directory("mariadb-") as directory:
        # Each subdirectory is a database. Without authentication, the server needs no system tables.
        (directory / "test").mkdir()
        _set_owner(directory / "test")
        database = Database(reserve_port(), build_mariadb_command)
        command = [server, "--no-defaults", "--skip-grant-tables", f"--datadir={directory}", f"--tmpdir={directory}"]
        command += [f"--bind-address={_HOST}", f"--port={database.port}", "--socket=server.sock", "--skip-name-resolve"]
        with _run_server(command, directory, database, signal.SIGTERM):
            yield database


def _find_postgres_program(name: str) -> str:
    """Return the program's path, or only its name if Debian's package is missing."""
    directory = find_postgres_directory()
    return name if directory is None else str(directory / name)


def _select_user() -> dict[str, Any]:
    """Return the arguments of `subprocess.Popen` with which a server does not run as root."""
    if os.geteuid() != 0:
        return {}
    return {"user": _UNPRIVILEGED_ID, "group": _UNPRIVILEGED_ID, "extra_groups": []}


def _set_owner(path: Path) -> None:
    if os.geteuid() == 0:
        shutil.chown(path, _UNPRIVILEGED_ID, _UNPRIVILEGED_ID)


@contextmanager
def _create_directory(prefix: str) -> Iterator[Path]:
    # Another user may lack the permission to enter the TMPDIR of root.
    parent = "/tmp" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix=prefix, dir=parent) as name:
        _set_owner(Path(name))
        yield Path(name)


def _write_tls_files(data_directory: Path) -> Path:
    """Write the files with which PostgreSQL requires TLS, and return the CA's certificate."""
    authority = trustme.CA()
    certificate = authority.issue_cert(_HOST)
    contents = {
        "ca.crt": authority.cert_pem.bytes(),
        "server.crt": certificate.cert_chain_pems[0].bytes(),
        "server.key": certificate.private_key_pem.bytes(),
        "pg_hba.conf": f"hostssl all all {_HOST}/32 trust\n".encode(),
    }
    for name, content in contents.items():
        path = data_directory / name
        path.write_bytes(content)
        path.chmod(0o600)
        _set_owner(path)
    return data_directory / "ca.crt"


@contextmanager
def _run_server(command: Sequence[str], directory: Path, database: Database, stop_signal: int) -> Iterator[None]:
    log_path = directory / "server.log"
    with log_path.open("wb") as log:
        server = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log, **_select_user())
    try:
        _wait_until_ready(server, database, log_path)
        yield
    finally:
        server.send_signal(stop_signal)
        try:
            server.wait(_TIMEOUT_SECONDS)
        finally:
            server.kill()
            server.wait()


def _wait_until_ready(server: subprocess.Popen[bytes], database: Database, log_path: Path) -> None:
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    command = database.build_command("SELECT 1")
    while subprocess.run(command, capture_output=True, timeout=_TIMEOUT_SECONDS, check=False).returncode != 0:
        if server.poll() is not None or time.monotonic() > deadline:
            raise RuntimeError(f"the database did not start:\n{log_path.read_text('utf-8', 'replace')}")
        time.sleep(0.1)

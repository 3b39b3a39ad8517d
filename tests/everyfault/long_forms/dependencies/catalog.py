"""The services, their databases, and the verdict that each must get. A lossy one names exactly one case."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import NamedTuple

from tests.everyfault.long_forms.applications import CONFLUENT_KAFKA, FRANZ_GO, JAVA, Library
from tests.everyfault.long_forms.databases import (
    Database,
    build_mariadb_command,
    build_postgres_command,
    format_postgres_url,
    start_mariadb,
    start_postgres,
)
from tests.everyfault.long_forms.services.catalog import CONFLUENT_PACKAGE, JAVA_LOGGER, STREAMS, Program, Service
from tests.support.clients.installation import DRIVERS_DIRECTORY

DATABASE_PORT = "{database_port}"
"""In a program's options, the port of the database itself."""
CA_FILE = "{ca_file}"
"""In a program's arguments, the certificate that verifies the database."""

_DATABASE_FAULTS = ("crash-in-call", "outage", "lost-response", "slow-call", "long-outage")
_HTTP_FAULTS = (*_DATABASE_FAULTS, "http-503")


class Scenario(NamedTuple):
    """A service with what it depends on."""

    service: Service
    start_database: Callable[[], AbstractContextManager[Database]] | None = start_postgres
    call_faults: Sequence[str] = _DATABASE_FAULTS
    """The faults at its calls. If the service is correct, each must trigger in each run."""
    only_faults: str = ""
    """If a correct service gets no default trial, the value of ``--faults``."""

    @property
    def name(self) -> str:
        """The name of the service."""
        return self.service.name


_LISTEN_PORT = 15432
_HTTP_PORT = 18080
_LISTEN_ADDRESS = f"127.0.0.1:{_LISTEN_PORT}"
_HTTP_ADDRESS = f"127.0.0.1:{_HTTP_PORT}"
_POSTGRES_URL = format_postgres_url(_LISTEN_PORT)
_PSYCOPG = "psycopg[binary]==3.3.11"

_SOURCES = DRIVERS_DIRECTORY / "services"
_ORDERS = ("--input-topic", "orders", "--input", str(_SOURCES / "orders.jsonl"))
_CALLER = ("--input-command", shlex.join(["sh", str(_SOURCES / "place_orders.sh"), f"http://{_HTTP_ADDRESS}/orders"]))
_DEPENDENCY = ("--dependency", f"{_LISTEN_ADDRESS}=127.0.0.1:{DATABASE_PORT}")

_CREATE_INVOICES = "DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (order_id VARCHAR(20))"
_CREATE_UNIQUE_INVOICES = "DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (order_id VARCHAR(20) PRIMARY KEY)"
_CREATE_CUSTOMERS = "DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (customer INT PRIMARY KEY, order_id TEXT)"
_CREATE_INBOX = f"{_CREATE_INVOICES}; DROP TABLE IF EXISTS inbox; CREATE TABLE inbox (event INT PRIMARY KEY)"
_CREATE_WITH_FOREIGN_KEY = (
    "DROP TABLE IF EXISTS invoices, known; CREATE TABLE known (id TEXT PRIMARY KEY); "
    "INSERT INTO known SELECT 'A' || generate_series(7001, 7100); "
    "CREATE TABLE invoices (order_id TEXT PRIMARY KEY REFERENCES known)"
)
_SELECT_INVOICES = "SELECT order_id FROM invoices"
_CREATE_ORDERS = (
    "DROP TABLE IF EXISTS orders, outbox; CREATE TABLE orders (id TEXT PRIMARY KEY); "
    "CREATE TABLE outbox (position SERIAL PRIMARY KEY, order_id TEXT)"
)


def _build_options(
    setup_sql: str, output_sql: str, build_command: Callable[[str, str], list[str]] = build_postgres_command
) -> list[str]:
    setup = shlex.join(build_command(DATABASE_PORT, setup_sql))
    output_command = shlex.join(build_command(DATABASE_PORT, output_sql))
    return [*_DEPENDENCY, "--setup", setup, "--output-command", output_command]


def _define_dbos(version: str) -> Program:
    setup = shlex.join(build_postgres_command(DATABASE_PORT, "DROP SCHEMA IF EXISTS dbos CASCADE"))
    return Program(
        Library("DBOS", version, "Python"), "services/dbos_billing.py",
        packages=[f"dbos=={version}", _PSYCOPG, CONFLUENT_PACKAGE],
        arguments=[_POSTGRES_URL, "{work_dir}/invoices.txt"],
        options=[*_DEPENDENCY, "--setup", setup, "--output-command", "cat {work_dir}/invoices.txt"],
        input_options=_ORDERS,
    )  # fmt: skip


_INSERT = Program(
    CONFLUENT_KAFKA, "services/postgres_billing.py",
    packages=[_PSYCOPG, "psycopg-pool==3.3.4", CONFLUENT_PACKAGE],
    arguments=["--dsn", _POSTGRES_URL],
    options=_build_options(_CREATE_INVOICES, _SELECT_INVOICES),
    input_options=_ORDERS,
)  # fmt: skip
_TLS_INSERT = _INSERT._replace(arguments=["--dsn", format_postgres_url(_LISTEN_PORT, CA_FILE)])
_UPSERT = _INSERT._replace(
    arguments=[*_INSERT.arguments, "--upsert"],
    options=_build_options(_CREATE_UNIQUE_INVOICES, _SELECT_INVOICES),
)
_JDBC = Program(
    JAVA, "services/jdbc",
    packages=[f"org.apache.kafka:kafka-clients:{JAVA.version}", "com.zaxxer:HikariCP:6.3.0",
              "org.postgresql:postgresql:42.7.7", "com.fasterxml.jackson.core:jackson-databind:2.19.2", JAVA_LOGGER],
    arguments=["JdbcBilling", f"jdbc:postgresql://{_LISTEN_ADDRESS}/postgres?user=postgres"],
    options=_UPSERT.options,
    input_options=_ORDERS,
)  # fmt: skip
_GO = Program(
    FRANZ_GO, "go/services/mariadb-billing",
    arguments=[f"root@tcp({_LISTEN_ADDRESS})/test"],
    options=_build_options(_CREATE_UNIQUE_INVOICES, _SELECT_INVOICES, build_mariadb_command),
    input_options=_ORDERS,
)  # fmt: skip
_HTTP = Program(
    CONFLUENT_KAFKA, "services/http_billing.py",
    packages=["requests==2.34.2", CONFLUENT_PACKAGE],
    arguments=[f"http://{_HTTP_ADDRESS}/invoices"],
    options=["--output-http", _HTTP_ADDRESS],
    input_options=_ORDERS,
)  # fmt: skip
_SHOP = Program(
    CONFLUENT_KAFKA, "services/flask_shop.py",
    packages=["flask==3.1.3", _PSYCOPG, CONFLUENT_PACKAGE],
    arguments=["--port", str(_HTTP_PORT)],
    options=["--output-topic", "orders"],
    input_options=_CALLER,
)  # fmt: skip
_POSTGRES_SHOP = _SHOP._replace(
    arguments=[*_SHOP.arguments, "--dsn", _POSTGRES_URL],
    options=[*_SHOP.options, *_build_options(_CREATE_ORDERS, "SELECT id FROM orders")],
)
_POSTGRES_POOL = Program(
    CONFLUENT_KAFKA, "services/pool_billing.py",
    packages=[_PSYCOPG, CONFLUENT_PACKAGE],
    arguments=["localhost:9092", _POSTGRES_URL],
    options=_UPSERT.options,
    input_options=_ORDERS,
)  # fmt: skip
_HTTP_POOL = _POSTGRES_POOL._replace(
    packages=[CONFLUENT_PACKAGE], arguments=["localhost:9092", *_HTTP.arguments], options=_HTTP.options
)
_STREAMS_RELAY = STREAMS._replace(
    arguments=["OrderRelay", "commit.interval.ms=5000"], options=["--output-topic", "invoices"], input_options=_ORDERS
)


def _define_sink(name: str, arguments: Sequence[str], setup_sql: str = _CREATE_UNIQUE_INVOICES) -> Scenario:
    """Return a correct sink that differs from the others only under load, or in a long outage."""
    program = _POSTGRES_POOL._replace(
        source="services/postgres_sinks.py",
        arguments=[_POSTGRES_URL, *arguments],
        options=_build_options(setup_sql, _SELECT_INVOICES),
    )
    return Scenario(Service(name, program), only_faults="slow-call,long-outage,backlog")


SCENARIOS: Sequence[Scenario] = (
    # This release lets auto-commit cover a record whose workflow is not yet stored.
    Scenario(Service("dbos-old", _define_dbos("2.25.0"), lossy_cases="crash-in-call@Dependency#1")),
    Scenario(Service("psycopg-skip", _INSERT, arguments=["--on-error", "skip"], lossy_cases="outage@Dependency#1")),
    Scenario(Service("psycopg-worker", _INSERT, arguments=["--worker"], lossy_cases="crash-in-call@Dependency#1")),
    Scenario(Service("psycopg-insert", _INSERT, exactly_once=True, lossy_cases="lost-response@Dependency#1",
                     wrong_outcome="duplicated")),
    Scenario(Service("http-ignore-status", _HTTP, arguments=["--ignore-status"], lossy_cases="http-503@Http#1"),
             start_database=None),
    Scenario(Service("shop-respond-first", _SHOP, arguments=["respond-first"], lossy_cases="crash=before@Produce#1"),
             start_database=None),
    Scenario(Service("shop-unchecked-outbox", _POSTGRES_SHOP, arguments=["unchecked-outbox"],
                     lossy_cases="rejected-write@Produce#1")),
    Scenario(Service("shop-dual-write", _POSTGRES_SHOP, arguments=["dual-write"],
                     lossy_cases="crash=before@Produce#1")),
    Scenario(Service("psycopg-workers", _POSTGRES_POOL, lossy_cases="slow-call@Dependency#1")),
    Scenario(Service("http-workers", _HTTP_POOL, lossy_cases="slow-call@Http#1"), start_database=None),

    Scenario(Service("dbos-fixed", _define_dbos("2.26.0"))),
    Scenario(Service("psycopg-upsert", _UPSERT, exactly_once=True)),
    Scenario(Service("psycopg-pool", _UPSERT, arguments=["--pool"], exactly_once=True)),
    Scenario(Service("psycopg-tls", _TLS_INSERT, arguments=["--on-error", "exit"]), partial(start_postgres, tls=True)),
    Scenario(Service("jdbc-hikari", _JDBC, exactly_once=True)),
    Scenario(Service("go-mariadb", _GO, exactly_once=True), start_mariadb),
    Scenario(Service("http-retry", _HTTP), start_database=None, call_faults=_HTTP_FAULTS),
    Scenario(Service("shop-outbox", _POSTGRES_SHOP, arguments=["outbox"])),
    Scenario(Service("psycopg-ordered-workers", _POSTGRES_POOL, arguments=["--in-order"], exactly_once=True)),
    Scenario(Service("http-ordered-workers", _HTTP_POOL, arguments=["--in-order"]), start_database=None,
             call_faults=_HTTP_FAULTS),
    _define_sink("sink-by-customer", ["--statement", "by-customer"], _CREATE_CUSTOMERS),
    _define_sink("sink-inbox", ["--statement", "inbox"], _CREATE_INBOX),
    _define_sink("sink-foreign-key", [], _CREATE_WITH_FOREIGN_KEY),
    _define_sink("sink-slow", ["--row-time", "0.1", "--commit-every", "1000"]),
    _define_sink("sink-backoff", ["--max-pause", "60"]),
    Scenario(Service("streams-relay", _STREAMS_RELAY), start_database=None, only_faults="backlog"),
)  # fmt: skip

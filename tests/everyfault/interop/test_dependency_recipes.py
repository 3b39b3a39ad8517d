"""The recipes of the guide to databases, with few cases. `make long NAME=dependencies-test` runs all cases."""

import os
import re
import shlex
import subprocess

import pytest

from mockcontroller.real_kafka.process import reserve_port
from tests.everyfault.long_forms.databases import start_postgres
from tests.everyfault.long_forms.dependencies.catalog import SCENARIOS
from tests.support.clients.installation import DRIVERS_DIRECTORY, install_python_packages
from tests.support.docs.console import PATH
from tests.support.docs.pages import find_files
from tests.support.paths import ROOT
from tests.support.programs import require_program

pytestmark = pytest.mark.usefixtures("newest_kafka")

GUIDE_FILES = find_files((ROOT / "docs/guides/testing/databases.md").read_text("utf-8"))
LISTED_OUTCOME = re.compile(r"^(\w+)(?: \(allowed\))?  +.+  \S+@", re.MULTILINE)
SWITCHABLE_SINK = "services/postgres_billing.py"
"""The program that stands in for the guide's sink if a test passes arguments, such as one that selects a defect."""
PACKAGE_SOURCES = (SWITCHABLE_SINK, "services/flask_shop.py")
"""The programs whose pinned packages are also those of the guide's programs."""
WITH_ROW_COUNT = ("psql -XAt", "psql -X")
"""The replacement after which the rows of a recipe have a header and a footer."""
USUAL_TABLES = {"invoices": "order_id", "orders": "id", "outbox": "order_id"}
"""The tables of the reader's usual database, each with its column."""


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    programs = [scenario.service.program for scenario in SCENARIOS]
    names = {name for program in programs if program.source in PACKAGE_SOURCES for name in program.packages}
    directory = tmp_path_factory.mktemp("recipes") / "packages"
    install_python_packages(directory, sorted(names))
    return directory


@pytest.fixture
def run_recipe(tmp_path, packages):
    require_program("pg_virtualenv")
    require_program("curl")
    ports = {port: str(reserve_port()) for port in ("9092", "15432", "18080")}
    environment = {**os.environ, "PATH": PATH, "PYTHONPATH": str(packages), "PGPORT": str(reserve_port())}

    def run(recipe, options, arguments="", replacement=("", "")):
        """Add options for every-fault and arguments for the service, and return the exit code and all output."""
        sources = {"orders.txt": "services/orders.jsonl"}
        if arguments:
            sources["sink.py"] = SWITCHABLE_SINK
        files = GUIDE_FILES | {name: (DRIVERS_DIRECTORY / source).read_text() for name, source in sources.items()}
        script = files[recipe].replace(*replacement).replace(" -- ", f" --real-brokers 1 {options} -- ")
        files[recipe] = script.replace(".py", f".py {arguments}")
        for name, text in files.items():
            (tmp_path / name).write_text(re.sub("|".join(ports), lambda match: ports[match[0]], text))
        process = subprocess.run(
            ["sh", recipe], cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
        )
        return process.returncode, process.stdout + process.stderr

    return run


@pytest.mark.parametrize("recipe", ["database.sh", "outbox.sh"])
def test_command_of_a_recipe_cannot_reach_the_usual_database(recipe):
    require_program("pg_virtualenv")
    _, migration, *body, _ = GUIDE_FILES[recipe].splitlines()
    arguments = shlex.split(" ".join(line.removesuffix("\\") for line in body))
    commands = [migration, *(arguments[arguments.index(option) + 1] for option in ("--setup", "--output-command"))]
    # psql stands in for the service, since it reads the same variables.
    service_prefix = arguments[arguments.index("--") + 1 : arguments.index("python")]
    commands.append(shlex.join([*service_prefix, "psql", "-X", "-c", "DELETE FROM orders"]))

    with start_postgres() as database:
        for table, column in USUAL_TABLES.items():
            creation = f"CREATE TABLE {table} AS SELECT generate_series(1, 1000)::text AS {column}"
            subprocess.run(database.build_command(creation), check=True)
        port = str(database.port)
        environment = {
            "PATH": PATH,
            "PGHOST": "127.0.0.1",
            "PGPORT": port,
            "PGUSER": "postgres",
            "PGDATABASE": "postgres",
        }

        for command in commands:
            # LISTEN leads to the usual server, as it would if that were the TARGET.
            shell = ["sh", "-c", command.replace("15432", port)]
            process = subprocess.run(shell, env=environment, capture_output=True, text=True, check=False)
            assert 'database "every_fault" does not exist' in process.stderr, command

        for table in USUAL_TABLES:
            assert subprocess.check_output(database.build_command(f"SELECT count(*) FROM {table}")) == b"1000\n"


def test_sink_that_exits_at_an_error_only_repeats_a_row(run_recipe):
    faults = "crash-in-call@Dependency#1,outage@Dependency#1,lost-response@Dependency#1"

    exit_code, output = run_recipe("database.sh", f"--faults {faults} --fail-on all")

    assert exit_code == 0, output
    assert LISTED_OUTCOME.findall(output) == ["ok", "ok", "duplicated"]


def test_sink_that_logs_an_error_loses_records(run_recipe):
    exit_code, output = run_recipe("database.sh", "--faults outage@Dependency#1", "--dsn= --on-error skip")

    assert exit_code == 1, output
    assert "  20 lost: " in output
    report, _, _server_log = output.partition("*** ")
    assert "    --faults 'outage@Dependency#1'\n" in report
    assert "TRUNCATE" not in report


def test_row_count_is_a_changed_line_and_no_loss(run_recipe):
    options = "--faults lost-response@Dependency#1"

    exit_code, output = run_recipe("database.sh", options, "--dsn= --on-error exit", WITH_ROW_COUNT)

    assert (exit_code, "1 unexpected: " in output, " lost: " in output) == (1, True, False), output
    assert all(text in output for text in ("(20 rows)", "(21 rows)", "--compare id"))


@pytest.mark.parametrize(("arguments", "expected_code"), [("--on-error exit", 0), ("--worker", 1)])
def test_compare_id_ignores_the_row_count_and_no_loss(run_recipe, arguments, expected_code):
    options = "--compare id --faults lost-response@Dependency#1,crash-in-call@Dependency#1"

    exit_code, output = run_recipe("database.sh", options, f"--dsn= {arguments}", WITH_ROW_COUNT)

    assert (exit_code, "lost input: " in output) == (expected_code, bool(expected_code)), output


def test_api_client_that_exits_at_an_error_passes(run_recipe):
    exit_code, output = run_recipe("api.sh", "--faults http-503@Http#1,lost-response@Http#1 --fail-on all")

    assert exit_code == 0, output
    assert LISTED_OUTCOME.findall(output) == ["ok", "duplicated"]


def test_outbox_passes_although_calls_fail(run_recipe):
    options = "--faults crash=before@Produce#1,outage@Dependency#1 --fail-on all"

    exit_code, output = run_recipe("outbox.sh", options)

    assert exit_code == 0, output
    assert "2 cases with 40 output records" in output


@pytest.mark.parametrize(
    ("recipe", "arguments", "replacement", "message"),
    [
        ("database.sh", "--dsn=", ("PGPORT=15432", ""), "the application sends nothing there"),
        ("database.sh", "--dsn=", ("-XAt", "-XAt -p 15432"), "--output-command: connects to"),
        ("database.sh", "--dsn=", ("$PGPORT", "18080"), "check that its server is running"),
        ("outbox.sh", "", ("sh call.sh", "false"), "--input-command exits with 1"),
        ("outbox.sh", "", ("sh call.sh", "true"), "--input-command prints nothing"),
    ],
    ids=["bypass", "output-command", "no-target", "failed-caller", "silent-caller"],
)
def test_mistake_in_a_recipe_gives_no_verdict(run_recipe, recipe, arguments, replacement, message):
    exit_code, output = run_recipe(recipe, "", arguments, replacement)

    assert exit_code == 2, output
    assert message in output

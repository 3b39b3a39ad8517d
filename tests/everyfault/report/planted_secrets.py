"""Runs ``every-fault`` on programs that print each secret that they were given, and searches the reports."""

import json
import re
import shlex
import sys
from itertools import count
from pathlib import Path

import pytest

from everyfault.command import main as every_fault
from everyfault.command.invocation import EXIT_WRONG

MARKER = re.compile(r"Mk7\w*|\w*Qz9")
"""Matches either end of a marker, so that a cut marker is found too."""
ARGUMENTS = [
    *("--api-key", "{}", "-p{}", "-H", "Authorization: Bearer {}", "-u", "app:{}", "app:{}@tcp(db)/app"),
    *("--url=postgres://app:{}@{}@db/app", "--unknown", "{}", "--unknown={}", "sasl.password={}"),
]
ASSIGNMENTS = ["AWS_SECRET_ACCESS_KEY={}", "MYSQL_PWD={}", "UNKNOWN={}"]
INHERITED = {"PGPASSWORD": "{}", "DATABASE_URL": "postgres://app:{}@db/app", "SIGNING_KEY": "{}"}

# Each program prints all that it was given, both whole and in pieces.
PRINT_SETTINGS = f"""
import os, re, sys
given = [*sys.argv[2:], *(os.environ.get(name.split("=")[0], "") for name in {[*ASSIGNMENTS, *INHERITED]})]
settings = " ".join([repr(given), *re.findall(r"Mk7\\w+(?:@Mk7\\w+)?", " ".join(given))])
settings += " password='Mk7fromFileQz9'"
print("settings:", settings, file=sys.stderr, flush=True)
"""
HOME = str(Path.home())


_NUMBERS = count()


def _fill(template):
    return re.sub("{}", lambda _: f"Mk7x{next(_NUMBERS)}xQz9", template)


def plant_variables(monkeypatch):
    for name, template in INHERITED.items():
        monkeypatch.setenv(name, _fill(template))
    # pytester has replaced the home directory, which has the cached releases of Kafka.
    monkeypatch.setenv("HOME", HOME)


def plant_command(name, script, address):
    """Write the script, and return a command for it that has a new marker in each argument."""
    Path(name).write_text(script)
    return ["env", *map(_fill, ASSIGNMENTS), sys.executable, name, address, *map(_fill, ARGUMENTS)]


def run_pytest(pytester, body, command, options):
    Path("arguments.json").write_text(json.dumps([command, options]))
    pytester.makepyfile(f"""
        import json, pathlib, mockcontroller

        def read_arguments():
            return json.loads(pathlib.Path("arguments.json").read_text())

        def test_client(every_fault):
            command, options = read_arguments()
            {body}
    """)
    result = pytester.runpytest_subprocess("-vv", "-p", "no:cacheprovider")
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    return result.stdout.str() + result.stderr.str()


def check_all_forms(script, address, options, pytester, monkeypatch, capsys):
    plant_variables(monkeypatch)
    command = plant_command("client.py", script, address)
    setup = plant_command("setup.py", PRINT_SETTINGS, address)
    flags = [f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}") for name, value in options.items()]
    flags += ["--setup", shlex.join(setup), "--html", "report.html", "--junit-xml", "report.xml"]

    forms = {}
    for form in ("text", "json"):
        assert every_fault.main([*flags, "--format", form, "--", *command]) == EXIT_WRONG
        forms[form] = "".join(capsys.readouterr())
    forms |= {name: Path(name).read_text() for name in ("report.html", "report.xml")}
    forms["pytest"] = run_pytest(pytester, "every_fault(command, **options)", command, {**options, "setup": setup})

    for form, text in forms.items():
        assert MARKER.findall(text) == [], form
        assert not re.search(r"records&quot;: &quot;\w", text), form
        assert "--faults" in text, form
        assert "setup.py" not in text, form
        assert form == "json" or "[hidden]" in text, form
    assert f"<title>{Path(sys.executable).name} client.py</title>" in forms["report.html"]

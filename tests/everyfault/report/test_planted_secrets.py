"""No report on an admin client, and no traceback of pytest, has a secret that the client was given."""

import re

import pytest

from .planted_secrets import MARKER, PRINT_SETTINGS, check_all_forms, plant_command, plant_variables, run_pytest

pytestmark = pytest.mark.extended

pytest_plugins = ["pytester"]

ADMIN_CLIENT = f"""{PRINT_SETTINGS}
import socket
with socket.create_connection(sys.argv[1].split(",")[0].split(":")) as server:
    server.sendall(bytes.fromhex("0000000a00120000000000010000"))
    response = server.recv(1)
print("done" if response else settings)
"""


@pytest.mark.core
def test_no_report_on_an_admin_client_has_a_marker(pytester, monkeypatch, capsys):
    options = {"faults": "drop=before", "compare_output": True}

    check_all_forms(ADMIN_CLIENT, "{bootstrap_controller}", options, pytester, monkeypatch, capsys)


@pytest.mark.parametrize(
    ("script", "body"),
    [
        (f"{PRINT_SETTINGS}\nsys.exit(1)", "every_fault(command, **options)"),
        (f"{PRINT_SETTINGS}\nsys.exit(1)", "mockcontroller.every_fault(command, **options)"),
        (ADMIN_CLIENT, "every_fault(command, **options, timeout=-1)"),
        (ADMIN_CLIENT, "report = mockcontroller.every_fault(command, **options); assert not report.wrong, report"),
    ],
    ids=["failed baseline", "failed baseline without the fixture", "invalid option", "assertion"],
)
def test_traceback_of_pytest_has_no_marker(script, body, pytester, monkeypatch):
    plant_variables(monkeypatch)
    command = plant_command("client.py", script, "{bootstrap_controller}")

    output = run_pytest(pytester, body, command, {"faults": "drop=before", "compare_output": True})

    assert re.search("BaselineFailedError|OptionError|AssertionError", output)
    assert MARKER.findall(output) == []
    assert "--api-key" not in output.replace("'--api-key', '[hidden]'", "")

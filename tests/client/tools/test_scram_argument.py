"""``kafka-configs`` does not take a misplaced iteration count for a part of a SCRAM password."""

import pytest

from kafkaproto.client.blocking import AdminClient
from mockcontroller import running
from tests.support.commands.command_lines import run_line

PASSWORD = "canary-7b1f"


def set_credential(mock, fields):
    connection = f"--bootstrap-server {mock.bootstrap_server}"
    return run_line(f"kafka-configs {connection} --alter --user alice --add-config 'SCRAM-SHA-256=[{fields}]'")


@pytest.mark.parametrize("separator", [",", ", "])
def test_iterations_after_the_password_are_rejected(separator):
    with running(broker_listen="127.0.0.1:0") as mock:
        code, out, err = set_credential(mock, f"password={PASSWORD}{separator}iterations=8192")
        assert not any(request.api == "AlterUserScramCredentials" for request in mock.received)
    assert code == 1
    assert "expected [iterations=N,password=TEXT]" in err
    assert PASSWORD not in out + err


@pytest.mark.parametrize(
    ("fields", "iterations"), [(f"iterations=8192,password={PASSWORD}", 8192), ("password=a,iterations=1b", 4096)]
)
def test_password_that_does_not_end_in_iterations_is_set(fields, iterations):
    with running(broker_listen="127.0.0.1:0") as mock:
        assert set_credential(mock, fields).code == 0
        with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
            assert admin.describe_scram_credentials("alice") == {"alice": {"SCRAM-SHA-256": iterations}}

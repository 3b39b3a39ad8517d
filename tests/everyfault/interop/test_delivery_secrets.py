"""No report on an application has a secret that the application was given, also inside a record."""

import pytest

from tests.everyfault.report.planted_secrets import PRINT_SETTINGS, check_all_forms

pytest_plugins = ["pytester"]

PRODUCER = f"""{PRINT_SETTINGS}
from confluent_kafka import Producer
producer = Producer({{"bootstrap.servers": sys.argv[1], "retries": 0}})
for index in range(8):
    producer.produce("orders", f"{{index}} {{'.' * 4 * index}} {{settings}}")
producer.flush()
"""


@pytest.mark.usefixtures("newest_kafka")
def test_no_report_on_an_application_has_a_marker(pytester, monkeypatch, capsys):
    options = {"faults": "error=NOT_ENOUGH_REPLICAS@Produce#1", "real_brokers": 1, "output_topic": "orders"}

    check_all_forms(PRODUCER, "{bootstrap_server}", options, pytester, monkeypatch, capsys)

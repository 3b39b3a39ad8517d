"""Copies orders to invoices with Bytewax, whose sink checks no delivery. Argument: the directory of its state."""

import sys
from datetime import timedelta
from pathlib import Path

from bytewax import operators
from bytewax.connectors.kafka import KafkaSink, KafkaSinkMessage, KafkaSource
from bytewax.dataflow import Dataflow
from bytewax.recovery import RecoveryConfig, init_db_dir
from bytewax.run import cli_main

BROKERS = ["localhost:9092"]

flow = Dataflow("billing")
orders = operators.input("orders", flow, KafkaSource(BROKERS, ["orders"]))
invoices = operators.map("bill", orders, lambda order: KafkaSinkMessage(order.key, order.value))
operators.output("invoices", invoices, KafkaSink(BROKERS, "invoices"))

state = Path(sys.argv[1])
if not any(state.iterdir()):
    init_db_dir(state, 1)
cli_main(flow, epoch_interval=timedelta(seconds=1), recovery_config=RecoveryConfig(state))

"""Explains the faults of an admin client's cases to the reader of a report."""

from __future__ import annotations

from everyfault.cases.item_writes import ITEM_ERROR
from mockcontroller.options.fault_syntax import parse_fault
from mockcontroller.options.fault_values import STALE_READ_S
from mockcontroller.options.faults import PARAMETERS, STALE_READ

_DEFAULT_EFFECTS = {
    "elect": "another voter becomes the leader before the request is handled",
    "kill": "the leader crashes before the request is handled",
    "drop=before": "the connection closes before the request is handled",
    "drop=after": "the request is handled, but the connection closes without a response",
    "error=NOT_CONTROLLER": "the controller rejects the request as a follower does, and changes nothing",
    ITEM_ERROR: "one item of the write, such as a topic, gets an error that clients do not retry",
    STALE_READ: f"the write succeeds, but the brokers show it only {STALE_READ_S:g} s after its response",
}


def explain_fault(fault: str) -> str:
    """Return what a fault of ``--faults`` does. A fault that is no default gets the help of its parameters."""
    if fault in _DEFAULT_EFFECTS:
        return _DEFAULT_EFFECTS[fault]
    parameters = [PARAMETERS[name] for name in parse_fault(fault)]
    return ". ".join(f"{parameter.form}: {parameter.help}" for parameter in parameters)

"""Explains the faults of an admin client's cases to the reader of a report."""

from __future__ import annotations

from everyfault.cases.item_writes import ITEM_ERROR
from mockcontroller.options.fault_syntax import parse_fault, split_parameters

EFFECTS = {
    "elect=True": "another voter becomes the leader before the request is handled",
    "elect": "node {} becomes the leader before the request is handled",
    "kill=True": "the leader crashes before the request is handled",
    "kill": "node {} crashes before the request is handled",
    "drop=before": "the connection closes before the request is handled",
    "drop=after": "the request is handled, but the connection closes without a response",
    "drop=within": "the request is handled, but the connection closes in the middle of the response",
    "error=NOT_CONTROLLER": "the controller rejects the request as a follower does, and changes nothing",
    "error": "the request gets the error {}, and changes nothing",
    "commit=hold": "the request's records are never committed",
    "commit=fail": "the request's records are rolled back, and it gets NOT_CONTROLLER",
    "delay": "the request is delayed by {:g} s",
    "hold": "the request is never handled",
    "throttle_time_ms": "the response has a throttle time of {} ms, and the connection is muted for as long",
    "corrupt": "the response is corrupted in {} of its bytes",
    "truncate": "the response is cut short by {} of its bytes",
    "lag": "from this request on, the brokers respond from outdated metadata",
    "stale_read": "the write succeeds, but the brokers show it only {:g} s after its response",
    "node": "only broker {} lags",
    "times=None": "this is repeated at every later request of the API",
    "times=1": "this happens once",
    "times": "this happens at up to {} requests of the API",
}
"""What each parameter of ``--faults`` does. An entry for a value takes precedence over that for its parameter."""

_ITEM_ERROR_EFFECT = "one item of the write, such as a topic, gets an error that clients do not retry"


def explain_fault(fault: str) -> str:
    """Return what a fault of ``--faults`` does."""
    if fault == ITEM_ERROR:
        return _ITEM_ERROR_EFFECT
    # Parsing adds defaults that do not hold for a case, so only the parameters that the user wrote are explained.
    values = parse_fault(fault)
    effects = []
    for name in filter(values.__contains__, split_parameters(fault)):
        template = EFFECTS.get(f"{name}={values[name]}") or EFFECTS[name]
        effects.append(template.format(values[name]))
    return "; ".join(effects)

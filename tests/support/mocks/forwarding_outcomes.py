"""What the client of a broker gets if a fault hits its UnregisterController on the way to the controller 3000.

The same table is checked with a mock broker and with a real one.
"""

from typing import NamedTuple

from kafkaproto.protocol.error_codes import ErrorCode

INNER = "UnregisterController node=3000"


class Outcome(NamedTuple):
    error: ErrorCode | None
    """The response's error code, or ``None`` if the broker closes the connection."""
    is_unregistered: bool


SUCCESS = Outcome(ErrorCode.NONE, is_unregistered=True)
REPEATED = Outcome(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, is_unregistered=True)
UNREADABLE = Outcome(ErrorCode.UNKNOWN_SERVER_ERROR, is_unregistered=True)

_ON_EITHER_LAYER = {
    "delay=0.01": SUCCESS,
    "throttle_time_ms=1": SUCCESS,
    # The first attempt changes nothing, and the broker retries.
    "error=NOT_CONTROLLER": SUCCESS,
    "commit=fail": SUCCESS,
    "drop=before": SUCCESS,
    "elect": SUCCESS,
    # The first attempt succeeds, but its response is lost, and the broker retries.
    "drop=after": REPEATED,
    "drop=within": REPEATED,
    'edit={"errorCode":41}': REPEATED,
}
_OTHER_ERRORS = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)

OUTCOMES = {
    **{f"{layer} {action}": outcome for layer in (INNER, "Envelope") for action, outcome in _ON_EITHER_LAYER.items()},
    # The broker passes on any other error of the request, and hides one of the Envelope.
    **{f"{INNER} error={code.name}": Outcome(code, is_unregistered=False) for code in _OTHER_ERRORS},
    **{f"Envelope error={code.name}": UNREADABLE._replace(is_unregistered=False) for code in _OTHER_ERRORS},
    f"{INNER} error=UNSUPPORTED_VERSION": Outcome(ErrorCode.UNSUPPORTED_VERSION, is_unregistered=False),
    "Envelope error=UNSUPPORTED_VERSION": Outcome(error=None, is_unregistered=False),
    f"{INNER} truncate=2": UNREADABLE,
    f"{INNER} corrupt=4": UNREADABLE,
    'Envelope edit={"responseData":null}': UNREADABLE,
    # A real broker shuts down, so this comes last.
    "Envelope truncate=3": Outcome(error=None, is_unregistered=True),
}


def is_unregistered(mock, controller_id):
    records = (record for record in mock.records if record.NAME == "UnregisterControllerRecord")
    return any(record.controller_id == controller_id for record in records)

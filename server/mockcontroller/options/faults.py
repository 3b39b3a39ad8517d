"""The table of fault parameters. ``fault_syntax`` parses faults by it.

The Python keywords and their types come from this table too. To add a parameter, write its entry, run ``make
generate``, and implement it in the ``faults`` package.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from mockcontroller.options import fault_values

STALE_READ = "stale-read"

_HELP_WIDTH = 100
_HELP_INDENT = " " * 24


class FaultParameter(NamedTuple):
    """The definition of one fault parameter."""

    name: str
    metavar: str
    """The placeholder for its value: empty for a flag, and in brackets if the value is optional."""
    help: str
    read: Callable[[object], Any]
    """Parses a value into a form that JSON can hold. Raises ValueError with the reason."""
    annotation: str
    """Its type in the generated Python signatures."""
    default: object = None
    otherwise: str = ""
    """The description of the default in the manual."""
    mock_only: str = ""
    """Why real nodes cannot have the parameter, if that is so."""

    @property
    def spelling(self) -> str:
        """Its usual name in a string. A Python keyword cannot have a hyphen."""
        return STALE_READ if self.name == "stale_read" else self.name

    @property
    def form(self) -> str:
        """The parameter as help shows it: ``hold``, ``delay=SECONDS`` or ``elect[=ID]``."""
        if not self.metavar:
            return self.name
        if self.metavar.startswith("["):
            return f"{self.spelling}[={self.metavar.removeprefix('[')}"
        return f"{self.name}={self.metavar}"


NO_CHOSEN_LEADER = "real voters choose their leader"
NO_HELD_COMMITS = "a real leader commits as soon as a majority has the records"
_NO_LAG = "a real broker responds from its own metadata"

_TABLE = (
    FaultParameter(
        "api",
        metavar="NAME",
        help="only requests of this API, by name or key. 94 is both UnregisterController and DecommissionController. "
        "A bare first argument is the API",
        read=fault_values.parse_api,
        annotation="str | int",
        otherwise="any",
    ),
    FaultParameter(
        "version",
        metavar="N",
        help="only requests of this version",
        read=fault_values.parse_version,
        annotation="int",
        otherwise="any",
    ),
    FaultParameter(
        "client_id",
        metavar="TEXT",
        help="only requests with this client id",
        read=fault_values.parse_client_id,
        annotation="str",
        otherwise="any",
    ),
    FaultParameter(
        "principal",
        metavar="TEXT",
        help="only requests of this principal, as User:alice",
        read=fault_values.parse_text,
        annotation="str",
        otherwise="any",
    ),
    FaultParameter(
        "node",
        metavar="ID",
        help="only requests to this node",
        read=fault_values.parse_integer,
        annotation="int",
        otherwise="any",
    ),
    FaultParameter(
        "where",
        metavar="JSON",
        help='only requests with these fields in their JSON form, such as {"controllerId": 9990}; in Python also a '
        "predicate on the received request",
        read=fault_values.parse_request_pattern,
        annotation="Mapping[str, object] | Callable[[ReceivedRequest], object]",
        otherwise="any",
    ),
    FaultParameter(
        "skip",
        metavar="N",
        help="let this many matching requests pass first",
        read=fault_values.parse_integer,
        annotation="int",
        default=0,
        otherwise="0",
    ),
    FaultParameter(
        "times",
        metavar="N",
        help="trigger this many times; always (None in Python) means no limit",
        read=fault_values.parse_times,
        annotation="int | None",
        default=1,
        otherwise="1; always with lag or stale-read",
    ),
    FaultParameter(
        "optional",
        metavar="",
        help="the fault need not trigger; otherwise a fault that never triggers fails its test",
        read=fault_values.parse_boolean,
        annotation="bool",
        default=False,
    ),
    FaultParameter(
        "lag",
        metavar="",
        help="until the fault's release(), broker listeners respond from the metadata they had when it was injected "
        "(for --fault: at its first request); writes still reach the controller",
        read=fault_values.parse_boolean,
        annotation="bool",
        default=False,
        mock_only=_NO_LAG,
    ),
    FaultParameter(
        "delay",
        metavar="SECONDS",
        help="delay the request by this many seconds",
        read=fault_values.parse_seconds,
        annotation="float",
        default=0,
    ),
    FaultParameter(
        "hold",
        metavar="",
        help="handle the request only after the fault's release()",
        read=fault_values.parse_boolean,
        annotation="bool",
        default=False,
    ),
    FaultParameter(
        "elect",
        metavar="[ID]",
        help="before the request is handled, elect this node, or without an id the next voter",
        read=fault_values.parse_node,
        annotation="int | bool",
        mock_only=NO_CHOSEN_LEADER,
    ),
    FaultParameter(
        "kill",
        metavar="[ID]",
        help="before the request is handled, crash this node, or without an id the leader",
        read=fault_values.parse_node,
        annotation="int | bool",
    ),
    FaultParameter(
        "commit",
        metavar="hold|fail",
        help="hold: commit the request's records only after the fault's release(); fail: roll them back and respond "
        "with NOT_CONTROLLER",
        read=fault_values.build_choice_parser("hold", "fail"),
        annotation="str",
        mock_only=NO_HELD_COMMITS,
    ),
    FaultParameter(
        "error",
        metavar="NAME",
        help="reject the request with this error, in its API's response format; nothing changes",
        read=fault_values.parse_error,
        annotation="str | int",
    ),
    FaultParameter(
        "message",
        metavar="TEXT",
        help="the error's message, if the response has such a field",
        read=fault_values.parse_error_message,
        annotation="str",
    ),
    FaultParameter(
        "item",
        metavar="NAME|JSON",
        help="only requests with such an item, by its name or fields; that item gets the error, and the others are "
        "handled",
        read=fault_values.parse_item,
        annotation="str | Mapping[str, object]",
    ),
    FaultParameter(
        "edit",
        metavar="JSON",
        help='set these fields of the response, such as {"controllerId": -1}; in Python also a function that modifies '
        "the response or returns another",
        read=fault_values.parse_edit,
        annotation="Mapping[str, object] | Callable[[Any], object]",
    ),
    FaultParameter(
        "drop",
        metavar="before|after|within",
        help="close the connection: before the request is handled; after its records are committed, without a "
        "response; or within the response, after half of it",
        read=fault_values.build_choice_parser("before", "after", "within"),
        annotation="str",
    ),
    FaultParameter(
        "throttle_time_ms",
        metavar="N",
        help="report this throttle time in the response and mute the connection for as long, as a broker does for a "
        "client over its quota",
        read=fault_values.parse_positive_integer,
        annotation="int",
    ),
    FaultParameter(
        "corrupt",
        metavar="N",
        help="corrupt this many bytes of the response, starting after its correlation id",
        read=fault_values.parse_positive_integer,
        annotation="int",
    ),
    FaultParameter(
        "truncate",
        metavar="N",
        help="omit this many bytes from the end of the response",
        read=fault_values.parse_positive_integer,
        annotation="int",
    ),
    FaultParameter(
        "stale_read",
        metavar="[SECONDS]",
        help=f"broker listeners show a write only this long after its response, by default "
        f"{fault_values.STALE_READ_S:g} second; node selects the broker, and the other parameters select the writes; "
        "stale_read in Python",
        read=fault_values.parse_lag_seconds,
        annotation="float | bool",
        mock_only=_NO_LAG,
    ),
)

PARAMETERS: Mapping[str, FaultParameter] = {parameter.name: parameter for parameter in _TABLE}
"""The parameters by name, in the order in which they take effect."""

MODIFIERS = {"message": "error", "item": "error"}
"""The parameters that only modify another one, and the parameter that each modifies."""

_NAMES = list(PARAMETERS)
_FIRST_ACTION_INDEX = _NAMES.index("optional") + 1
"""The parameters before this index select requests, and the rest are actions or their modifiers."""

ACTIONS = frozenset(_NAMES[_FIRST_ACTION_INDEX:]).difference(MODIFIERS)
"""The parameters that are actions."""
LAGS = ("lag", "stale_read")
"""The actions that make brokers respond from old metadata. Each applies in addition to any other fault."""


def format_parameter_help() -> str:
    """Return the help text of all parameters."""
    import textwrap

    lines = ["fault parameters, as in --fault 'UnregisterController error=NOT_CONTROLLER':"]
    for parameter in PARAMETERS.values():
        label = f"  {parameter.form} "
        text = textwrap.fill(parameter.help, _HELP_WIDTH, initial_indent=_HELP_INDENT, subsequent_indent=_HELP_INDENT)
        if len(label) < len(_HELP_INDENT):
            lines.append(label.ljust(len(_HELP_INDENT)) + text.lstrip())
        else:
            lines += [label.rstrip(), text]
    return "\n".join(lines) + "\n"

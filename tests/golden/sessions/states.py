"""The initial server state of each recorded scenario, and the scenarios that are not replayed.

A state consists of the server's options and the sessions that ran on it earlier (``prior``). Their requests are sent
first, without comparing the responses.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from typing import Any

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
NO_LEADER = -1


@dataclass(frozen=True)
class State:
    """The state of the server at the start of a scenario."""

    options: Mapping[str, Any] = field(default_factory=dict)
    prior: tuple[str, ...] = ()
    """The scenarios that ran on the server earlier."""
    leader: int | None = None
    """``None`` if the node itself leads, and otherwise ``NO_LEADER`` or the id of another node."""
    epoch: int = 1
    brokers: Mapping[int, str] = field(default_factory=dict)
    """The release of each registered broker, by id."""


def _build_state(*prior: str, leader: int | None = None, epoch: int = 1, **options: Any) -> State:
    return State({"behaviour": "vanilla", "cluster_id": CLUSTER_ID, **options}, prior, leader, epoch)


_THREE_VOTERS: dict[str, Any] = {"voters": (3000, 3001, 3002)}
_THREE_STATIC: dict[str, Any] = {**_THREE_VOTERS, "quorum": "static"}
_LED_BY_3002: dict[str, Any] = {
    **_THREE_STATIC,
    "cluster_id": "StaticStaticStaticStat",
    "node_id": 3002,
    "register": ("3000=4.4", "3001=4.4"),
}
# The clients are ANONYMOUS; the nodes' own principal is the only one with permissions.
_NO_PERMISSIONS: dict[str, Any] = {"authorizer": "standard", "super_users": "User:kafka"}
_MIXED_42: dict[str, Any] = {"release": "4.2", "metadata_version": 21}
_MIXED_42_WITH_BROKER = replace(_build_state(register=("9990=4.0",), **_MIXED_42), brokers={5: "4.0"})

# The first matching pattern applies.
STATES: tuple[tuple[str, State], ...] = (
    ("c44-quorum-status-obs", _build_state("observer-join-44")),
    ("c44-list-endpoints-stale", _build_state("observer-join-44")),
    ("c44-api-versions-stale", _build_state("observer-join-44")),
    ("c44-unreg-ctrl-stale", _build_state("observer-join-44")),
    ("c44-unreg-ctrl-second", _build_state("observer-join-44", "c44-unreg-ctrl-stale")),
    ("c44-list-endpoints-after", _build_state("observer-join-44", "c44-unreg-ctrl-stale")),
    ("c44-add-ctrl", _build_state("observer-rejoin")),
    ("c44-remove-ctrl", _build_state("observer-rejoin", "c44-add-ctrl")),
    ("c44-unreg-9991", _build_state("voter-restart-newport")),
    ("c44-features-upgrade-4242-gv", _build_state("raw44-ctrlreg-noinc")),
    ("c44-configs-alter-b1", replace(_build_state(), brokers={1: "4.4"})),
    ("c44-*", _build_state()),
    ("c42-*", _build_state()),
    ("observer-*", _build_state()),
    # A voter that restarts reports the epoch that it knows.
    ("voter-restart-newport", _build_state("observer-snapshot-autojoin-44", epoch=4)),
    ("voter-*", _build_state()),
    ("a44snap-boot", _build_state()),
    ("raw44-dc-with-4242", _build_state("raw44-ctrlreg-noinc")),
    ("raw44-dc-with-4243", _build_state("raw44-reg-4243-badrange-neg")),
    ("raw44-*", _build_state()),
    # Its finalized features show kraft.version 1: the session before it upgraded the quorum.
    ("st44-api-versions", _build_state(**_LED_BY_3002 | {"quorum": "dynamic", "static_voters": (3000, 3001, 3002)})),
    ("st44-*", _build_state(**_LED_BY_3002)),
    (
        "rawstatic-*",
        _build_state(**_LED_BY_3002 | {"node_id": 3000, "register": ("3001=4.4", "3002=4.4")}, leader=3002),
    ),
    ("lowmv43-upgrade", _build_state("raw44-reg-4243-badrange", metadata_version=30)),
    ("lowmv43-*", _build_state(metadata_version=30)),
    ("rawlowmv43-*", _build_state(metadata_version=30)),
    ("auth-*", _build_state(**_NO_PERMISSIONS)),
    ("rawauth-*", _build_state(**_NO_PERMISSIONS)),
    ("a42-upgrade-40-actual", _build_state(**_MIXED_42)),
    ("a42-upgrade-42-broker-and-ctrl", _MIXED_42_WITH_BROKER),
    ("raw42-57-*", _MIXED_42_WITH_BROKER),
    ("a42-*", _build_state(register=("9990=4.0",), **_MIXED_42)),
    ("raw42-*", _build_state(register=("9990=4.0",), **_MIXED_42)),
    # The recorded responses show metadata.version 25 on these nodes.
    (
        "notreg42-*",
        _build_state(node_id=3001, release="4.2", metadata_version=25, register=("3000=4.2",), **_THREE_STATIC),
    ),
    ("notreg44-*", _build_state(node_id=3001, metadata_version=25, register=("3000=4.4",), **_THREE_STATIC)),
    ("rawnoleader-*", _build_state(leader=NO_LEADER, **_THREE_STATIC)),
    ("rawfetch-*", _build_state(epoch=4)),
    ("x3-upgrade-after2", _build_state(register=("3002=4.4",), **_THREE_STATIC)),
    ("y3-*", _build_state(register=("3002=4.4",), voters=(3000, 3002))),
    ("y2-endpoints-after", _build_state(register=("3002=4.4",))),
    ("y2-*", _build_state(node_id=3002, voters=(3000, 3002), register=("3000=4.4",))),
    ("z2-active-*", _build_state(metadata_version=30, register=("3001=4.4",))),
)

SKIPPED_SCENARIOS: Mapping[str, str] = {
    "s44-*": "a broker's listener responds",
    "broker-*": "a broker joins by FETCH; its own APIs are replayed in tests/unit/controller, with the epoch it got",
    "raw44broker-*": "a broker's listener responds",
    "rawbroker-*": "a broker's APIs",
    "notreg44-boot": "nodes before they have a leader",
    "x3-boot": "nodes before they have a leader",
    "z2-boot": "nodes before they have a leader",
    "y-boot2": "nodes before they have a leader",
    "c44-conn-refused-srv": "the client asks a broker's listener",
}
"""Patterns of the scenarios that are not replayed, with the reasons. They take precedence over ``STATES``."""


def find_state(scenario: str) -> State | None:
    """Return the state of a scenario, or ``None`` if it is not replayed. Raise ``KeyError`` if it is unknown."""
    if any(fnmatchcase(scenario, pattern) for pattern in SKIPPED_SCENARIOS):
        return None
    for pattern, state in STATES:
        if fnmatchcase(scenario, pattern):
            return state
    raise KeyError(scenario)

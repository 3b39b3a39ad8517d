"""The initial server state of each recorded scenario, and the scenarios that are not replayed.

A scenario's name starts with a label for the recorded cluster, which the comments in ``STATES`` describe. A label with
``raw`` means that the frames were crafted, and not sent by Kafka's tools or nodes.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

from mockcontroller.state.raft import NO_LEADER
from tests.golden.sessions.recordings import CLUSTER_ID


@dataclass(frozen=True, kw_only=True)
class State:
    """The state of the server at the start of a scenario."""

    options: Mapping[str, object]
    """The options of the mock."""
    prior: tuple[str, ...] = ()
    """The scenarios that ran on the server earlier. Their requests are sent first, without comparing the responses."""
    is_leader: bool = True
    other_leader_id: int = NO_LEADER
    """The leader that the server knows of, if it does not lead itself."""
    epoch: int = 1
    brokers: Mapping[int, str] = field(default_factory=dict)
    """The release of each registered broker, by id."""

    def after(self, *scenarios: str) -> State:
        return replace(self, prior=scenarios)

    def with_options(self, **options: object) -> State:
        return replace(self, options={**self.options, **options})


# Levels of metadata.version.
_LEVEL_3_9 = 21
_LEVEL_4_0 = 25
_LEVEL_4_3 = 30

_DEFAULT = State(options={"behaviour": "vanilla", "cluster_id": CLUSTER_ID})
"""By the mock's defaults, this is controller 3000 of Kafka 4.4, the only voter of a dynamic quorum."""
_AT_LEVEL_4_3 = _DEFAULT.with_options(metadata_version=_LEVEL_4_3)
_NO_PERMISSIONS = _DEFAULT.with_options(authorizer="standard", super_users="User:kafka")

_STATIC_QUORUM = _DEFAULT.with_options(voters=(3000, 3001, 3002), quorum="static")
_STATIC_LEADER = _STATIC_QUORUM.with_options(
    cluster_id="StaticStaticStaticStat", node_id=3002, register=("3000=4.4", "3001=4.4")
)
_STATIC_FOLLOWER = replace(
    _STATIC_LEADER.with_options(node_id=3000, register=("3001=4.4", "3002=4.4")), is_leader=False, other_leader_id=3002
)
_STATIC_AT_LEVEL_4_0 = _STATIC_QUORUM.with_options(node_id=3001, metadata_version=_LEVEL_4_0)

_KAFKA_4_2 = _DEFAULT.with_options(release="4.2", metadata_version=_LEVEL_3_9)
_WITH_OLD_CONTROLLER = _KAFKA_4_2.with_options(register=("9990=4.0",))
_WITH_OLD_CONTROLLER_AND_BROKER = replace(_WITH_OLD_CONTROLLER, brokers={5: "4.0"})

STATES: Mapping[str, State] = {
    # The tools of Kafka 4.4 (c44) and 4.2 (c42) at a single voter.
    "c44-quorum-status-obs": _DEFAULT.after("observer-join-44"),
    "c44-list-endpoints-stale": _DEFAULT.after("observer-join-44"),
    "c44-api-versions-stale": _DEFAULT.after("observer-join-44"),
    "c44-unreg-ctrl-stale": _DEFAULT.after("observer-join-44"),
    "c44-unreg-ctrl-second": _DEFAULT.after("observer-join-44", "c44-unreg-ctrl-stale"),
    "c44-list-endpoints-after": _DEFAULT.after("observer-join-44", "c44-unreg-ctrl-stale"),
    "c44-add-ctrl": _DEFAULT.after("observer-rejoin"),
    "c44-remove-ctrl": _DEFAULT.after("observer-rejoin", "c44-add-ctrl"),
    "c44-unreg-9991": _DEFAULT.after("voter-restart-newport"),
    "c44-features-upgrade-4242-gv": _DEFAULT.after("raw44-ctrlreg-noinc"),
    "c44-configs-alter-b1": replace(_DEFAULT, brokers={1: "4.4"}),
    "c44-*": _DEFAULT,
    "c42-*": _DEFAULT,
    # Controllers that start or join. A voter that restarts reports the epoch that it knows.
    "observer-*": _DEFAULT,
    "voter-restart-newport": replace(_DEFAULT.after("observer-snapshot-autojoin-44"), epoch=4),
    "voter-*": _DEFAULT,
    "a44snap-boot": _DEFAULT,
    # Crafted frames at a single voter.
    "raw44-dc-with-4242": _DEFAULT.after("raw44-ctrlreg-noinc"),
    "raw44-dc-with-4243": _DEFAULT.after("raw44-reg-4243-badrange-neg"),
    "raw44-*": _DEFAULT,
    "rawfetch-*": replace(_DEFAULT, epoch=4),
    # Three static voters. The scenario before st44-api-versions upgraded them to kraft.version 1.
    "st44-api-versions": _STATIC_LEADER.with_options(quorum="dynamic", static_voters=(3000, 3001, 3002)),
    "st44-*": _STATIC_LEADER,
    "rawstatic-*": _STATIC_FOLLOWER,
    "rawnoleader-*": replace(_STATIC_QUORUM, is_leader=False),
    "x3-upgrade-after2": _STATIC_QUORUM.with_options(register=("3002=4.4",)),
    # Three static voters, of which 3002 never registered.
    "notreg42-*": _STATIC_AT_LEVEL_4_0.with_options(release="4.2", register=("3000=4.2",)),
    "notreg44-*": _STATIC_AT_LEVEL_4_0.with_options(register=("3000=4.4",)),
    # A metadata.version that is too low to unregister controllers.
    "lowmv43-upgrade": _AT_LEVEL_4_3.after("raw44-reg-4243-badrange"),
    "lowmv43-*": _AT_LEVEL_4_3,
    "rawlowmv43-*": _AT_LEVEL_4_3,
    # The clients are ANONYMOUS, and only the nodes' own principal has permissions.
    "auth-*": _NO_PERMISSIONS,
    "rawauth-*": _NO_PERMISSIONS,
    # Upgrades at a Kafka 4.2 controller.
    "a42-upgrade-40-actual": _KAFKA_4_2,
    "a42-upgrade-42-broker-and-ctrl": _WITH_OLD_CONTROLLER_AND_BROKER,
    "raw42-57-*": _WITH_OLD_CONTROLLER_AND_BROKER,
    "a42-*": _WITH_OLD_CONTROLLER,
    "raw42-*": _WITH_OLD_CONTROLLER,
    # Dynamic quorums with several controllers.
    "y3-*": _DEFAULT.with_options(register=("3002=4.4",), voters=(3000, 3002)),
    "y2-endpoints-after": _DEFAULT.with_options(register=("3002=4.4",)),
    "y2-*": _DEFAULT.with_options(node_id=3002, voters=(3000, 3002), register=("3000=4.4",)),
    "z2-active-*": _AT_LEVEL_4_3.with_options(register=("3001=4.4",)),
}
"""The states by pattern of scenario names. The first matching pattern applies."""

SKIPPED_SCENARIOS: Mapping[str, str] = {
    "s44-*": "recorded at a broker listener",
    "broker-*": "a broker's requests contain its real epoch; tests/mock/controller replays them with the mock's",
    "raw44broker-*": "recorded at a broker listener",
    "rawbroker-*": "uses the APIs of a broker",
    "notreg44-boot": "recorded before the nodes had a leader",
    "x3-boot": "recorded before the nodes had a leader",
    "z2-boot": "recorded before the nodes had a leader",
    "y-boot2": "recorded before the nodes had a leader",
    "c44-conn-refused-srv": "the client's requests are for a broker listener",
}
"""Patterns of the scenarios that are not replayed, with the reasons. They take precedence over ``STATES``."""


def find_state(scenario: str) -> State | None:
    """Return the state of a scenario, or ``None`` if it is not replayed. Raise ``KeyError`` if it is unknown."""
    if any(fnmatchcase(scenario, pattern) for pattern in SKIPPED_SCENARIOS):
        return None
    for pattern, state in STATES.items():
        if fnmatchcase(scenario, pattern):
            return state
    raise KeyError(scenario)

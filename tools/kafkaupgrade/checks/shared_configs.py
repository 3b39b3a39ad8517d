"""The configs that must agree between nodes, although Kafka never compares them.

A broker forwards admin requests to the active controller, which decides them by its own configs. The table is taken
from the configs that ``ControllerServer``, ``ControllerApis`` and ``ControllerConfigurationValidator`` read.
"""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaupgrade.checks.feature_switches import TOKEN_KEYS
from kafkaupgrade.checks.patch_conditions import TIERED_BROKER
from kafkaupgrade.checks.peer_authorization import ALLOW_EVERYONE, AUTHORIZER, SUPER_USERS
from kafkaupgrade.facts.peer_connections import PRINCIPAL_BUILDER


class Readers(StrEnum):
    """The nodes whose values must agree."""

    ALL = "all nodes"
    BROKERS = "all brokers"
    CONTROLLERS = "all controllers"
    """A broker is compared too if it sets the config, since its operator then expects that value."""
    TOPIC_CREATORS = "all controllers, and brokers that create topics"
    """Before 4.3, a broker gives an automatically created topic its own value, even its default."""


class Cost(StrEnum):
    """What a difference puts at risk."""

    DATA = "data"
    AVAILABILITY = "availability"
    SECURITY = "security"


class SharedConfig(NamedTuple):
    """A config, and a sentence on the effect of a difference."""

    name: str
    readers: Readers
    cost: Cost | None
    effect: str


_TOPIC_DEFAULT = "An admin client's new topic gets the controller's value. An automatic one may get the broker's."

SHARED_CONFIGS = (
    SharedConfig(
        AUTHORIZER,
        Readers.ALL,
        Cost.SECURITY,
        "A controller without an authorizer lets any user delete topics, and stores no ACLs. "
        "A broker without one serves any user.",
    ),
    SharedConfig(
        ALLOW_EVERYONE,
        Readers.ALL,
        Cost.SECURITY,
        "For a resource without ACLs, some nodes allow what others deny, such as its deletion.",
    ),
    SharedConfig(
        "create.topic.policy.class.name",
        Readers.CONTROLLERS,
        Cost.SECURITY,
        "Only the active controller's policy checks new topics.",
    ),
    SharedConfig(
        "alter.config.policy.class.name",
        Readers.CONTROLLERS,
        Cost.SECURITY,
        "Only the active controller's policy checks changes of configs.",
    ),
    SharedConfig(
        "delete.topic.enable",
        Readers.CONTROLLERS,
        Cost.DATA,
        "Only the active controller's value protects topics from deletion.",
    ),
    SharedConfig(
        "default.replication.factor",
        Readers.TOPIC_CREATORS,
        Cost.DATA,
        _TOPIC_DEFAULT,
    ),
    SharedConfig(
        "unclean.leader.election.enable",
        Readers.CONTROLLERS,
        Cost.DATA,
        "The controller elects leaders, so a broker's value neither allows nor prevents an unclean election.",
    ),
    SharedConfig(
        MIN_INSYNC_REPLICAS,
        Readers.BROKERS,
        Cost.DATA,
        "Unless a topic sets it, the number of copies behind acks=all depends on which broker leads.",
    ),
    SharedConfig(
        PRINCIPAL_BUILDER,
        Readers.ALL,
        Cost.AVAILABILITY,
        "A forwarded admin request fails unless the controller's class can read the broker's principal.",
    ),
    SharedConfig(
        TOKEN_KEYS[0],
        Readers.ALL,
        Cost.AVAILABILITY,
        "The controller signs delegation tokens, and they work only at brokers with the same key.",
    ),
    SharedConfig(
        TIERED_BROKER,
        Readers.ALL,
        Cost.AVAILABILITY,
        "A controller without it rejects the configs of tiered topics, and a broker without it cannot serve them.",
    ),
    SharedConfig(
        "broker.session.timeout.ms",
        Readers.CONTROLLERS,
        Cost.AVAILABILITY,
        "The active controller fences a silent broker after its own timeout.",
    ),
    SharedConfig(
        SUPER_USERS,
        Readers.CONTROLLERS,
        None,
        "A broker's super user needs ACLs for forwarded requests, unless the controller lists it too.",
    ),
    SharedConfig(
        "num.partitions",
        Readers.TOPIC_CREATORS,
        None,
        _TOPIC_DEFAULT,
    ),
    SharedConfig(
        "auto.leader.rebalance.enable",
        Readers.CONTROLLERS,
        None,
        "Only the active controller returns leadership to preferred replicas.",
    ),
)

"""The checks that compare a restarted node with what it was before."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from kafkaproto.client.address_book import BROKER
from kafkaupgrade.rollout.verification.check import Check
from kafkaupgrade.rollout.verification.config_check import ConfigCheck
from kafkaupgrade.rollout.verification.coordinator_check import CoordinatorCheck
from kafkaupgrade.rollout.verification.data_check import DataCheck
from kafkaupgrade.rollout.verification.first_offset_check import FirstOffsetCheck
from kafkaupgrade.rollout.verification.leadership import LeadershipCheck
from kafkaupgrade.rollout.verification.listener_check import ListenerCheck
from kafkaupgrade.rollout.verification.override_check import OverrideCheck
from kafkaupgrade.rollout.verification.rack_check import RackCheck
from kafkaupgrade.rollout.verification.shutdown_check import ShutdownCheck
from kafkaupgrade.rollout.verification.voter_check import VoterCheck

CHECKS: Sequence[type[Check[Any]]] = (
    # This one is first, since a wrong retention deletes records within seconds, and the others use its results.
    ConfigCheck,
    DataCheck,
    # In each stage, this one must precede the elections of LeadershipCheck.
    FirstOffsetCheck,
    ShutdownCheck,
    RackCheck,
    ListenerCheck,
    LeadershipCheck,
    CoordinatorCheck,
    OverrideCheck,
    VoterCheck,
)
"""Each stage runs them in this order."""

RECORD_TYPES = {check.name: check.record_type for check in CHECKS}


def select_checks(roles: str) -> list[type[Check[Any]]]:
    """Return the checks of a node with this ``process.roles``."""
    is_broker = BROKER in roles.split(",")
    return [check for check in CHECKS if is_broker or not check.is_for_brokers]

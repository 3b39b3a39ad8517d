"""The table of the faults for applications."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from everyfault.application.faults.calls.crashes import CrashInCall, SlowCall
from everyfault.application.faults.calls.outages import LongOutage, Outage
from everyfault.application.faults.calls.responses import LostCallResponse, Unavailable
from everyfault.application.faults.crash import Crash
from everyfault.application.faults.leader_changes import BrokerCrash, Move
from everyfault.application.faults.mock_actions import (
    AbortableError,
    BrokerErrors,
    GenerationError,
    LostRequest,
    LostResponse,
    MockAction,
)
from everyfault.application.faults.no_fault import NoFault
from everyfault.application.faults.rebalance import Rebalance
from everyfault.application.faults.rejected_write import RejectedBatch, RejectedWrite
from everyfault.application.faults.sigterm import Sigterm
from everyfault.application.faults.situations.backlog import Backlog
from everyfault.application.faults.situations.churn import GroupChurn, LeaderChurn
from everyfault.application.faults.situations.instances import Handover, Takeover
from everyfault.application.faults.situations.restarts import ExpiredOffset, NoOffset, Resume
from everyfault.application.faults.situations.unusual_input import BadRecord, Gaps

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import DeliveryFault
    from everyfault.cases.points import Case

FAULTS: Sequence[type[DeliveryFault]] = [
    LostRequest,
    LostResponse,
    BrokerErrors,
    Move,
    BrokerCrash,
    Crash,
    RejectedWrite,
    RejectedBatch,
    Sigterm,
    Rebalance,
    AbortableError,
    GenerationError,
    Outage,
    CrashInCall,
    LostCallResponse,
    Unavailable,
    SlowCall,
    LongOutage,
    Resume,
    ExpiredOffset,
    Gaps,
    BadRecord,
    NoOffset,
    Backlog,
    LeaderChurn,
    Handover,
    Takeover,
    GroupChurn,
    NoFault,
]
"""All fault classes, in the order in which the default cases at one request are run.

If a case has two faults, the report gives the likely cause from the fault that comes first in this list.
"""


def find_class(fault: str) -> type[DeliveryFault]:
    """Return the class that implements ``fault``, an entry of ``--faults`` without the ``@`` and the point.

    For an entry that no class recognizes, this returns `MockAction`, which passes the entry to the mock.
    """
    return next((fault_class for fault_class in FAULTS if fault_class.recognizes(fault)), MockAction)


def list_own_classes() -> list[type[DeliveryFault]]:
    """Return the fault classes that the mock itself does not implement, and that therefore need real brokers."""
    return [fault_class for fault_class in FAULTS if not issubclass(fault_class, MockAction)]


def list_faults(case: Case) -> list[DeliveryFault]:
    """Return the injections of a case as instances of their classes."""
    return [find_class(injection.fault)(*injection) for injection in case]


def describe_case(case: Case) -> str:
    """Return what a case does, in plain words."""
    return ", and ".join(fault.describe() for fault in list_faults(case))


def sort_faults(case: Case) -> list[DeliveryFault]:
    """Return the faults of a case in the order of `FAULTS`, without any whose class is not listed there."""
    faults = list_faults(case)
    return [fault for fault_class in FAULTS for fault in faults if type(fault) is fault_class]

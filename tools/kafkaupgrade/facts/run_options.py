"""The operator's choices for carrying out a plan."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from kafkaupgrade.facts.gate_terms import DEFAULT_STATE_FILE, DEFAULT_WAIT_S

ACCEPT_FORMS = (
    "incomplete, quorum, offline=TOPICS, under-min-isr=TOPICS, edit=CONFIGS, change=CONFIGS, risk=NAMES, "
    "listener=NAMES, verify=WHEN, recovering=NODES, restarted=NODES, new-directory=NODES, older-loss=NODES or "
    "data-loss=NODES"
)
COMMAND_PLACEHOLDERS = ("node_id", "host", "roles", "release")
RECOVERING = "recovering"
"""The kind of ``--accept`` that lets a run restart a broker which may be recovering."""
RESTORE_LEADERS = "restore"
KEEP_LEADERS = "keep"
LEADER_CHOICES = (RESTORE_LEADERS, KEEP_LEADERS)
_DEFAULT_STABLE_FOR_S = 30


@dataclass(frozen=True, kw_only=True)
class RunOptions:
    """The options of ``kafka-upgrade apply`` that describe neither the goal nor the connection."""

    state_file: str | Path = DEFAULT_STATE_FILE
    dry_run: bool = False
    finalize: bool = False
    """Whether to pass the irreversible steps that the run reaches before it restarts a node."""
    accept: Collection[str] = ()
    """The values of ``--accept``."""
    hosts: Mapping[int, str] = field(default_factory=dict)
    """The hosts that replace the advertised ones, by node id."""
    command_waits: bool = False
    """Whether the restart returns only once the new process has started, so that Kafka need not show that."""
    confirm_snapshots: bool = False
    """Whether each node has the snapshot that an earlier run asked for."""
    replan: bool = False
    """Whether the present plan replaces the one that an earlier run approved."""
    wait_s: float = DEFAULT_WAIT_S
    stable_for_s: float = _DEFAULT_STABLE_FOR_S
    """How long the cluster must stay healthy after each restart, and before each irreversible step."""
    leaders: str | None = None
    """``restore`` or ``keep``: whether a restarted broker gets back the partitions that it led.

    By default it does if Kafka would rebalance by itself, unless `limits_watch` leaves no time for the probe.
    """
    max_nodes: int | None = None
    """After how many nodes the run pauses."""
    max_time_s: float | None = None
    """After how many seconds the run begins no further restart, and pauses."""

    def limits_watch(self, seconds: float) -> bool:
        """Return whether the operator has asked for a shorter watch than this, and than the default."""
        return self.stable_for_s < min(seconds, _DEFAULT_STABLE_FOR_S)

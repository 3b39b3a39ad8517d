"""Checks the release, configs, data, rack and listeners of a verified node that has restarted between two runs."""

from __future__ import annotations

from typing import Any

from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.records import NodeAccount
from kafkaupgrade.rollout.verification.change_check import find_later_release
from kafkaupgrade.rollout.verification.check import Check, RestartedNode
from kafkaupgrade.rollout.verification.check_table import CHECKS
from kafkaupgrade.rollout.verification.config_check import ConfigCheck
from kafkaupgrade.rollout.verification.data_check import DataCheck
from kafkaupgrade.rollout.verification.first_offset_check import FirstOffsetCheck
from kafkaupgrade.rollout.verification.listener_check import ListenerCheck
from kafkaupgrade.rollout.verification.sequence import open_account

_URGENT_CHECKS = (ConfigCheck, DataCheck, FirstOffsetCheck)
"""These find what costs records, and run with or without a record."""


class Recheck:
    """The check of the process that runs in these facts. Its methods raise ``StepError``."""

    def __init__(self, context: RunContext, facts: ClusterFacts, node_id: int) -> None:
        self._context = context
        self.facts = facts
        self.node_id = node_id
        self._process = context.identify_process(facts, node_id)
        evidence = self._account.evidence
        self._node = RestartedNode(context, node_id, evidence, self._compare_early)
        self._coverage = self._node.coverage
        self._urgent: list[Check[Any]] = [check(self._node) for check in _URGENT_CHECKS]
        self._others = [check(self._node) for check in CHECKS if check not in _URGENT_CHECKS and check.name in evidence]

    @property
    def _account(self) -> NodeAccount:
        return self._context.state.accounts[self.node_id]

    async def compare_urgently(self) -> None:
        """Compare the configs, the data and the release, which needs no other node to recover."""
        for check in self._urgent:
            await check.compare(self.facts)
        self._compare_release()

    async def _compare_early(self, facts: ClusterFacts) -> None:
        for check in (*self._urgent, *self._others):
            await check.compare_early(facts)

    def _compare_release(self) -> None:
        release = self._process.release
        verified_release = self._account.release
        if failure := find_later_release(self._context, self.node_id, release, verified_release):
            raise failure
        if release is None or verified_release is None:
            self._coverage.add_gap("its release", "the node has not shown it")
        elif release == verified_release:
            self._coverage.add("release")
        else:
            self._coverage.add_gap("its release", f"it has changed from {verified_release} to {release}")
            if not is_since(release, verified_release):
                # This is a rollback, so the plan upgrades the node again.
                message = f"It runs Kafka {release} instead of {verified_release}."
                self._context.emit(EventKind.NOTICE, message, self.node_id)

    async def finish(self) -> NodeAccount:
        """Make the other comparisons, and return the node's account with this process."""
        coverage = self._coverage
        earlier = self._account
        if DataCheck.name not in earlier.evidence:
            coverage.add_gap("the directories of its new process", "they were not recorded", is_lasting=True)
        if ListenerCheck.name not in earlier.evidence:
            coverage.add_gap("the listeners of its new process", "they were not recorded", is_lasting=True)
        for check in self._others:
            await check.compare(self.facts)
        if coverage.verified:
            message = f"Checked its new process. {coverage.describe()}"
            self._context.emit(EventKind.NOTICE, message, self.node_id)

        account = open_account(self._node, self.facts, self._process.narrow(), [*self._urgent, *self._others])
        return account.add_gaps(*earlier.gaps, *coverage.gaps)

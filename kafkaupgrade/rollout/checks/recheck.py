"""Checks the release, directories and listeners of a verified node that has restarted between two runs.

Its configs are not compared, since the operator may have restarted it in order to change one.
"""

from __future__ import annotations

from kafkaproto.protocol.releases import is_since
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.checks.change_check import find_later_release
from kafkaupgrade.rollout.checks.coverage import Coverage
from kafkaupgrade.rollout.checks.data_check import DataCheck
from kafkaupgrade.rollout.checks.listener_check import ListenerCheck
from kafkaupgrade.rollout.checks.verification import open_account
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.state.records import NodeAccount


class Recheck:
    """The check of the process that runs in these facts. Its methods raise ``StepError``."""

    def __init__(self, context: RunContext, facts: ClusterFacts, node_id: int) -> None:
        self._context = context
        self.facts = facts
        self.node_id = node_id
        self._coverage = Coverage()
        self._process = context.identify_process(facts, node_id)
        evidence = self._account.evidence
        self._data = DataCheck(context, node_id, evidence, self._coverage)
        self._listeners = ListenerCheck(context, node_id, evidence.listeners if evidence else {}, self._coverage)

    @property
    def _account(self) -> NodeAccount:
        return self._context.state.accounts[self.node_id]

    async def compare_registration(self) -> None:
        """Compare the directories and the release, which needs no wait."""
        member = self._context.find_member(self.facts, self.node_id)
        if member is not None and member.broker is not None:
            await self._data.compare(self.facts, on_round=None)
        self._compare_release()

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
        """Compare the listeners, and return the node's account with this process."""
        coverage = self._coverage
        earlier = self._account
        if earlier.evidence is None:
            coverage.add_gap("the directories of its new process", "they were not recorded")
        if earlier.evidence is None or not earlier.evidence.listeners:
            coverage.add_gap("the listeners of its new process", "they were not recorded")
        else:
            await self._listeners.compare(self._data.compare_early, may_lack_listeners=False)
        if coverage.verified:
            message = f"Checked its new process, without comparing its configs. {coverage.describe()}"
            self._context.emit(EventKind.NOTICE, message, self.node_id)

        account = open_account(self._context, self.facts, self.node_id, self._process.narrow(), self._listeners)
        return account.add_gaps(*earlier.gaps, *coverage.gaps)

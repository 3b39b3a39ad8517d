"""Decides whether a client behaved correctly under a fault, by comparing its run with two runs without faults.

A *case* is one or more faults, each injected at a particular request. A *run* is one execution of the client under
test.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.admin.cluster_state import Comparison, State, omit_partitions, wait_until_fenced
from everyfault.admin.item_errors import has_error, only_validates
from everyfault.admin.offline_partitions import list_offline_partitions
from everyfault.admin.output_comparison import OutputComparison, StableLines
from everyfault.cases.broker_apis import LEADER_APIS
from everyfault.cases.outcomes import Outcome
from everyfault.report.results import Result
from kafkaproto.common.wording import format_count
from mockcontroller.embedded.json_views import request_shape
from mockcontroller.options.api_names import is_metadata_write

if TYPE_CHECKING:
    from everyfault.admin.client_runs import ClientRun, ClientRunner
    from everyfault.cases.points import Case
    from everyfault.process.client_under_test import AnyCluster
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.node.cluster import Cluster

_FAILURES = frozenset({Outcome.CLEAN_FAILURE, Outcome.HALF_DONE, Outcome.FALSE_FAILURE})


class Judge:
    """Classifies the runs with faults.

    ``first`` and ``second`` are the runs without faults. Some verdicts need another run of the ``client``.
    ``compare_output`` is as in `AdminSettings`.
    """

    def __init__(self, client: ClientRunner, first: ClientRun, second: ClientRun, compare_output: bool | None) -> None:
        self.comparison = Comparison(first.after, second.after)
        comparison_class = OutputComparison if compare_output else StableLines
        self.outputs = comparison_class(first.output_lines, second.output_lines)
        self._compare_output = compare_output
        self._client = client
        self._initial_state = first.before
        self._expected_state = first.after
        self._baseline_requests = first.requests
        self._has_written = any(map(_is_accepted_write, first.requests))
        changed_records = (first.after - first.before) + (first.before - first.after)
        self.changed_values = " ".join(value for record in changed_records for _, value in record.fields)
        """The fields of the records that the client changes without faults, as JSON."""
        # The output of a function that returns nothing is the line "None".
        self.has_output = list(first.output_lines) not in ([], ["None"])

    @property
    def changes_state(self) -> bool:
        """Whether the client changes the cluster when no fault interferes."""
        return not self.comparison.are_equal(self._initial_state, self._expected_state)

    def compares_output(self, case: Case) -> bool:
        """Whether the output is judged in this case.

        By default it is judged only if neither the client nor the faults change the cluster, since a correct client
        then has the same to say as without faults. A client that undoes its own writes does change the cluster.
        """
        if self._compare_output is not None:
            return self._compare_output
        return not self.changes_state and not self._has_written and all(injection.only_drops for injection in case)

    def describe_output_limits(self, cases: Sequence[Case]) -> Iterator[str]:
        """Yield a sentence on what the default comparison leaves unjudged, if it applies to any of these cases."""
        if (
            not isinstance(self.outputs, StableLines)
            or not self.has_output
            or not any(map(self.compares_output, cases))
        ):
            return
        if self.outputs.is_empty:
            yield "the runs without faults share no line of output; print what varies to standard error"
            return
        text = "the client changes no state; its output was judged only after a lost request or response"
        if count := self.outputs.unstable_count:
            text += f", without {format_count(count, 'line')} that the runs without faults do not share"
        yield f"{text}, and ignoring numbers; see --compare-output and --no-compare-output"

    def judges_output(self, cases: Sequence[Case]) -> bool:
        """Whether the output is judged in any of these cases. Without a stable line, the default cannot judge it."""
        if isinstance(self.outputs, StableLines) and self.outputs.is_empty and self.has_output:
            return False
        return any(map(self.compares_output, cases))

    async def judge(self, case: Case, cluster: AnyCluster, run: ClientRun, *, all_triggered: bool) -> Result:
        """Return the result of one run. The case's faults must have been removed from the cluster."""
        killed = any(injection.kills for injection in case)
        is_permanent = any(injection.is_permanent for injection in case)
        requests = [request_shape(offset, request) for offset, request in enumerate(run.requests)]
        difference = self.comparison.difference(run.after, self._expected_state, killed=killed)
        outcome = self._classify(run, killed=killed) if all_triggered else Outcome.NOT_MET
        result = Result(
            case,
            outcome,
            wrong=0,
            tries=1,
            exit=run.result.exit,
            output=run.result.output,
            requests=requests,
            difference=difference,
        )
        if outcome is Outcome.SAME:
            if self.compares_output(case):
                result = await self._judge_output(cluster, run, result)
            is_untested = result.right and self._has_rejected_idle_item(case, run)
            return result._replace(outcome=Outcome.NOT_MET) if is_untested else result
        # No retry overcomes a permanent fault, so the client is right to fail without changing anything.
        is_correct_failure = outcome is Outcome.CLEAN_FAILURE and is_permanent
        # Kafka applies the other items of the request, so the client cannot avoid a partial change.
        reports_item = outcome in _FAILURES and any(injection.rejects_item for injection in case)
        if outcome is Outcome.NOT_MET or is_correct_failure or reports_item:
            return result
        return await self._judge_failure(cluster, run, result, killed=killed)

    def _has_rejected_idle_item(self, case: Case, run: ClientRun) -> bool:
        """Whether ``item-error`` has hit an item that changes nothing, given that the run has the expected state.

        That is so if the client has not repeated the write. The run then does not show whether it noticed the error.
        """
        sent = Counter(request.api for request in run.requests)
        usual = Counter(request.api for request in self._baseline_requests)
        apis = [injection.point.api for injection in case if injection.rejects_item]
        return any(sent[api] <= usual[api] for api in apis)

    async def _judge_output(self, cluster: AnyCluster, run: ClientRun, result: Result) -> Result:
        """Return ``result`` if the client's output is correct, or else a copy with the outcome ``wrong-output``.

        The output is correct if it matches the baseline. It is also correct if it matches a rerun without faults on the
        same cluster, since the fault may have changed what the client should print, such as the leader.
        """
        if self.outputs.matches(run.output_lines):
            return result
        if self._can_rerun_as_reference(cluster.cluster):
            await wait_until_fenced(cluster.cluster)
            rerun = await self._client.run(cluster, earlier=run.requests, reads_output=True)
            # A rerun that reached no node, for example because its bootstrap node is dead, would print the same wrong
            # output as the judged run. So such a rerun is no reference.
            is_reference = rerun.result.exit == 0 and _got_response(rerun)
            if is_reference:
                comparison = type(self.outputs)(*self.outputs.references, rerun.output_lines)
                if comparison.matches(run.output_lines):
                    return result
        difference = self.outputs.difference(run.output_lines)
        return result._replace(outcome=Outcome.WRONG_OUTPUT, wrong=1, difference=difference)

    def _can_rerun_as_reference(self, cluster: Cluster) -> bool:
        """Whether the output of a rerun on this cluster can serve as the reference for the run with the fault.

        A rerun cannot if the client changes the cluster, or if the client reads a partition that is now offline.
        """
        reads = [request for request in self._baseline_requests if request.api in LEADER_APIS]
        return not self.changes_state and not list_offline_partitions(cluster, reads)

    async def _judge_failure(self, cluster: AnyCluster, run: ClientRun, result: Result, *, killed: bool) -> Result:
        """Run the client again without faults, and decide whether the failure is the client's."""
        offline = list_offline_partitions(cluster.cluster, [*self._baseline_requests, *run.requests])
        rerun = await self._client.run(cluster, earlier=run.requests)
        reached_expected_state = self.comparison.are_equal(rerun.after, self._expected_state, killed=killed)
        result = result._replace(rerun=reached_expected_state, rerun_exit=rerun.result.exit)
        rerun_succeeds = reached_expected_state and rerun.result.exit == 0
        if offline and self._is_explained_by(offline, run, rerun_succeeds=rerun_succeeds):
            return result._replace(offline=[f"{topic}-{index}" for topic, index in offline])
        return result._replace(wrong=1)

    def _is_explained_by(self, offline: Sequence[tuple[str, int]], run: ClientRun, *, rerun_succeeds: bool) -> bool:
        """Whether these offline partitions can be the cause of the run's outcome."""
        if run.result.exit == 0:
            # A client that reports success must have made every change outside the offline partitions.
            actual = omit_partitions(run.after, offline)
            expected = omit_partitions(self._expected_state, offline)
            return self.comparison.are_equal(actual, expected, killed=True)
        # A rerun that does all the work shows that the client does not need the offline partitions.
        is_unchanged = self.comparison.are_equal(run.after, self._initial_state, killed=True)
        return not (is_unchanged and rerun_succeeds)

    def _classify(self, run: ClientRun, *, killed: bool) -> Outcome:
        def ended_in(state: State) -> bool:
            return self.comparison.are_equal(run.after, state, killed=killed)

        if run.result.exit is None:
            return Outcome.HUNG
        if run.result.exit == 0:
            return Outcome.SAME if ended_in(self._expected_state) else Outcome.FALSE_SUCCESS
        # The initial state is checked first, because for a client that only reads, it is also the expected state.
        if ended_in(self._initial_state):
            return Outcome.CLEAN_FAILURE
        return Outcome.FALSE_FAILURE if ended_in(self._expected_state) else Outcome.HALF_DONE


def _is_accepted_write(request: ReceivedRequest) -> bool:
    return is_metadata_write(request.api) and not only_validates(request) and not has_error(request)


def _got_response(run: ClientRun) -> bool:
    return any(request.completion and request.completion.outcome is not None for request in run.requests)

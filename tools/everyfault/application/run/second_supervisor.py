"""Runs the second instance beside the first, and restarts it as a supervisor would."""

from __future__ import annotations

import trio

from everyfault.application.kafka.coordinators import remove_members
from everyfault.application.observe.second_connections import SecondConnections
from everyfault.application.run.open_transactions import record_open_transactions
from everyfault.application.run.run_context import RunContext, list_application_requests
from everyfault.process.client_result import describe_exit


async def supervise_second(run: RunContext, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
    """Run and restart the second instance until it is stopped or has no restart left.

    Raises the errors of ``DirectClient``.
    """
    second = run.state.second
    with second.keep_up():
        task_status.started()
        restarts = run.restarts
        while True:
            await _run_process(run)
            if not second.is_stopping and not await run.excuses_exit(instance=2):
                restarts -= 1
            if second.is_stopping or restarts < 0:
                break


async def _run_process(run: RunContext) -> None:
    second = run.state.second
    process = second.begin_process()
    connections = SecondConnections(process.list_ports)
    run.traffic.second = connections
    run.state.record_intervention("starts the second instance, whose requests are shown too", is_marked=True)
    result = await run.workspace.run(run.application.command, process, keeps_stdout=run.outputs.is_printed, instance=2)
    connections.is_running = False
    second.end_process(result)
    if not second.is_stopping:
        run.state.record_intervention(f"sees that the second instance {describe_exit(result)}")
    earlier_requests = [request for attempt in run.state.attempts for request in attempt.requests]
    all_requests = [*earlier_requests, *list_application_requests(run.mock)]
    requests = [request for request in all_requests if connections.owns(request.peer)]
    await record_open_transactions(run, requests)
    if await remove_members(run.client, requests, is_alone=False):
        run.state.record_intervention("removes the second instance from its group")

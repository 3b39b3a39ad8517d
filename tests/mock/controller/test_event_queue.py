"""Tests the queue that orders a controller's work. It is idle only while it runs and waits for an event."""

from __future__ import annotations

from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

from mockcontroller.controller.event_queue import EventQueue


def do_nothing() -> None:
    pass


@asynccontextmanager
async def running(queue: EventQueue):
    """Run the queue, and enter the block once it has executed the events that it already holds."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(queue.run, do_nothing)
        await trio.testing.wait_all_tasks_blocked()
        yield
        nursery.cancel_scope.cancel()


def test_queue_is_not_idle_before_it_runs() -> None:
    assert not EventQueue().idle


async def test_event_that_was_queued_before_the_start_is_executed() -> None:
    executed: list[str] = []
    queue = EventQueue()
    queue.put(lambda: executed.append("early"))
    async with running(queue):
        assert queue.idle is True
        assert executed == ["early"]


async def test_queue_is_busy_until_it_has_executed_its_events_in_order() -> None:
    executed: list[str] = []
    queue = EventQueue()
    async with running(queue):
        queue.put(lambda: executed.append("first"))
        queue.put(lambda: executed.append("second"))
        assert queue.idle is False
        assert executed == []

        await trio.testing.wait_all_tasks_blocked()
        assert queue.idle is True
        assert executed == ["first", "second"]


async def test_stopped_queue_is_not_idle_and_rejects_events() -> None:
    queue = EventQueue()
    async with running(queue):
        pass
    assert not queue.idle
    with pytest.raises(trio.ClosedResourceError):
        queue.put(do_nothing)


async def test_starting_a_background_task_raises_nothing_at_any_turn_of_the_stop():
    async def return_at_once():
        pass

    # Trio orders the tasks of each turn at random.
    for attempt in range(50):
        queue = EventQueue()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(queue.run, lambda: None)
            await trio.testing.wait_all_tasks_blocked()
            queue.start_soon(trio.sleep_forever)
            nursery.cancel_scope.cancel()
            for _ in range(attempt % 5):
                await trio.lowlevel.cancel_shielded_checkpoint()

            queue.start_soon(return_at_once)

        assert not queue.idle

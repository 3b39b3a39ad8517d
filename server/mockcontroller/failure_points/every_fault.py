"""``every_fault``: tries a function of a program, such as a test, with every fault at each of its requests.

def unregister(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.unregister_controller(9990)

report = every_fault(unregister, register=["9990=4.0"])
assert not report.wrong, report
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Unpack

import trio

from kafkaproto.event_loops import require_trio
from mockcontroller.failure_points.client_under_test import Function
from mockcontroller.failure_points.redaction import Redactor
from mockcontroller.failure_points.runner import Settings, run_every_fault
from mockcontroller.options.scenario import with_scenario
from mockcontroller.options.table import CLIENT_OPTIONS, OPTIONS, OptionError, Scope, default_of

if TYPE_CHECKING:
    from mockcontroller.failure_points.report import Report
    from mockcontroller.options.typed import ClusterOptions

    class EveryFaultOptions(ClusterOptions, total=False):
        """How it is tried, and the options of the mock."""

        release: str
        behaviour: str
        faults: str
        timeout: float
        jobs: int
        repeat: int
        pairs: int
        compare_output: bool
        setup: Callable[[Any], object]


TYPICAL_IDS = (3000, 3001, 3002)

SETTINGS = Settings._fields
"""The runner's options. All others are the mock's."""

_OF_EACH_CASE = frozenset({"fault", "data_dir", "listen", "advertise", "broker_advertise", "node_id", "tls_dir"})
USABLE = {
    name: option
    for name, option in OPTIONS.items()
    if name not in _OF_EACH_CASE
    and option.scope is not Scope.PROCESS
    and (option.scope is not Scope.STORAGE or name in ("from_", "from_controller", "schemas", *CLIENT_OPTIONS))
}
"""The mock's options that make sense here: each case has clusters of its own, in memory, and faults of its own."""


def every_fault(function: Callable[[Any], object], **options: Unpack[EveryFaultOptions]) -> Report:
    """Call the function once for each fault at each of its requests, and report the failures.

    It gets a `MockCluster`, and fails by raising an error. A trio function gets an `AsyncMockCluster`. An asyncio
    function gets a `MockCluster`, and an event loop of its own for each run.

    ``faults``, ``timeout``, ``jobs``, ``repeat`` and ``pairs`` are as on the command line; ``jobs=1`` is for a
    function that can't run in several threads. All other options are the mock's. Without ``nodes`` there are three of
    that release and behaviour. ``setup`` is a function of the same kind; it runs once, and every run starts with its
    changes. ``compare_output`` also judges the function's return value.

    Raises `OptionError`, a ValueError, for a bad option, and `BaselineFailedError` if the function fails without any
    fault.
    """

    async def run() -> Report:
        return await aevery_fault(function, **options)

    return trio.run(run)


async def aevery_fault(function: Callable[[Any], object], **options: Unpack[EveryFaultOptions]) -> Report:
    """Like `every_fault`, in the trio run that calls it."""
    require_trio("aevery_fault()", "`await asyncio.to_thread(every_fault, ...)`")
    given: dict[str, Any] = {**options}
    settings = Settings(**{name: given.pop(name) for name in SETTINGS if given.get(name) is not None})
    setup = given.pop("setup", None)
    if setup is not None and not callable(setup):
        raise OptionError("setup: expected a function that takes the mock")
    of_mock = mock_options(given)
    preparation = None if setup is None else Function(setup)
    report = await run_every_fault(Function(function), of_mock, settings, setup=preparation)
    return Redactor(of_mock).report(report)


def mock_options(said: Mapping[str, Any]) -> dict[str, Any]:
    """The options of the clusters: of three nodes, unless others are named. `OptionError` for one without use."""
    found = {name: value for name, value in with_scenario(said).items() if value is not None and name != "scenario"}
    for name in found:
        if name in OPTIONS and name not in USABLE:
            raise OptionError(f"{OPTIONS[name].flag}: not possible with every-fault, which sets that for each case")
    own = [str(found.pop(name, default_of(name))) for name in ("release", "behaviour")]
    return {"nodes": ",".join("/".join((f"{node_id}={own[0]}", own[1])) for node_id in TYPICAL_IDS), **found}

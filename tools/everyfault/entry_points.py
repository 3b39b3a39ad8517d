"""``every_fault``: tries a function of a program, such as a test, with every fault at each of its requests.

def unregister(mock):
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.unregister_controller(9990)

report = every_fault(unregister, register=["9990=4.0"])
assert not report.wrong, report
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from os import PathLike
from typing import TYPE_CHECKING, Any, Unpack

import trio

from everyfault.application.model.settings import REPEATED_SETTINGS, SERVICE_BROKER_COUNT
from everyfault.cases.errors import BaselineFailedError
from everyfault.modes import (
    SETTING_DEFAULTS,
    TRIAL_ERRORS,
    build_redactor,
    build_settings,
    build_setup,
    list_commands,
    run_trial,
)
from everyfault.process.client_under_test import ClientUnderTest, Command, Function
from everyfault.process.commands import build_client, has_fixed_address, read_words
from everyfault.report.monitor import Monitor
from everyfault.rerun_commands import format_arguments, format_rerun_commands
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.event_loops import require_trio
from mockcontroller.options.scenario import with_scenario
from mockcontroller.options.table import CLIENT_OPTIONS, GROUPS, OPTIONS, Option, Scope, check, default_of

if TYPE_CHECKING:
    from everyfault.report.results import Report
    from mockcontroller.options.typed import ClusterOptions

    class EveryFaultOptions(ClusterOptions, total=False):
        """The options of the runner and of the mock."""

        release: str
        behaviour: str
        faults: str
        timeout: float
        jobs: int
        repeat: int
        pairs: int
        fail_fast: bool
        compare_output: bool | None
        setup: Callable[[Any], object] | Sequence[str]
        exactly_once: bool
        input: str | PathLike[str]
        input_format: str
        compare: str
        compare_pattern: str
        restarts: int
        ordered: bool
        keys: int
        key_separator: str
        service: bool
        quiet_time: float
        input_topic: str | Sequence[str]
        output_topic: str | Sequence[str]
        output_command: str | Sequence[str]
        fail_on: str | Sequence[str]
        accept_risk: str | Sequence[str]
        dependency: str | Sequence[str]
        output_http: str
        input_command: str | Sequence[str]
        instances: int
        invent_records: bool


# pytest would show the arguments of these frames, and so the user's command line.
__tracebackhide__ = True

TYPICAL_IDS = (3000, 3001, 3002)

SETTINGS = tuple(SETTING_DEFAULTS)
"""The names of the options that configure every-fault itself. All other options configure the mock cluster."""

_PER_CASE_OPTIONS = frozenset({"fault", "data_dir", "listen", "advertise", "broker_advertise", "node_id", "tls_dir"})
_REAL_NODE_OPTIONS = frozenset(option.name for option in GROUPS["real nodes"])
_COPY_OPTIONS = frozenset({"from_", "from_controller", "schemas", *CLIENT_OPTIONS})


def _is_usable(name: str, option: Option) -> bool:
    """Whether every-fault accepts this option of the mock.

    Each cluster exists only in memory, serves one case, and has only the faults of that case. Options that conflict
    with that, such as ``data_dir`` or ``fault``, are not accepted.
    """
    if name in _PER_CASE_OPTIONS | _REAL_NODE_OPTIONS or option.scope is Scope.PROCESS:
        return False
    return option.scope is not Scope.STORAGE or name in _COPY_OPTIONS


USABLE = {name: option for name, option in OPTIONS.items() if _is_usable(name, option)}
"""The mock's options that ``every-fault`` accepts."""


def every_fault(function: Callable[[Any], object] | Sequence[str], **options: Unpack[EveryFaultOptions]) -> Report:
    """Call the function once for each fault at each of its requests, and report the failures.

    The function gets a `MockCluster` as its argument, and fails by raising an error. A trio function gets an
    `AsyncMockCluster`. An asyncio function gets a `MockCluster`, and an event loop of its own for each run.

    ``faults``, ``timeout``, ``jobs``, ``repeat`` and ``pairs`` are as on the command line. Use ``jobs=1`` for a
    function that can't run in several threads. ``setup`` is a function of the same kind as ``function``. The setup runs
    once, and every run starts with its changes. The output of a function is its return value.
    ``compare_output=True`` stands for ``--compare-output``, and ``False`` for ``--no-compare-output``.
    ``fail_fast`` ends the trial after the first wrong case, and allows only one invocation of a function at a time.

    All other options configure the mock cluster. Without ``nodes``, the cluster has three nodes with the given
    ``release`` and ``behaviour``.

    ``function`` and ``setup`` may also be a command, given as a list of arguments with the same placeholders as on the
    command line. ``real_brokers`` needs a command, and checks whether that command loses or duplicates records. The
    command line's options for applications then apply, such as ``service``, ``input_topic``, ``output_command`` and
    ``exactly_once``. ``service`` implies ``real_brokers=2``. The report's ``failing_risks`` are the risks that fail by
    default or that ``fail_on`` names, except for those of ``accept_risk``.

    Raises `OptionError`, a ValueError, for a bad option, and `BaselineFailedError` if the function fails without any
    fault. `BaselineFailedError` is also raised if no case is wrong, but no fault triggered, or with real brokers the
    cluster failed.

    Raises TimeoutError if the cluster is still changing 10 s after an election was due.

    Whether an async function needs trio or asyncio is detected by running it in one library, and switching to the other
    if the error shows that the library was wrong. If the function catches that error, or makes a blocking call to the
    mock before the error occurs, pass ``lambda mock: asyncio.run(function(mock))``.
    """

    async def run() -> Report:
        return await aevery_fault(function, **options)

    return trio.run(run)


async def aevery_fault(
    function: Callable[[Any], object] | Sequence[str], **options: Unpack[EveryFaultOptions]
) -> Report:
    """The async form of `every_fault`, for code that already runs in trio, with the same arguments and report."""
    require_trio("aevery_fault()", "`await asyncio.to_thread(every_fault, ...)`")
    try:
        return await _run_with_keywords(function, options)
    except (*TRIAL_ERRORS, OptionError) as error:
        # The traceback is dropped, because pytest would print the arguments of its frames.
        raise error.with_traceback(None) from None


async def _run_with_keywords(function: Callable[[Any], object] | Sequence[str], options: Mapping[str, Any]) -> Report:
    remaining_options: dict[str, Any] = {**options}
    runner_options = {}
    for name in SETTINGS:
        if remaining_options.get(name) is not None:
            runner_options[name] = remaining_options.pop(name)
    for name in REPEATED_SETTINGS:
        if isinstance(runner_options.get(name), str):
            runner_options[name] = [runner_options[name]]
    setup = remaining_options.pop("setup", None)
    remaining_options = add_real_brokers(remaining_options, runner_options)
    given_options = mock_options(remaining_options)
    settings = build_settings(runner_options, given_options)
    build_command = partial(build_client, options=given_options)
    client = _build_client("function", function, build_command)
    setup_client = None
    if setup is not None:
        setup_client = _build_client("setup", setup, lambda words: build_setup(words, client, settings))
    commands = list_commands(client, setup_client, settings)
    cluster_options = mock_options(add_broker_listener(remaining_options, commands))
    check(cluster_options)
    redactor = build_redactor(cluster_options, commands)
    try:
        with redactor.output_secrets.activate():
            report = await run_trial(client, cluster_options, settings, Monitor(), setup_client)
    except (*TRIAL_ERRORS, OptionError) as error:
        error.args = tuple(redactor.text(part) if isinstance(part, str) else part for part in error.args)
        raise

    report = redactor.report(report)._replace(is_function=isinstance(client, Function))
    if isinstance(client, Command) and not callable(setup):
        own_arguments = [redactor.text(argument) for argument in format_arguments(options)]
        command = [redactor.text(word) for word in client.words]
        report = report._replace(commands=format_rerun_commands(report, own_arguments, command))
    if report.error is not None and not report.wrong:
        raise BaselineFailedError(f"{report.error}\n{report}")
    return report


def _build_client(name: str, value: object, build_command: Callable[[list[str]], Command]) -> ClientUnderTest:
    if callable(value):
        return Function(value)
    if (words := read_words(value)) is not None:
        return build_command(words)
    raise OptionError(f"{name}: expected a function that takes the mock, or a command as a list of strings")


def add_real_brokers(options: Mapping[str, Any], settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the mock's options, with a default for ``real_brokers`` if ``service`` is set and they have no value."""
    if settings.get("service") and with_scenario(options).get("real_brokers") is None:
        return {**options, "real_brokers": SERVICE_BROKER_COUNT}
    return dict(options)


def add_broker_listener(options: Mapping[str, Any], commands: Sequence[Command]) -> dict[str, Any]:
    """Return the options, with a broker listener on a free port if a command needs one and the options have none."""
    has_placeholder = [command.wants_broker for command in commands]
    relies_on_address = has_fixed_address(with_scenario(options)) and not all(has_placeholder)
    if any(has_placeholder) and not relies_on_address:
        return {"broker_listen": "127.0.0.1:0", **options}
    return dict(options)


def mock_options(user_options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options for the cluster of each case, given the options that the user has passed.

    The cluster has three nodes by default. Raises `OptionError` for an option that every-fault does not accept.
    """
    merged = with_scenario(user_options)
    options = {name: value for name, value in merged.items() if value is not None and name != "scenario"}
    for name in options:
        if name in OPTIONS and name not in USABLE:
            raise OptionError(f"{OPTIONS[name].flag}: not possible with every-fault, which sets that for each case")
    release = options.pop("release", default_of("release"))
    default_nodes = ",".join(f"{node_id}={release}" for node_id in TYPICAL_IDS)
    return {"nodes": default_nodes, **options}

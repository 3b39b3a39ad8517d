"""``kafkaproto check-fork``: test a server's API key 94 on a disposable cluster."""

from __future__ import annotations

import argparse
from collections import Counter
from contextlib import AsyncExitStack
from functools import partial

from kafkaproto.sets import SchemaSet
from kafkaproto.tools.arguments import FAILURE
from kafkaproto.tools.connection_options import add_command_config, add_connect_to
from kafkaproto.tools.inspect.usage import TOOL
from kafkaproto.tools.output_format import one_line
from kafkaproto.tools.runner import SUCCESS, client_arguments, load_config, read_config, run_tool

_EPILOG = """\
This changes the cluster for good: it registers and removes a controller, raises one feature by one level, and tries to
remove a voter's registration. Never run it on a cluster that you need.

It needs ALTER, DESCRIBE and CLUSTER_ACTION on the cluster. Exit code: 0 no check failed, 1 a check failed, the
run was interrupted or the cluster could not be read, 2 invalid arguments."""


def add_check_fork(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``check-fork``."""
    parser.epilog = _EPILOG
    parser.add_argument(
        "--bootstrap-controller", required=True, metavar="HOST:PORT,...", help="controllers to connect to first"
    )
    parser.add_argument(
        "--disposable-cluster-id",
        dest="expect_cluster_id",
        required=True,
        metavar="ID",
        help="the id of the cluster, which confirms that it may be changed; if it begins with a dash, join it with =",
    )
    add_command_config(parser)
    parser.add_argument(
        "--unauthorized-config", metavar="FILE", help="client properties of a principal without ALTER on the cluster"
    )
    add_connect_to(parser)
    parser.set_defaults(command=_check_fork, bootstrap_server=None)


def _check_fork(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    return run_tool(TOOL, partial(_run_checks, arguments, schemas))


async def _run_checks(arguments: argparse.Namespace, schemas: SchemaSet) -> int:
    """Run all checks, print each result and the totals, and return the exit code."""
    from kafkaproto.client import ClientConfig
    from kafkaproto.client.observer import MetadataObserver
    from kafkaproto.tools.inspect.fork_checks import ForkChecks, Status

    def create_client(config: ClientConfig) -> MetadataObserver:
        return MetadataObserver(**client_arguments(arguments, config, TOOL), schema_set=schemas)

    counts: Counter[Status] = Counter()
    async with AsyncExitStack() as clients:
        reader = await clients.enter_async_context(create_client(load_config(arguments, TOOL)))
        unauthorized = None
        if arguments.unauthorized_config is not None:
            config = read_config(arguments.unauthorized_config, TOOL)
            unauthorized = await clients.enter_async_context(create_client(config))

        checks = await ForkChecks.prepare(reader, unauthorized)
        async for result in checks.run():
            counts[result.status] += 1
            print(f"{result.status.value:<12} {result.name}: {one_line(result.detail)}", flush=True)

    not_checked = counts[Status.NOT_CHECKED] + counts[Status.INTERRUPTED]
    print(f"{counts[Status.PASSED]} passed, {counts[Status.FAILED]} failed, {not_checked} not checked")
    if counts[Status.FAILED] or counts[Status.INTERRUPTED]:
        return FAILURE
    return SUCCESS

"""A mock of Kafka's active KRaft controller, for real clients and real nodes.

``running`` and ``arunning`` embed one in synchronous or trio code, and ``running_cluster`` and ``arunning_cluster`` a
quorum. ``every_fault`` injects each fault at each request of a client, and returns a ``Report``. The pytest
fixtures are in ``mockcontroller.testing.plugin``.
"""

from __future__ import annotations

import typing as _typing

if _typing.TYPE_CHECKING:
    from everyfault.entry_points import aevery_fault as aevery_fault
    from everyfault.entry_points import every_fault as every_fault
    from everyfault.report.results import Report as Report
    from everyfault.report.results import Result as Result
    from mockcontroller.embedded.cluster import AsyncMockCluster as AsyncMockCluster
    from mockcontroller.embedded.cluster import MockCluster as MockCluster
    from mockcontroller.embedded.node import AsyncMockController as AsyncMockController
    from mockcontroller.embedded.node import MockController as MockController
    from mockcontroller.embedded.start import arunning as arunning
    from mockcontroller.embedded.start import arunning_cluster as arunning_cluster
    from mockcontroller.embedded.start import running as running
    from mockcontroller.embedded.start import running_cluster as running_cluster
    from mockcontroller.options.table import MockOnlyError as MockOnlyError
    from mockcontroller.options.typed import ClusterOptions as ClusterOptions
    from mockcontroller.options.typed import MockOptions as MockOptions

_MODULE_BY_NAME = {
    "running": "mockcontroller.embedded.start",
    "arunning": "mockcontroller.embedded.start",
    "running_cluster": "mockcontroller.embedded.start",
    "arunning_cluster": "mockcontroller.embedded.start",
    "every_fault": "everyfault.entry_points",
    "aevery_fault": "everyfault.entry_points",
    "Report": "everyfault.report.results",
    "Result": "everyfault.report.results",
    "MockController": "mockcontroller.embedded.node",
    "AsyncMockController": "mockcontroller.embedded.node",
    "MockCluster": "mockcontroller.embedded.cluster",
    "AsyncMockCluster": "mockcontroller.embedded.cluster",
    "MockOnlyError": "mockcontroller.options.table",
    "MockOptions": "mockcontroller.options.typed",
    "ClusterOptions": "mockcontroller.options.typed",
}

# Hidden from type checkers, which accept any name from a module with __getattr__, and can't compute __all__.
if not _typing.TYPE_CHECKING:
    __all__ = [*_MODULE_BY_NAME]  # noqa: PLE0604

    def __getattr__(name: str) -> object:
        # Every pytest run loads the plugin from this package, so all imports are lazy.
        if name in _MODULE_BY_NAME:
            from importlib import import_module

            return getattr(import_module(_MODULE_BY_NAME[name]), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

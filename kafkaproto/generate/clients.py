"""Writes the admin clients for programs without trio, with every call of the one for trio."""

from __future__ import annotations

import ast
import builtins
import inspect
import textwrap
from collections.abc import Iterator
from types import ModuleType
from typing import Any

from kafkaproto.client.admin import AdminClient

_MODULE = '''"""The admin client for programs {whose}.

    {example}

Written by ``make generate`` from the client for trio, `kafkaproto.client.AdminClient`.
"""

from __future__ import annotations

{imports}


class AdminClient({base}):
    """Like `kafkaproto.client.AdminClient`, for programs {whose}. It works in a thread of its own.

    ``on_retry`` is called in that thread.
    """
{calls}'''


def client_files() -> dict[str, str]:
    """The modules, by their paths in the package."""
    start = 'with AdminClient(bootstrap_controllers="127.0.0.1:9093") as admin:\n        '
    return {
        "client/blocking.py": _module(
            "Blocking", "without async code", f"{start}print(admin.describe_cluster().cluster_id)"
        ),
        "client/asyncio.py": _module(
            "Asyncio", "on asyncio", f"async {start}print((await admin.describe_cluster()).cluster_id)"
        ),
    }


def _module(base: str, whose: str, example: str) -> str:
    imports = {f"from kafkaproto.client.thread_bridge import {base}"}
    calls = ""
    for call in _calls():
        (tree,) = ast.parse(textwrap.dedent(inspect.getsource(call))).body
        assert isinstance(tree, ast.AsyncFunctionDef)
        imports |= set(_imports(tree, inspect.unwrap(call).__globals__))
        calls += _method(tree, blocks=base == "Blocking")
    return _MODULE.format(base=base, whose=whose, example=example, imports="\n".join(sorted(imports)), calls=calls)


def _calls() -> Iterator[Any]:
    for part in reversed(AdminClient.__mro__):
        for name, value in vars(part).items():
            if not name.startswith("_") and inspect.iscoroutinefunction(value):
                yield value


def _method(tree: ast.AsyncFunctionDef, *, blocks: bool) -> str:
    assert tree.returns is not None
    arguments = tree.args
    given = [parameter.arg for parameter in arguments.args[1:]] + [
        f"{keyword.arg}={keyword.arg}" for keyword in arguments.kwonlyargs
    ]
    doc = textwrap.indent(f'"""{ast.get_docstring(tree)}\n"""', "        ")
    define, wait = ("def", "") if blocks else ("async def", "await ")
    return f"""
    {define} {tree.name}({ast.unparse(arguments)}) -> {ast.unparse(tree.returns)}:
{doc.replace("await ", wait)}
        return {wait}self._do({", ".join([f"self._admin.{tree.name}", *given])})
"""


def _imports(tree: ast.AsyncFunctionDef, names: dict[str, Any]) -> Iterator[str]:
    """What the annotations need."""
    assert tree.returns is not None
    annotations = [
        parameter.annotation for parameter in (*tree.args.args[1:], *tree.args.kwonlyargs) if parameter.annotation
    ]
    for annotation in (*annotations, tree.returns, *tree.args.kw_defaults):
        for node in ast.walk(annotation) if annotation else ():
            if isinstance(node, ast.Name) and not hasattr(builtins, node.id):
                value = names[node.id]
                if isinstance(value, ModuleType):
                    yield f"import {node.id}"
                else:
                    yield f"from {value.__module__} import {node.id}"

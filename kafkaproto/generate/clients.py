"""Generates the blocking and asyncio admin clients from the methods of the trio client."""

from __future__ import annotations

import ast
import builtins
import inspect
import textwrap
from collections.abc import Iterator
from functools import cache

from kafkaproto.client import admin

_MODULE_TEMPLATE = '''"""The admin client for programs {audience}.

    {example}

Written by ``make generate`` from the client for trio, `kafkaproto.client.AdminClient`.
"""

from __future__ import annotations

{imports}


class AdminClient({base}):
    """Like `kafkaproto.client.AdminClient`, for programs {audience}. It works in a thread of its own.

    ``on_retry`` is called in that thread.
    """
{methods}'''

_METHOD_TEMPLATE = """
    {keyword} {name}({parameters}) -> {result_type}:
{docstring}
        return {await_prefix}self._do({arguments})
"""

_BLOCKING_EXAMPLE = """with AdminClient(bootstrap_controllers="127.0.0.1:9093") as admin:
        print(admin.describe_cluster().cluster_id)"""
_ASYNCIO_EXAMPLE = """async with AdminClient(bootstrap_controllers="127.0.0.1:9093") as admin:
        print((await admin.describe_cluster()).cluster_id)"""


def client_files() -> dict[str, str]:
    """Return the source of both modules, by their paths in the package."""
    return {
        "client/blocking.py": _render_module("Blocking", audience="without async code", example=_BLOCKING_EXAMPLE),
        "client/asyncio.py": _render_module("Asyncio", audience="on asyncio", example=_ASYNCIO_EXAMPLE),
    }


def _render_module(base: str, *, audience: str, example: str) -> str:
    """Render a client that derives from the class ``base`` of ``thread_bridge``."""
    imports = {
        f"from kafkaproto.client.thread_bridge import {base}",
        "from collections.abc import Awaitable",
        "from typing import cast, overload",
    }
    methods = ""
    (client,) = ast.parse(inspect.getsource(admin.AdminClient)).body
    assert isinstance(client, ast.ClassDef)
    definitions = [
        node for node in client.body if isinstance(node, ast.AsyncFunctionDef) and not node.name.startswith("_")
    ]
    overloaded = {definition.name for definition in definitions if _is_overload(definition)}
    for definition in definitions:
        imports.update(_iter_imports(definition))
        methods += _render_method(
            definition, is_blocking=base == "Blocking", has_overloads=definition.name in overloaded
        )
    return _MODULE_TEMPLATE.format(
        base=base, audience=audience, example=example, imports="\n".join(sorted(imports)), methods=methods
    )


def _is_overload(definition: ast.AsyncFunctionDef) -> bool:
    return "overload" in map(ast.unparse, definition.decorator_list)


def _render_method(definition: ast.AsyncFunctionDef, *, is_blocking: bool, has_overloads: bool) -> str:
    """Render a method with the same signature and docstring, which runs the trio method in the client's thread."""
    assert definition.returns is not None
    _, *positional_parameters = definition.args.args
    method = f"self._admin.{definition.name}"
    if has_overloads:
        # The parameters of the implementation match none of the overloads.
        method = f'cast("Callable[..., Awaitable[{ast.unparse(definition.returns)}]]", {method})'
    arguments = [method]
    arguments += [parameter.arg for parameter in positional_parameters]
    arguments += [f"{parameter.arg}={parameter.arg}" for parameter in definition.args.kwonlyargs]

    keyword = "def" if is_blocking else "async def"
    if _is_overload(definition):
        signature = f"{definition.name}({ast.unparse(definition.args)}) -> {ast.unparse(definition.returns)}"
        return f"\n    @overload\n    {keyword} {signature}: ...\n"

    await_prefix = "" if is_blocking else "await "
    docstring = textwrap.indent(f'"""{ast.get_docstring(definition)}\n"""', "        ")
    return _METHOD_TEMPLATE.format(
        keyword=keyword,
        name=definition.name,
        parameters=ast.unparse(definition.args),
        result_type=ast.unparse(definition.returns),
        docstring=docstring.replace("await ", await_prefix),
        await_prefix=await_prefix,
        arguments=", ".join(arguments),
    )


def _iter_imports(definition: ast.AsyncFunctionDef) -> Iterator[str]:
    """Yield an import statement for each name in a method's annotations and keyword defaults."""
    _, *parameters = [*definition.args.args, *definition.args.kwonlyargs]
    expressions = [parameter.annotation for parameter in parameters]
    expressions += [definition.returns, *definition.args.kw_defaults]
    for expression in filter(None, expressions):
        for node in ast.walk(expression):
            if isinstance(node, ast.Name) and not hasattr(builtins, node.id):
                yield _index_imports()[node.id]


@cache
def _index_imports() -> dict[str, str]:
    """Return the statement by which the trio client's module imports each name."""
    statements: dict[str, str] = {}
    for node in ast.parse(inspect.getsource(admin)).body:
        if isinstance(node, ast.Import | ast.ImportFrom):
            source = f"from {node.module} " if isinstance(node, ast.ImportFrom) else ""
            statements |= {alias.name: f"{source}import {alias.name}" for alias in node.names}
    return statements

"""The control port: HTTP, with JSON in both directions. Errors are ``{"error": "..."}`` with a status of their own."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Mapping, MutableMapping
from contextlib import aclosing, suppress
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_type_hints

import trio
from hypercorn.config import Config
from hypercorn.trio import serve as serve_http
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.responses import FileResponse, JSONResponse, Response
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from kafkaproto.client import ClientError
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.text_files import TextFileError, decode_text, parse_json
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.log_reading.errors import DirectoryError
from mockcontroller.control.auth import Guard
from mockcontroller.control.json_stream import JsonStreamResponse
from mockcontroller.control.page_files import PAGE
from mockcontroller.control.routes import OPERATIONS, NotFoundError, Operation
from mockcontroller.node.errors import ClusterStateError, RealNodeError
from mockcontroller.node.ports import ListenError, listen_for
from mockcontroller.options.listener_config import ListenerConfig, loopback_of
from mockcontroller.options.table import MockOnlyError

if TYPE_CHECKING:
    from starlette.requests import Request

    from kafkaproto.protocol.addresses import Address
    from mockcontroller.control.clusters import Clusters
    from mockcontroller.listener.server import OpenListener

DESCRIPTION = Path(__file__).with_name("openapi.json")
"""The OpenAPI description, which ``make generate`` writes."""

_CONTENT_SECURITY_POLICY = (
    "default-src 'none'; connect-src 'self'; img-src data:; script-src 'self'; style-src 'self'; frame-ancestors 'none'"
)

_INSTANCE_HEADER = "Mock-Instance"
"""Names the mock in each successful response. A client that sends the value back never reaches a later mock."""

_MAX_BODY_BYTES = 4 * 1024 * 1024
"""The limit on a request body, which is read into memory whole."""
_INT64_LIMIT = 2**63
"""The exclusive upper bound of numeric parameters. Kafka's widest integers, such as offsets, are int64."""

_STATUS_BY_ERROR: Mapping[type[Exception], int] = {
    NotFoundError: HTTPStatus.NOT_FOUND.value,
    TimeoutError: HTTPStatus.REQUEST_TIMEOUT.value,
    # Conflicts with the current state: an address or directory in use, a node that already runs.
    ListenError: HTTPStatus.CONFLICT.value,
    RealNodeError: HTTPStatus.CONFLICT.value,
    MockOnlyError: HTTPStatus.CONFLICT.value,
    DirectoryError: HTTPStatus.CONFLICT.value,
    ClientError: HTTPStatus.CONFLICT.value,
    ClusterStateError: HTTPStatus.CONFLICT.value,
    # Invalid input: the request itself, or a file that it names.
    OptionError: HTTPStatus.BAD_REQUEST.value,
    ConfigError: HTTPStatus.BAD_REQUEST.value,
    TextFileError: HTTPStatus.BAD_REQUEST.value,
}
"""The HTTP status for each error class that a route may raise. Any other error, also a ValueError, is internal."""

_NUMBER_DESCRIPTIONS: Mapping[object, str] = {int: "an integer", float: "a number"}

_log = logging.getLogger("mockcontroller.control")

_http_log = logging.getLogger("mockcontroller.control.http")
# The ready line already has the address.
_http_log.setLevel(logging.WARNING)


async def serve(
    clusters: Clusters, address: Address, token: str | None = None, *, task_status: trio.TaskStatus[str]
) -> None:
    """Serve the control port until cancelled, restarting the HTTP server on the same sockets if it fails.

    ``task_status`` reports the URL once the port accepts requests.

    Raises ``ListenError`` if the address can't be listened on.
    """
    await serve_on(await open_control_port(address), clusters, token, task_status=task_status)


async def open_control_port(address: Address) -> OpenListener:
    """Bind the control port. Raises ``ListenError``."""
    # The port is opened like the only listener of a node, whose id is irrelevant here.
    node_id = 0
    listeners_by_node = await listen_for([node_id], [ListenerConfig("CONTROL", "controller", address)])
    return listeners_by_node[node_id][0]


async def serve_on(
    listener: OpenListener, clusters: Clusters, token: str | None, *, task_status: trio.TaskStatus[str]
) -> None:
    """Serve as `serve` does, on a port that is already bound, and close it at the end."""
    local_address = loopback_of(listener.config.listen)
    guard = Guard(local_address, token)
    config = Config()
    config.errorlog = _http_log
    config.include_server_header = False
    task_status.started(f"http://{local_address}")
    try:
        while True:
            # Hypercorn closes its sockets when it stops, so it gets duplicates.
            descriptors = [
                acceptor.socket.dup().detach()
                for acceptor in listener.sockets
                if isinstance(acceptor, trio.SocketListener)
            ]
            config.bind = [f"fd://{descriptor}" for descriptor in descriptors]
            try:
                await serve_http(_build_app(clusters, guard), config)  # type: ignore[arg-type]
            except Exception:
                _log.exception("the control port failed and is restarting")
    finally:
        with trio.CancelScope(shield=True):
            await listener.aclose()


class _Page(StaticFiles):
    """The live page. Its files hold no secrets and need no token; the data that it requests does."""

    async def get_response(self, path: str, scope: MutableMapping[str, Any]) -> Response:
        response = await super().get_response(path, scope)
        response.headers["Content-Security-Policy"] = _CONTENT_SECURITY_POLICY
        # The next mock at this address may be of another version, whose files must not be mixed with cached ones.
        response.headers["Cache-Control"] = "no-cache"
        return response


def _build_app(clusters: Clusters, guard: Guard) -> Starlette:
    """Build the application, in which ``guard`` checks every route except the live page's files."""

    async def run_operation(operation: Operation, request: Request) -> Response:
        if request.headers.get(_INSTANCE_HEADER, clusters.instance_id) != clusters.instance_id:
            raise HTTPException(
                HTTPStatus.PRECONDITION_FAILED, f"{_INSTANCE_HEADER}: another mock runs at this address"
            )
        arguments = await _parse_arguments(operation.run, request, guard)
        result = await operation.run(clusters, **arguments)
        response = Response(status_code=204) if result is None else JsonStreamResponse(result, operation.status)
        response.headers[_INSTANCE_HEADER] = clusters.instance_id
        return response

    async def serve_openapi(_: Request) -> Response:
        return FileResponse(DESCRIPTION, media_type="application/json")

    def build_route(path: str, method: str, respond: Callable[[Request], Awaitable[Response]]) -> Route:
        async def endpoint(request: Request) -> Response:
            guard.check(request)
            return await respond(request)

        return Route(path, endpoint, methods=[method])

    routes = [build_route("/openapi.json", "GET", serve_openapi)]
    for operation in OPERATIONS:
        routes.append(build_route(operation.path, operation.method, partial(run_operation, operation)))
    live_page = Mount("/", _Page(directory=PAGE, html=True))

    return Starlette(
        routes=[*routes, live_page],
        exception_handlers={
            Exception: _respond_to_failure,
            HTTPException: _respond_to_rejection,
            **dict.fromkeys(_STATUS_BY_ERROR, _respond_to_rejection),
        },
    )


async def _respond_to_rejection(_: Request, error: Exception) -> Response:
    """Respond to a request that is invalid or conflicts with the current state."""
    if isinstance(error, HTTPException):
        detail = error.detail
        if error.status_code in (HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED):
            detail = "unknown route; GET /openapi.json lists all routes"
        return _build_error_response(detail, error.status_code, error.headers)
    status = next(status for error_type, status in _STATUS_BY_ERROR.items() if isinstance(error, error_type))
    if isinstance(error, MockOnlyError):
        # This key lets a test in any language skip itself.
        return JSONResponse({"error": str(error), "mock_only": error.feature}, status)
    return _build_error_response(str(error), status)


def _build_error_response(message: str, status: int, headers: Mapping[str, str] | None = None) -> Response:
    # The text may quote input with lone surrogates, which UTF-8 cannot encode.
    return JSONResponse({"error": message.encode(errors="replace").decode()}, status, headers)


async def _respond_to_failure(_: Request, error: Exception) -> Response:
    """Respond to an internal error. Starlette then raises it again, and Hypercorn logs its traceback."""
    return JSONResponse({"error": f"the mock failed: {type(error).__name__}"}, status_code=500)


async def _parse_arguments(run: Callable[..., object], request: Request, guard: Guard) -> dict[str, object]:
    """Return the keyword arguments for a route's function, from the path, the query and the body."""
    type_hints = get_type_hints(run)
    # The caller passes ``clusters``, and ``return`` is the hint of the result.
    non_query_names = {"clusters", "return", "body", *request.path_params}
    query_names = [name for name in type_hints if name not in non_query_names]

    texts = {**request.path_params, **_read_query(request, query_names)}
    arguments = {name: _parse_parameter(name, text, type_hints[name]) for name, text in texts.items()}
    if "body" in type_hints:
        body = await _read_body(request)
        guard.check_body(body)
        arguments["body"] = body
    return arguments


def _read_query(request: Request, allowed_names: list[str]) -> dict[str, str]:
    """Return the query parameters by name. Raises `OptionError` for an unknown or repeated parameter."""
    texts: dict[str, str] = {}
    for name, text in request.query_params.multi_items():
        if name not in allowed_names or name in texts:
            expected = ", ".join(allowed_names) or "none"
            raise OptionError(f"{name}: unknown or repeated query parameter; expected {expected}")
        texts[name] = text
    return texts


def _parse_parameter(name: str, text: str, type_: type) -> object:
    """Convert a path or query parameter to its annotated type if that is numeric. Raises `OptionError`."""
    if type_ not in _NUMBER_DESCRIPTIONS:
        return text
    with suppress(ValueError):
        number = type_(text)
        if 0 <= number < _INT64_LIMIT:
            return number
    raise OptionError(f"{name}={text}: expected {_NUMBER_DESCRIPTIONS[type_]} of at least 0")


async def _read_body(request: Request) -> dict[str, Any]:
    """Read the request's JSON object. An empty body or ``null`` counts as an empty object."""
    data = b""
    async with aclosing(request.stream()) as stream:
        async for chunk in stream:
            data += chunk
            if len(data) > _MAX_BODY_BYTES:
                raise HTTPException(413, f"the body is longer than {_MAX_BODY_BYTES:,} bytes")
    try:
        body = parse_json(decode_text(data) or "{}")
    except ValueError as error:
        raise OptionError(f"request body: {error}") from None
    # A client that always encodes its argument sends null for "no value".
    if body is None:
        return {}
    if not isinstance(body, dict):
        raise OptionError("the body must be a JSON object, such as {}")
    return body

"""Retries and timeouts at the token endpoint follow Kafka's settings."""

import socket
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from kafkaproto.client.oauth_tokens import ENDPOINT, build_token_credentials
from kafkaproto.client.sasl_mechanisms import SaslError
from kafkaproto.config import ConfigError


def retrieve_token(port, settings):
    settings = {ENDPOINT: f"http://127.0.0.1:{port}/", "sasl.login.retry.backoff.ms": "1", **settings}
    return build_token_credentials(settings, {"clientId": "a", "clientSecret": "b"}).retrieve()


@contextmanager
def serve_statuses(statuses):
    """Yield the port of a token endpoint that expects exactly one request for each HTTP status."""
    remaining_statuses = list(statuses)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(remaining_statuses.pop(0))
            self.end_headers()
            self.wfile.write(b'{"access_token": "a.b.c"}')

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
    assert remaining_statuses == []


@pytest.mark.parametrize(
    "statuses", [pytest.param([201], id="at once"), pytest.param([503, 429, 408, 200], id="after retriable statuses")]
)
def test_token_comes_from_the_first_successful_response(statuses):
    with serve_statuses(statuses) as port:
        assert retrieve_token(port, settings={}) == "a.b.c"


def test_unauthorized_status_ends_the_retries():
    with serve_statuses([503, 401]) as port, pytest.raises(SaslError, match="returned 401"):
        retrieve_token(port, settings={})


def test_maximum_backoff_of_zero_disables_retries():
    with serve_statuses([503]) as port, pytest.raises(SaslError, match="returned 503"):
        retrieve_token(port, settings={"sasl.login.retry.backoff.max.ms": "0"})


def test_silent_endpoint_fails_after_the_read_timeout():
    settings = {"sasl.login.read.timeout.ms": "1", "sasl.login.retry.backoff.max.ms": "5"}
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(SaslError, match="timed out"):
        retrieve_token(silent.getsockname()[1], settings)


def test_invalid_timeout_is_named():
    with pytest.raises(ConfigError, match=r"sasl\.login\.connect\.timeout\.ms"):
        retrieve_token(port=1, settings={"sasl.login.connect.timeout.ms": "30s"})

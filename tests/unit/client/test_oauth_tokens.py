"""Retries and timeouts at the token endpoint follow Kafka's settings."""

import socket
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from kafkaproto.client.oauth_tokens import ENDPOINT, build_token_credentials
from kafkaproto.client.sasl_mechanisms import SaslError
from kafkaproto.config import ConfigError


def retrieve_token(port, settings):
    settings = {ENDPOINT: f"http://127.0.0.1:{port}/", "sasl.login.retry.backoff.ms": "1", **settings}
    return build_token_credentials(settings, {"clientId": "a", "clientSecret": "b"}).retrieve()


@pytest.mark.parametrize(
    ("statuses", "settings", "error"),
    [
        ([201], {}, None),
        ([503, 429, 408, 200], {}, None),
        ([503, 401], {}, "returned 401"),
        ([503], {"sasl.login.retry.backoff.max.ms": "0"}, "returned 503"),
    ],
)
def test_only_retriable_http_statuses_are_retried(statuses, settings, error):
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
            if error is None:
                assert retrieve_token(server.server_port, settings) == "a.b.c"
            else:
                with pytest.raises(SaslError, match=error):
                    retrieve_token(server.server_port, settings)
        finally:
            server.shutdown()
    assert remaining_statuses == []


def test_silent_endpoint_fails_after_the_read_timeout():
    settings = {"sasl.login.read.timeout.ms": "1", "sasl.login.retry.backoff.max.ms": "5"}
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(SaslError, match="timed out"):
        retrieve_token(silent.getsockname()[1], settings)


def test_invalid_timeout_is_named():
    with pytest.raises(ConfigError, match=r"sasl\.login\.connect\.timeout\.ms"):
        retrieve_token(port=1, settings={"sasl.login.connect.timeout.ms": "30s"})

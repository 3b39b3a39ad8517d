"""An OAuth provider on loopback that records its requests. It also accepts the requests of a proxy's clients."""

import json
import threading
import time
from contextlib import contextmanager
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple
from urllib.parse import parse_qsl

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

PACKAGE = "org.apache.kafka.common.security.oauthbearer"
ASSERTION = "sasl.oauthbearer.assertion."
JWT_BEARER = {"sasl.oauthbearer.jwt.retriever.class": f"{PACKAGE}.JwtBearerJwtRetriever"}
SECRET = "canary-7c1e"


@cache
def create_key():
    return rsa.generate_private_key(public_exponent=65537, key_size=2048)


def write_key(path, key, passphrase=b""):
    encryption = serialization.BestAvailableEncryption(passphrase) if passphrase else serialization.NoEncryption()
    path.write_bytes(key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption))
    return str(path)


def write_properties(path, settings):
    path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    return str(path)


class TokenRequest(NamedTuple):
    target: str
    authorization: str | None
    form: dict[str, str]


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        self.server.requests.append(TokenRequest(self.path, self.headers["Authorization"], form))
        status, document = self.server.respond()
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    def do_CONNECT(self):
        self.server.requests.append(TokenRequest(self.path, self.headers["Authorization"], form={}))
        self.send_response(200)
        self.end_headers()
        with self.server.tunnel_tls.wrap_socket(self.connection, server_side=True) as tunnel:
            _Handler(tunnel, self.client_address, self.server)

    def log_message(self, *arguments):
        pass


class Provider(ThreadingHTTPServer):
    """Issues signed tokens, after any ``scripted`` pairs of a status and a JSON document."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/token"
        self.requests = []
        self.scripted = []
        self.tokens = []
        self.tunnel_tls = None
        self.client_settings = {
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "OAUTHBEARER",
            "sasl.jaas.config": f"{PACKAGE}.OAuthBearerLoginModule required;",
            "sasl.login.callback.handler.class": f"{PACKAGE}.OAuthBearerLoginCallbackHandler",
            "sasl.oauthbearer.token.endpoint.url": self.url,
            "sasl.oauthbearer.client.credentials.client.id": "operator",
            "sasl.oauthbearer.client.credentials.client.secret": SECRET,
        }

    def respond(self):
        if self.scripted:
            return self.scripted.pop(0)
        now = int(time.time())
        claims = {"sub": "alice", "aud": "kafka", "iss": "test", "iat": now, "exp": now + 3600}
        token = jwt.encode(claims | {"jti": str(len(self.tokens))}, create_key(), "RS256")
        # Some providers pad their tokens.
        self.tokens.append(token + "==")
        return 200, {"access_token": self.tokens[-1]}


def write_server_properties(directory):
    """Write the settings of a mock that accepts the provider's tokens, and return the file's path."""
    keys = directory / "keys.json"
    keys.write_text(json.dumps({"keys": [jwt.algorithms.RSAAlgorithm.to_jwk(create_key().public_key(), as_dict=True)]}))
    settings = {
        "listeners": "CONTROLLER://127.0.0.1:0",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url": keys.as_uri(),
        "sasl.oauthbearer.expected.audience": "kafka",
        "sasl.oauthbearer.expected.issuer": "test",
    }
    return write_properties(directory / "server.properties", settings)


@contextmanager
def serve_tokens():
    with Provider() as provider:
        threading.Thread(target=provider.serve_forever, kwargs={"poll_interval": 0.01}).start()
        try:
            yield provider
        finally:
            provider.shutdown()

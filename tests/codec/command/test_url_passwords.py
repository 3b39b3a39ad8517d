"""No view of a message shows the password in a config's URL, and each shows a URL without one."""

from __future__ import annotations

from pathlib import Path

import pytest
import trio

import kafkaproto
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.addresses import Address
from kafkaproto.schema.secrets import shown
from kafkaproto.tools.inspect.capture_text import exchange_object
from kafkaproto.tools.inspect.kafkaproto_command import main
from kafkaproto.tools.inspect.proxy import Tap
from tests.codec.command.taps import BUNDLED, HOST, receive_frame, start_node
from tests.support.codec.command_runs import Capture

PASSWORD = "hunter2"
URLS = pytest.mark.parametrize(
    ("url", "is_shown"),
    [
        (f"https://kafka:{PASSWORD}@login.example/keys", False),
        (f"https://me@example.org:a/b#{PASSWORD}@login.example", False),
        (f"https://login.example/keys?client_secret={PASSWORD}", False),
        (f"https://login.example:8443/{PASSWORD}?p=1", True),
        (f"1@{PASSWORD}:9093", True),
    ],
)


def build_request(url: str) -> IncrementalAlterConfigsRequest:
    config = AlterableConfig(name="sasl.oauthbearer.jwks.endpoint.url", value=url)
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="1", configs=[config])
    return IncrementalAlterConfigsRequest(resources=[resource])


def has_password(text: str) -> bool:
    return PASSWORD in text or PASSWORD.encode().hex() in text.replace(" ", "")


@URLS
@pytest.mark.parametrize("command", ["explain --full", "explain --format json"])
def test_command_hides_only_a_url_with_a_password(capsys: Capture, command: str, url: str, is_shown: bool) -> None:
    arguments = [*command.split(), kafkaproto.encode_request(build_request(url), version=1).hex()]
    assert main(arguments) == 0
    assert has_password(capsys.readouterr().out) is is_shown

    assert main([*arguments, "--show-secrets"]) == 0
    assert has_password(capsys.readouterr().out)


@URLS
def test_repr_hides_only_a_url_with_a_password(url: str, is_shown: bool) -> None:
    assert has_password(repr(build_request(url))) is is_shown


@URLS
async def test_tap_and_its_capture_hide_only_a_url_with_a_password(
    nursery: trio.Nursery, tmp_path: Path, capsys: Capture, url: str, is_shown: bool
) -> None:
    async def serve(stream: trio.SocketStream) -> None:
        async with stream:
            await receive_frame(stream)
            await stream.send_all(kafkaproto.encode_response(IncrementalAlterConfigsResponse(), 1, correlation_id=7))

    sender, printed = trio.open_memory_channel[object](1)

    def print_exchange(number, connection, exchange) -> None:
        sender.send_nowait(exchange_object(number, connection, exchange, ExchangeFormatter(BUNDLED)))

    capture = tmp_path / "tap.pcap"
    with capture.open("wb") as file:
        tap = Tap(BUNDLED, nursery, print_exchange, print, CaptureWriter(file))
        address = await tap.listen(Address(HOST, 0), await start_node(nursery, serve))
        async with await trio.open_tcp_stream(*address) as client:
            await client.send_all(kafkaproto.encode_request(build_request(url), version=1, correlation_id=7))
            assert has_password(str(await printed.receive())) is is_shown

        assert main(["explain", "--file", str(capture), "--open", "1", "--full"]) == 0
        assert has_password(capsys.readouterr().out) is is_shown
        nursery.cancel_scope.cancel()


@URLS
def test_commands_show_only_a_url_without_a_password(url, is_shown):
    name = "sasl.oauthbearer.jwks.endpoint.url"

    assert has_password(shown(name, url, ConfigResourceType.BROKER)) is is_shown

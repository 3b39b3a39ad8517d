"""The live page of a mock controller with a real broker. test_real_nodes.py tests it with real controllers."""

import socket

from kafkaproto import encode_request
from kafkaproto.messages import ProduceRequest
from kafkaproto.protocol.addresses import Address
from tests.support.browser import wait_for_text
from tests.support.live_page import click_action, list_enabled_actions, wait_for_node
from tests.support.mocks.control_port import control_port
from tests.support.releases import NEWEST


def test_page_shows_a_failed_fault_and_a_paused_real_broker(kafka_tools, browser):
    kafka_tools(NEWEST)
    with control_port() as port:
        cluster = port.start_cluster(real_brokers=1, proxy_brokers=True, topic="orders:2:1", fault="Produce truncate=1")
        browser.get(port.url)
        wait_for_node(browser, 1, "broker (real) running")
        assert list_enabled_actions(browser, 1) == ["Stop", "Kill", "Pause"]

        with socket.create_connection(Address.parse(cluster["bootstrap_server"])) as connection:
            connection.sendall(encode_request(ProduceRequest(acks=0), version=9))
            wait_for_text(browser, "#faults .bad", "Failed: truncate needs a response")

        click_action(browser, 1, "Pause")
        wait_for_text(browser, "#brokers tr", "paused, ")
        wait_for_text(browser, "#topics tr", "2 with a replica that does not respond")
        assert "Paused, and so counted as down: node 1." in str(port.request("GET", "/clusters/1/upgrade").body)

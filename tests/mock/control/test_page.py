"""Tests the control port's web page in a real browser. The page opens the cluster that was started last."""

from __future__ import annotations

import socket

import pytest
from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from kafkaproto import encode_request
from kafkaproto.client import blocking
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.browser import fits_its_window, save_screenshot, wait_for_text
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import ControlPortClient, control_port

THREE_VOTERS = "3000=4.4,3001=4.4,3002=4.4"
API_VERSIONS_FRAME = encode_request(ApiVersionsRequest(), version=0, client_id="<b>client")


@pytest.fixture
def cluster(port):
    """A cluster with topics, whose upgrade the stale controller 9990 blocks. Its first node, 3000, leads."""
    return port.start_cluster(
        nodes=THREE_VOTERS,
        metadata_version="4.0",
        register=["9990=4.0"],
        broker_listen="127.0.0.1:0",
        topic=["orders:6", "payments:3"],
    )


@pytest.fixture
def page(browser, port, cluster):
    """The browser, once it shows ``cluster``."""
    browser.set_window_size(width=1100, height=1400)
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    return browser


@pytest.fixture
def short_history_port(browser):
    """A control port that keeps only two requests."""
    with control_port(max_request_history=2) as port:
        yield port
        # Stop the page's polling before the port closes.
        browser.get("about:blank")


def submit_fault(page, parameters):
    page.find_element(By.ID, "parameters").send_keys(parameters, Keys.ENTER)


def connect(cluster):
    return socket.create_connection(Address.parse(cluster["bootstrap_controller"]))


def count_state_downloads(page):
    urls = page.execute_script("return performance.getEntriesByType('resource').map((entry) => entry.name)")
    return sum("/state" in url for url in urls)


def test_page_shows_registrations_brokers_and_topics(page):
    kafka_4_0_levels = "7 (3.3-IV3) to 25 (4.0-IV3)"
    wait_for_text(page, "#registrations tr", f"9990 not a voter {kafka_4_0_levels}")
    wait_for_text(page, "#brokers tr", "unfenced")
    wait_for_text(page, "#topics tr", "orders 6 1 in sync")  # six partitions of one replica


@pytest.mark.core
def test_submitted_fault_rejects_one_request_whose_details_are_shown(page, cluster):
    submit_fault(page, "UnregisterController error=NOT_CONTROLLER")
    wait_for_text(page, "#faults tr", "UnregisterController")

    with Client(Address.parse(cluster["nodes"]["3000"]).port) as client:
        assert client.unregister_controller(9990) == ErrorCode.NOT_CONTROLLER
        assert client.unregister_controller(3001) != ErrorCode.NONE, "a voter is rejected without a fault too"
    with blocking.AdminClient(bootstrap_controllers=cluster["bootstrap_controller"]) as admin:
        admin.describe_cluster()

    wait_for_text(page, "#requests summary", "DescribeCluster")
    wait_for_text(page, "#faults tr", "1 Remove")  # the hit count, and the button beside it
    save_screenshot(page, "live-page")
    rejected_request = wait_for_text(page, "#requests summary", "ms NOT_CONTROLLER (41)")
    rejected_request.send_keys(Keys.ENTER)
    wait_for_text(page, "#requests tr", "9990")


def test_upgrade_verdict_expands_to_name_the_blocking_controller(page):
    wait_for_text(page, "#verdict.bad", "blocked by").click()
    wait_for_text(page, "#upgrade li", "9990")


def test_leader_is_replaced_after_its_kill_button_is_clicked(page):
    leader_row = wait_for_text(page, "#nodes tr", "leader")
    leader_row.find_element(By.XPATH, ".//button[text()='Kill']").click()
    wait_for_text(page, "#nodes tr", "down")
    wait_for_text(page, "#nodes tr", "leader")


def test_topic_list_is_limited_to_a_hundred_and_can_be_filtered(browser, port):
    port.start_cluster(topic=[f"topic-{number}" for number in range(150)], broker_listen="127.0.0.1:0")
    browser.get(port.url)
    wait_for_text(browser, "#topic-count", "first 100 of 150")

    browser.find_element(By.ID, "topic-filter").send_keys("-99")

    wait_for_text(browser, "#topics tr", "topic-99")
    assert count_state_downloads(browser) == 1


def test_pending_request_is_updated_in_place_after_a_full_history_is_cleared(browser, short_history_port):
    port = short_history_port
    cluster = port.start_cluster()
    path = f"/clusters/{cluster['id']}"
    browser.get(port.url)
    with connect(cluster) as connection:
        connection.sendall(API_VERSIONS_FRAME * 5)
        wait_for_text(browser, "#history", "newest 2 of 5; 3 evicted")
        port.request("DELETE", f"{path}/requests")

        fault = port.request("POST", f"{path}/faults", {"api": "ApiVersions hold"}).body
        connection.sendall(API_VERSIONS_FRAME)
        request_row = wait_for_text(browser, "#requests summary", "pending")
        port.request("POST", f"{path}/faults/{fault['id']}/release")
        wait_for_text(browser, "#requests summary", "NONE (0)")

    # Selenium would raise here if the page had replaced the element.
    assert "<b>client" in request_row.text
    assert count_state_downloads(browser) == 1


def test_markup_in_the_rack_cluster_id_and_client_id_stays_text(browser, port):
    cluster = port.start_cluster(broker_listen="127.0.0.1:0", broker_rack="<b>rack", cluster_id="<b>id")
    with connect(cluster) as connection:
        connection.sendall(API_VERSIONS_FRAME)
        browser.get(port.url)
        wait_for_text(browser, "#requests summary", "<b>client")
    wait_for_text(browser, "#brokers tr", "<b>rack")
    assert browser.find_elements(By.TAG_NAME, "b") == []


def test_an_invalid_fault_is_reported(port: ControlPortClient, browser: webdriver.Chrome) -> None:
    port.start_cluster()
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    submit_fault(browser, "UnregisterControler hold")
    wait_for_text(browser, "#message", "did you mean UnregisterController?")


def test_page_fits_a_narrow_window(port: ControlPortClient, browser: webdriver.Chrome) -> None:
    port.start_cluster(nodes=THREE_VOTERS)
    # Discard what earlier pages logged.
    browser.get("about:blank")
    browser.get_log("browser")  # type: ignore[no-untyped-call]
    browser.set_window_size(width=500, height=800)
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    assert fits_its_window(browser)
    assert browser.get_log("browser") == []  # type: ignore[no-untyped-call]


def test_page_shows_a_broker_only_node_beside_its_stale_controller_registration(browser, port):
    port.start_cluster(nodes="1=4.4,11=4.4/roles=broker", register="11=4.4")
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "broker")
    wait_for_text(browser, "#registrations tr", "11 not a voter")

"""The live page, in a real browser."""

from __future__ import annotations

import socket

from selenium import webdriver
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from kafkaproto import encode_request
from kafkaproto.client import blocking
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from tests.browser import fits_its_window, save_screenshot, wait_for_text
from tests.unit.control.harness import ControlPortClient, control_port
from tests.unit.storage.client import Client


def test_page_shows_and_controls_a_cluster(port: ControlPortClient, browser: webdriver.Chrome) -> None:
    cluster = port.start_cluster(
        nodes="3000=4.4,3001=4.4,3002=4.4",
        metadata_version="4.0",
        register=["9990=4.0"],
        broker_listen="127.0.0.1:0",
        topic=["orders:6", "payments:3"],
    )
    browser.set_window_size(1100, 1400)
    browser.get(port.url)
    check_metadata_is_shown(browser)
    check_injected_fault_rejects_a_request(browser, cluster)
    save_screenshot(browser, "live-page")
    check_request_and_verdict_expand(browser)
    check_killed_leader_is_replaced(browser)


def check_metadata_is_shown(browser):
    wait_for_text(browser, "#registrations tr", "9990 not a voter 7 (3.3-IV3) to 25 (4.0-IV3)")
    wait_for_text(browser, "#brokers tr", "unfenced")
    wait_for_text(browser, "#topics tr", "orders 6 1 in sync")


def check_injected_fault_rejects_a_request(browser, cluster):
    fault_input = browser.find_element(By.ID, "parameters")
    fault_input.send_keys("UnregisterController error=NOT_CONTROLLER", Keys.ENTER)
    wait_for_text(browser, "#faults tr", "UnregisterController")
    with Client(Address.parse(cluster["nodes"]["3000"]).port) as client:
        assert client.unregister_controller(9990) == ErrorCode.NOT_CONTROLLER
        assert client.unregister_controller(3001) != ErrorCode.NONE
    with blocking.AdminClient(bootstrap_controllers=cluster["bootstrap_controller"]) as admin:
        admin.describe_cluster()
    wait_for_text(browser, "#requests summary", "DescribeCluster")
    wait_for_text(browser, "#faults tr", "1 Remove")


def check_request_and_verdict_expand(browser):
    wait_for_text(browser, "#requests summary", "ms NOT_CONTROLLER (41)").send_keys(Keys.ENTER)
    wait_for_text(browser, "#requests tr", "9990")
    browser.find_element(By.ID, "verdict").click()
    wait_for_text(browser, "#upgrade li", "9990")


def check_killed_leader_is_replaced(browser):
    wait_for_text(browser, "#nodes tr", "leader").find_element(By.XPATH, ".//button[text()='Kill']").click()
    wait_for_text(browser, "#nodes tr", "killed")
    wait_for_text(browser, "#nodes tr", "leader")


API_VERSIONS_FRAME = encode_request(ApiVersionsRequest(), version=0, client_id="<b>client")


def test_page_handles_many_topics_and_requests_with_markup(browser):
    with control_port(max_request_history=2) as port:
        topics = [f"topic-{number}" for number in range(150)]
        cluster = port.start_cluster(
            topic=topics, broker_listen="127.0.0.1:0", broker_rack="<b>rack", cluster_id="<b>id"
        )
        browser.get(port.url)
        check_topics_are_limited_and_filtered(browser)
        with socket.create_connection(Address.parse(cluster["bootstrap_controller"])) as connection:
            check_history_is_bounded(browser, connection)
            port.request("DELETE", "/clusters/1/requests")
            check_pending_request_is_updated_in_place(browser, port, connection)
        assert browser.find_elements(By.TAG_NAME, "b") == [], "markup in the rack and the ids must stay text"
        check_unchanged_state_was_loaded_once(browser)
        browser.get("about:blank")


def check_topics_are_limited_and_filtered(browser):
    wait_for_text(browser, "#topic-count", "first 100 of 150")
    browser.find_element(By.ID, "topic-filter").send_keys("-99")
    wait_for_text(browser, "#topics tr", "topic-99")


def check_history_is_bounded(browser, connection):
    connection.sendall(API_VERSIONS_FRAME * 5)
    wait_for_text(browser, "#history", "newest 2 of 5; 3 evicted")


def check_pending_request_is_updated_in_place(browser, port, connection):
    fault = port.request("POST", "/clusters/1/faults", {"api": "ApiVersions hold"}).body
    connection.sendall(API_VERSIONS_FRAME)
    request = wait_for_text(browser, "#requests summary", "pending")
    port.request("POST", f"/clusters/1/faults/{fault['id']}/release")
    wait_for_text(browser, "#requests summary", "NONE (0)")
    assert "<b>client" in request.text


def check_unchanged_state_was_loaded_once(browser):
    urls = browser.execute_script("return performance.getEntriesByType('resource').map((entry) => entry.name)")
    assert sum("/state" in url for url in urls) == 1


def test_an_invalid_fault_is_reported(port: ControlPortClient, browser: webdriver.Chrome) -> None:
    port.start_cluster()
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    browser.find_element(By.ID, "parameters").send_keys("UnregisterControler hold", Keys.ENTER)
    wait_for_text(browser, "#message", "did you mean UnregisterController?")


def test_page_fits_a_narrow_window(port: ControlPortClient, browser: webdriver.Chrome) -> None:
    port.start_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    # Discard what earlier pages logged.
    browser.get("about:blank")
    browser.get_log("browser")  # type: ignore[no-untyped-call]
    browser.set_window_size(500, 800)
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    assert fits_its_window(browser)
    assert browser.get_log("browser") == []  # type: ignore[no-untyped-call]

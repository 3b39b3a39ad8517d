"""Tests the control port's web page in a real browser. The page opens the cluster that was started last."""

from __future__ import annotations

import socket

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from kafkaproto import encode_request
from kafkaproto.client import blocking
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.browser import fits_its_window, is_in_view, read_texts, save_screenshot, set_viewport, wait_for_text
from tests.support.live_page import click_action, list_enabled_actions, wait_for_node
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import control_port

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
    set_viewport(browser, 1100, 1300)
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
    return socket.create_connection(Address.parse(cluster["bootstrap_controller"].partition(",")[0]))


def count_state_downloads(page):
    urls = page.execute_script("return performance.getEntriesByType('resource').map((entry) => entry.name)")
    return sum("/state" in url for url in urls)


def test_page_shows_registrations_brokers_and_topics(page):
    kafka_4_0_levels = "7 (3.3-IV3) to 25 (4.0-IV3)"
    wait_for_text(page, "#registrations tr", f"9990 stale, absent {kafka_4_0_levels}")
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
    assert [text.endswith("fault") for text in read_texts(page, "#requests summary")] == [False, False, False, True]


def test_upgrade_verdict_expands_to_name_the_blocking_controller(page):
    wait_for_text(page, "#verdict.bad", "blocked by").click()
    wait_for_text(page, "#upgrade li", "9990")


def test_leader_is_replaced_after_its_kill_button_is_clicked(page):
    click_action(page, 3000, "Kill")
    wait_for_node(page, 3000, "down, voter")
    wait_for_text(page, "#quorum", "Leader 3001, epoch 2")
    wait_for_node(page, 3001, "running, leader")


def test_quorum_and_stale_registration_stay_in_view_while_scrolling(page):
    set_viewport(page, 390, 700)
    wait_for_text(page, "#topics tr", "orders")
    page.execute_script("scrollTo(0, document.body.scrollHeight)")

    quorum = page.find_element(By.ID, "quorum")
    assert quorum.text.splitlines() == [
        "Leader 3000, epoch 1",
        "Voters that respond: 3 of 3",
        "Stale registrations: 9990",
    ]
    assert is_in_view(quorum)


def test_every_panel_shows_a_paused_node_as_paused(page):
    click_action(page, 3002, "Pause")

    wait_for_node(page, 3002, "broker, controller paused, voter")
    wait_for_text(page, "#quorum", "Voters that respond: 2 of 3")
    wait_for_text(page, "#registrations tr", "3002 paused, voter")
    assert wait_for_text(page, "#brokers tr", "paused, unfenced").text.startswith("3002")
    page.find_element(By.ID, "verdict").click()
    wait_for_text(page, "#upgrade tr", "3002 voter, broker paused")
    assert list_enabled_actions(page, 3002) == ["Stop", "Kill", "Resume"]

    click_action(page, 3002, "Resume")
    wait_for_node(page, 3002, "running, follower")


def test_tab_leads_from_a_pressed_button_to_the_next_one(page):
    page.find_element(By.XPATH, "//tr[td='3001']//button[text()='Pause']").send_keys(Keys.ENTER)
    wait_for_node(page, 3001, "paused")

    ActionChains(page).send_keys(Keys.TAB, Keys.ENTER).perform()

    wait_for_node(page, 3001, "running")


def test_voter_with_a_new_disk_is_shown_as_an_observer(page, port, cluster):
    path = f"/clusters/{cluster['id']}/nodes"
    port.request("POST", f"{path}/3002/kill")
    port.request("DELETE", f"{path}/3002")
    port.request("POST", path, {"node": "3002=4.4"})

    wait_for_node(page, 3002, "running, observer with a new disk")
    wait_for_text(page, "#quorum", "Voters that respond: 2 of 3")


def test_panel_whose_data_is_late_is_dimmed(page):
    wait_for_text(page, "#verdict", "blocked")
    page.execute_script("""
    const send = fetch;
    window.fetch = (path, options) => path.endsWith("/upgrade") ? new Promise(() => {}) : send(path, options);
    """)
    click_action(page, 3002, "Kill")
    verdict = wait_for_text(page, "section[aria-busy=true] > details", "blocked")
    assert float(verdict.value_of_css_property("opacity")) < 1


def test_stopped_node_can_be_started_again(page):
    assert list_enabled_actions(page, 3001) == ["Stop", "Kill", "Pause", "Elect"]
    click_action(page, 3001, "Stop")
    wait_for_node(page, 3001, "down")
    assert list_enabled_actions(page, 3001) == ["Start"]

    click_action(page, 3001, "Start")
    wait_for_text(page, "#quorum", "Voters that respond: 3 of 3")


def test_lost_majority_is_in_view_and_no_topic_is_in_sync(browser, port):
    cluster = port.start_cluster(nodes=THREE_VOTERS, broker_listen="127.0.0.1:0", topic=["orders:6:3", "local:1"])
    browser.get(port.url)
    click_action(browser, 3001, "Kill")
    click_action(browser, 3002, "Kill")

    quorum = wait_for_text(browser, "#quorum", "No leader")

    assert "Voters that respond: 1 of 3" in quorum.text
    assert "the last committed one" in quorum.text
    assert is_in_view(quorum)
    wait_for_text(browser, "#topics tr", "orders 6 3 6 with a replica that does not respond")
    wait_for_text(browser, "#topics tr", "local 1 1 last known: in sync")
    wait_for_text(browser, "#verdict", ": blocked")
    assert port.request("GET", f"/clusters/{cluster['id']}").body["node_id"] == -1


def test_rejected_node_action_is_reported_in_its_row(browser, port):
    port.start_cluster(nodes=THREE_VOTERS, killed=[3001, 3002])
    browser.get(port.url)
    click_action(browser, 3000, "Elect")
    wait_for_node(browser, 3000, ": node 3000 has no majority of the voters")


def test_opened_request_has_its_correlation_id(page, cluster):
    with connect(cluster) as connection:
        connection.sendall(encode_request(ApiVersionsRequest(), version=0, correlation_id=7))
        wait_for_text(page, "#requests summary", "NONE (0)").click()
    wait_for_text(page, "#requests tr", "00000007 header.correlation_id 7")


def test_fault_shows_why_it_cannot_hit(page):
    submit_fault(page, "Metadata version=99 hold")
    wait_for_text(page, "#faults .warning", "Warning: the served versions of Metadata are")


def test_fault_shows_why_it_has_changed_nothing(page, cluster):
    click_action(page, 3002, "Kill")
    wait_for_node(page, 3002, "down")
    submit_fault(page, "ApiVersions elect=3002")
    wait_for_text(page, "#faults tr", "elect=3002")
    with connect(cluster) as connection:
        connection.sendall(API_VERSIONS_FRAME)
        wait_for_text(page, "#faults .warning", "Warning: at hit 1: cannot elect: node 3002 is down")


def test_listed_fault_can_be_injected_again_and_a_double_click_injects_it_once(page, port, cluster):
    path = f"/clusters/{cluster['id']}/faults"
    fault = {"api": "DescribeCluster", "times": None, "client_id": "my client", "edit": {"controllerId": -1}}
    port.request("POST", path, fault)
    listed = wait_for_text(page, "#faults code", "DescribeCluster").text

    page.find_element(By.ID, "parameters").send_keys(listed)
    ActionChains(page).double_click(page.find_element(By.ID, "inject")).perform()
    wait_for_text(page, "#faults tr:nth-child(2)", listed)
    # A later fault shows that the page has sent all earlier ones.
    submit_fault(page, "Vote hold")
    wait_for_text(page, "#faults tr", "Vote hold")

    assert [listed["words"] for listed in port.request("GET", path).body] == [
        fault,
        fault,
        {"api": "Vote", "hold": True},
    ]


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


def test_invalid_fault_is_reported_beside_the_form_after_scrolling_down(page):
    set_viewport(page, 1100, 500)
    page.execute_script("document.getElementById('fault').scrollIntoView({block: 'center'})")

    submit_fault(page, "UnregisterControler hold")

    assert is_in_view(wait_for_text(page, "#fault .error", "did you mean UnregisterController?"))
    assert not is_in_view(page.find_element(By.TAG_NAME, "h1"))


def test_page_fits_a_narrow_window(port, browser):
    port.start_cluster(nodes=THREE_VOTERS)
    # Discard what earlier pages logged.
    browser.get("about:blank")
    browser.get_log("browser")
    set_viewport(browser, 390)
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "leader")
    assert fits_its_window(browser)
    assert browser.get_log("browser") == []


def test_page_shows_a_broker_only_node_beside_its_stale_controller_registration(browser, port):
    port.start_cluster(nodes="1=4.4,11=4.4/roles=broker", register="11=4.4")
    browser.get(port.url)
    wait_for_text(browser, "#nodes tr", "11 broker running")
    wait_for_text(browser, "#registrations tr", "11 stale, absent")

"""A fault that cannot reach its requests gets a warning, or is rejected.

The mock controller has the default id 3000, and the first real broker has the id 1. A `Plan` starts neither.
"""

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import running
from mockcontroller.embedded.handle import FaultNotTriggeredError
from mockcontroller.node.plan import Plan
from mockcontroller.options.api_names import api_keys
from mockcontroller.options.fault_syntax import parse_fault
from tests.support.mocks.control_port import control_port

MOCK_BROKER = {"broker_listen": "127.0.0.1:0"}
REAL_BROKER = {"real_brokers": 1}
PROXIED_BROKER = {"real_brokers": 1, "proxy_brokers": True}
SASL = {"sasl_user": "alice=wonderland"}


def find_warning(options, fault):
    return Plan.of(options).describe_fault_reach().find_warning(parse_fault(fault))


@pytest.mark.parametrize(
    ("options", "fault", "warning"),
    [
        # The mock lacks the listener, version, authentication or API.
        ({}, "Produce hold", "needs --broker-listen, or --real-brokers 1 --proxy-brokers"),
        ({}, "lag", "needs --broker-listen"),
        (MOCK_BROKER, "Envelope lag", "broker listeners, which do not serve Envelope"),
        ({}, "Produce node=3000 hold", "needs --broker-listen"),
        ({}, "DescribeCluster version=99 hold", "the served versions of DescribeCluster are 0-"),
        ({}, "principal=User:alice hold", "needs --sasl-user"),
        ({"api_versions": "CreateTopics=none"}, "CreateTopics hold", "--api-versions"),
        ({"release": "3.9", **MOCK_BROKER}, "StreamsGroupHeartbeat hold", "--release"),
        # The mock authenticates a client before it applies faults.
        (SASL, "SaslAuthenticate hold", "only after authentication"),
        # Without the proxy, the clients of a real broker bypass the mock.
        (REAL_BROKER, "Produce hold", "Produce requests to the real brokers need --proxy-brokers"),
        (REAL_BROKER, "Metadata hold", "need --proxy-brokers"),
        (REAL_BROKER, "Fetch hold", "it matches their replication"),
        (REAL_BROKER, "lag", "does not apply to real brokers"),
        (REAL_BROKER, "hold", "the real brokers' own requests"),
        # The selected node or version does not serve the API.
        (PROXIED_BROKER, "Produce node=3000 hold", "node 3000 does not serve Produce"),
        (PROXIED_BROKER, "BrokerHeartbeat node=1 hold", "node 1 does not serve BrokerHeartbeat"),
        (PROXIED_BROKER, "Produce version=2 hold", "the served versions of Produce are 3-"),
        # A broker's own requests bypass the proxy.
        (PROXIED_BROKER, "Fetch client_id=raft-client-1 hold", "need node=3000"),
        (PROXIED_BROKER, "WriteTxnMarkers hold", "to one another directly"),
    ],
)
def test_the_warning_names_what_is_missing(options, fault, warning):
    assert warning in find_warning(options, fault)


@pytest.mark.parametrize(
    ("options", "fault"),
    [
        # The controller listener serves these. ApiVersions gets a response in any version.
        ({}, "hold"),
        ({}, "UnregisterController hold"),
        ({}, "ApiVersions version=99 hold"),
        (SASL, "principal=User:alice hold"),
        # The mock's broker listener serves these.
        (MOCK_BROKER, "lag"),
        (MOCK_BROKER, "Produce hold"),
        # A mock broker forwards these to the controller.
        (MOCK_BROKER, "Envelope drop=after"),
        (MOCK_BROKER, "UnregisterController node=3000 drop=after"),
        # A real broker sends or forwards these to the controller.
        (REAL_BROKER, "CreateTopics hold"),
        (REAL_BROKER, "Fetch node=3000 hold"),
        (REAL_BROKER, "BrokerHeartbeat hold"),
        # These pass through the proxy.
        (PROXIED_BROKER, "hold"),
        (PROXIED_BROKER, "Fetch hold"),
        (PROXIED_BROKER, "EndTxn node=1 hold"),
        (PROXIED_BROKER, "Produce version=3 hold"),
        (PROXIED_BROKER, "CreateTopics commit=fail"),
        # Kafka 3.9 still serves the oldest versions of Produce.
        ({**PROXIED_BROKER, "release": "3.9"}, "Produce version=2 hold"),
        # The proxy also sees the authentication.
        ({**PROXIED_BROKER, **SASL}, "SaslAuthenticate hold"),
    ],
)
def test_a_fault_that_reaches_its_requests_has_no_warning(options, fault):
    assert find_warning(options, fault) is None


def test_an_api_has_a_warning_exactly_if_the_controller_does_not_serve_it():
    plan = Plan.of({})
    served = plan.nodes[0].list_api_versions()["controller"]
    reach = plan.describe_fault_reach()
    warned = {key for api, key in api_keys().items() if reach.find_warning(parse_fault(f"{api} hold"))}
    assert warned == set(api_keys().values()) - served.keys()


@pytest.mark.parametrize(
    ("options", "fault", "message"),
    [
        (REAL_BROKER, "node=1 hold", "node=1: that is a real broker, which needs --proxy-brokers"),
        (PROXIED_BROKER, "lag", "lag cannot be used with --proxy-brokers"),
        (PROXIED_BROKER, "kill=1", "kill=1: that is a real broker"),
        (PROXIED_BROKER, "elect=1", "elect=1: that is a real broker"),
        (PROXIED_BROKER, "Produce commit=fail", "commit cannot be used with Produce"),
        (PROXIED_BROKER, "CreateTopics node=1 commit=hold", "commit cannot be used with node=1"),
        (PROXIED_BROKER, "node=2 hold", "the nodes are 3000, 1"),
    ],
)
def test_an_action_that_cannot_work_at_a_real_broker_is_rejected(options, fault, message):
    with pytest.raises(OptionError, match=message):
        Plan.of({**options, "fault": fault})


def test_the_warning_is_logged_and_explains_the_untriggered_fault(caplog):
    with running() as mock:
        fault = mock.fault("Produce hold")
        assert "--broker-listen" in fault.warning
        assert fault.warning in caplog.text
        with pytest.raises(FaultNotTriggeredError, match="needs --broker-listen"):
            mock.check_faults()


def test_the_control_port_shows_the_warning():
    with control_port() as port:
        path = f"/clusters/{port.start_cluster()['id']}/faults"
        assert "--broker-listen" in port.request("POST", path, {"api": "Produce", "hold": True}).body["warning"]
        assert "warning" not in port.request("POST", path, {"api": "DescribeCluster", "hold": True}).body


def test_kill_without_an_id_is_not_taken_for_real_broker_1():
    """A bare ``kill`` is parsed as ``True``, which equals 1 in Python."""
    assert find_warning({**PROXIED_BROKER, "fault": "kill"}, "kill") is None

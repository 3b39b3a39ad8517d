"""``request`` chooses a version that carries the caller's fields, or takes the caller's version."""

import pytest

from kafkaproto import Message, UnsupportedVersionError
from kafkaproto.client import UnsupportedByServerError
from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.decommission import DecommissionControllerRequest, DecommissionControllerResponse
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from mockcontroller import running
from tests.support.releases import get_versions

NODE_ID = 3000
STOPPED_CONTROLLER_ID = 9990


@pytest.fixture
def mock():
    with running(node_id=NODE_ID, release="3.9", broker_listen="127.0.0.1:0", topic=["a", "b"]) as mock:
        yield mock


@pytest.fixture
def admin(mock):
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        yield admin


def test_field_that_the_highest_version_omits_is_sent(admin):
    """DeleteTopics v6 replaces ``topic_names`` by ``topics``. The old field is ignorable, so v6 would drop it."""
    admin.request(DeleteTopicsRequest(topic_names=["a"], timeout_ms=1000), DeleteTopicsResponse)
    assert admin.list_topics() == ["b"]


def test_field_that_the_highest_version_rejects_is_sent(admin):
    """FindCoordinator has ``key`` up to v3. The field is not ignorable, so later versions can't encode it."""
    assert admin.request(FindCoordinatorRequest(key="g"), FindCoordinatorResponse).node_id == NODE_ID


def test_fields_that_no_version_has_together_are_sent_in_the_highest(admin):
    """DeleteTopics v6 has only ``topics``, so only "b" is deleted."""
    request = DeleteTopicsRequest(topic_names=["a"], topics=[DeleteTopicState(name="b")], timeout_ms=1000)
    admin.request(request, DeleteTopicsResponse)
    assert admin.list_topics() == ["a"]


def test_given_version_is_used(admin):
    """The Metadata response has a cluster id from v2 on."""
    assert admin.request(MetadataRequest(), MetadataResponse, version=1).cluster_id is None
    assert admin.request(MetadataRequest(), MetadataResponse, version=2).cluster_id is not None


def test_version_that_the_client_lacks_is_an_error(admin):
    versions = get_versions("MetadataRequest")
    with pytest.raises(UnsupportedVersionError, match=rf"version 99 is not one of its versions \({versions}\)"):
        admin.request(MetadataRequest(), MetadataResponse, version=99)


def test_version_that_the_server_lacks_is_an_error(admin):
    """Kafka 3.9 supports Metadata up to v12."""
    with pytest.raises(UnsupportedByServerError, match="version 13 was requested, but the common versions are 0 to 12"):
        admin.request(MetadataRequest(), MetadataResponse, version=13)


@pytest.mark.parametrize(
    "response_class",
    [
        pytest.param(MetadataResponse, id="another API"),
        pytest.param(type("Subclass", (DeleteTopicsResponse,), {}), id="subclass"),
    ],
)
def test_response_class_is_checked_before_anything_is_sent(admin, response_class):
    request = DeleteTopicsRequest(topic_names=["a"], timeout_ms=1000)
    reason = f"answer: expected the class of the response to DeleteTopicsRequest, got {response_class.__name__}"
    with pytest.raises(TypeError, match=reason):
        admin.request(request, response_class)
    assert admin.list_topics() == ["a", "b"]


def test_response_cannot_be_sent_as_a_request(admin):
    with pytest.raises(TypeError, match="message: expected a request, got MetadataResponse"):
        admin.request(MetadataResponse(), MetadataResponse)


def test_base_class_stands_for_any_response(admin):
    assert type(admin.request(MetadataRequest(), Message)) is MetadataResponse


def test_response_of_an_overlay_has_the_given_class():
    """The "decommission" schema overlay defines its own classes for the API key of UnregisterController."""
    with (
        running(register=f"{STOPPED_CONTROLLER_ID}=4.0") as mock,
        AdminClient(bootstrap_controllers=mock.bootstrap) as admin,
    ):
        response = admin.request(
            DecommissionControllerRequest(controller_id=STOPPED_CONTROLLER_ID), DecommissionControllerResponse
        )
    assert type(response) is DecommissionControllerResponse

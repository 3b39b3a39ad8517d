"""Tests building an error response in the form of each API."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import filterfalse

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    AlterConfigsRequest,
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    DescribeConfigsRequest,
    ElectLeadersRequest,
    RequestHeader,
)
from kafkaproto.messages.alter_client_quotas_request import AlterClientQuotasRequest, EntityData, EntryData
from kafkaproto.messages.alter_configs_request import AlterConfigsResource
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.base import Message, Struct
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.protocol.frames import Request
from kafkaproto.protocol.releases import RELEASES, release_facts
from kafkaproto.schema.model import ArrayType, Primitive, StructType
from kafkaproto.sets import SchemaSet
from mockcontroller.exchange.error_summary import summarize_errors
from mockcontroller.exchange.errors import error_response
from mockcontroller.options.api_versions import list_api_versions

SCHEMA_SET = SchemaSet.bundled()
ERROR_MESSAGE = "text"
SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2

_ARRAY_ELEMENTS_BY_TYPE: dict[object, object] = {Primitive.STRING: "a", Primitive.INT32: 5}


def _build_request(body: Message, version: int) -> Request:
    key = body.schema().api_key
    assert key is not None
    header = RequestHeader(request_api_key=key, request_api_version=version)
    return Request(header, header_version=2, body=body)


def _get_fields(struct: Struct) -> dict[str, object]:
    return {name: getattr(struct, name) for name in struct.FIELDS}


def _list_arrays(struct: Struct) -> list[list]:
    return [value for value in _get_fields(struct).values() if isinstance(value, list)]


def _reject(request: Request) -> Message:
    """Return the NOT_CONTROLLER response to a request, as a client decodes it."""
    response = error_response(SCHEMA_SET, request, ErrorCode.NOT_CONTROLLER, ERROR_MESSAGE)
    return SCHEMA_SET.decode(type(response), request.api_version, SCHEMA_SET.encode(response, request.api_version))


def _list_error_results(body: Message, version: int) -> list[dict[str, object]]:
    """Return the fields of each result in the error response to ``body``. The results are its first array."""
    response = _reject(_build_request(body, version))
    results, *_ = _list_arrays(response)
    return [_get_fields(result) for result in results]


def _fill_arrays(struct: Struct, struct_name: str, message: type[Message], version: int) -> None:
    """Put one item in every array, so that the response needs every nested result."""
    schema = message.schema()
    for field in schema.struct(struct_name).fields:
        if version in field.versions and isinstance(field.type, ArrayType):
            element = field.type.element
            if isinstance(element, StructType):
                item = message.STRUCTS[element.name]()
                _fill_arrays(item, element.name, message, version)
                setattr(struct, field.attribute, [item])
            elif element in _ARRAY_ELEMENTS_BY_TYPE:
                setattr(struct, field.attribute, [_ARRAY_ELEMENTS_BY_TYPE[element]])


def _iter_filled_requests(release: str) -> Iterator[Request]:
    """Yield a request with filled arrays for each API version that the release serves."""
    for key, (low, high) in list_api_versions(release_facts(release)).items():
        request_type = SCHEMA_SET.request(key)
        for version in range(low, high + 1):
            body = request_type()
            _fill_arrays(body, request_type.NAME, request_type, version)
            yield _build_request(body, version)


def _has_items(request: Request) -> bool:
    return any(_list_arrays(request.body))


@pytest.mark.parametrize("release", RELEASES)
def test_response_to_every_request_with_items_carries_the_error(release: str) -> None:
    for request in filter(_has_items, _iter_filled_requests(release)):
        assert errors_of(_reject(request)) == [ErrorCode.NOT_CONTROLLER], request.header


@pytest.mark.parametrize("release", RELEASES)
def test_response_to_every_request_without_items_defines_a_top_level_error(release: str) -> None:
    for request in filterfalse(_has_items, _iter_filled_requests(release)):
        response = _reject(request)
        assert "ErrorCode" in [field.name for field in response.schema().root.fields], request.header
        assert errors_of(response) == [ErrorCode.NOT_CONTROLLER], request.header


def test_create_topics_results_repeat_the_topic_names() -> None:
    topics = [CreatableTopic(name="a"), CreatableTopic(name="b")]
    (single_result,) = _list_error_results(CreateTopicsRequest(topics=topics[:1]), version=5)
    results = _list_error_results(CreateTopicsRequest(topics=topics), version=5)
    assert results == [single_result | {"name": "a"}, single_result | {"name": "b"}]


def test_create_partitions_results_repeat_the_topic_names() -> None:
    partitions = CreatePartitionsRequest(topics=[CreatePartitionsTopic(name="a", count=3)])
    assert _list_error_results(partitions, version=3) == [
        {"name": "a", "error_code": ErrorCode.NOT_CONTROLLER, "error_message": ERROR_MESSAGE}
    ]


def test_alter_configs_results_repeat_the_resources() -> None:
    alter_request = AlterConfigsRequest(
        resources=[AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="1")]
    )
    assert _list_error_results(alter_request, version=2) == [
        {
            "error_code": ErrorCode.NOT_CONTROLLER,
            "error_message": ERROR_MESSAGE,
            "resource_type": ConfigResourceType.BROKER,
            "resource_name": "1",
        }
    ]


def test_describe_configs_results_repeat_the_resources() -> None:
    describe_request = DescribeConfigsRequest(
        resources=[DescribeConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="1")]
    )
    result = _list_error_results(describe_request, version=4)[0]
    assert result["error_code"] == ErrorCode.NOT_CONTROLLER
    assert result["resource_type"] == ConfigResourceType.BROKER
    assert result["resource_name"] == "1"
    assert result["configs"] == []


def test_results_repeat_names_that_are_plain_strings() -> None:
    """DeleteTopics named its topics without a struct up to version 5."""
    v5_results = _list_error_results(DeleteTopicsRequest(topic_names=["a", "b"]), version=5)
    assert [(result["name"], result["error_code"]) for result in v5_results] == [
        ("a", ErrorCode.NOT_CONTROLLER),
        ("b", ErrorCode.NOT_CONTROLLER),
    ]


def test_results_repeat_names_that_are_in_structs() -> None:
    v6_results = _list_error_results(DeleteTopicsRequest(topics=[DeleteTopicState(name="a")]), version=6)
    assert [(result["name"], result["error_code"]) for result in v6_results] == [("a", ErrorCode.NOT_CONTROLLER)]


def test_each_partition_gets_a_result() -> None:
    """ElectLeaders has no top-level code in version 0."""
    request = ElectLeadersRequest(topic_partitions=[TopicPartitions(topic="a", partitions=[3, 4])])
    topics = _list_error_results(request, version=0)
    assert topics[0]["topic"] == "a"
    results = topics[0]["partition_result"]
    assert isinstance(results, list)
    assert [(result.partition_id, result.error_code) for result in results] == [
        (3, ErrorCode.NOT_CONTROLLER),
        (4, ErrorCode.NOT_CONTROLLER),
    ]


def test_election_of_all_partitions_gets_no_results() -> None:
    assert _list_error_results(ElectLeadersRequest(topic_partitions=None), version=0) == []


def test_scram_deletions_and_upsertions_give_one_result_per_user() -> None:
    request = AlterUserScramCredentialsRequest(
        deletions=[ScramCredentialDeletion(name="a", mechanism=SCRAM_SHA_256)],
        upsertions=[
            ScramCredentialUpsertion(name="b", mechanism=SCRAM_SHA_256),
            ScramCredentialUpsertion(name="a", mechanism=SCRAM_SHA_512),
        ],
    )
    response = error_response(SCHEMA_SET, _build_request(request, version=0), ErrorCode.NOT_CONTROLLER)
    assert isinstance(response, AlterUserScramCredentialsResponse)
    assert [(result.user, result.error_code, result.error_message) for result in response.results] == [
        ("a", ErrorCode.NOT_CONTROLLER, None),
        ("b", ErrorCode.NOT_CONTROLLER, None),
    ]


def test_results_repeat_nested_quota_entities() -> None:
    entity = [EntityData(entity_type="user", entity_name="a"), EntityData(entity_type="client-id", entity_name=None)]
    result = _list_error_results(AlterClientQuotasRequest(entries=[EntryData(entity=entity)]), version=1)[0]
    entities = result["entity"]
    assert isinstance(entities, list)
    assert [(part.entity_type, part.entity_name) for part in entities] == [("user", "a"), ("client-id", None)]


def test_add_partitions_to_txn_has_the_error_under_its_own_field_name():
    fields = {
        "v3AndBelowTransactionalId": "t",
        "v3AndBelowProducerId": 1,
        "v3AndBelowProducerEpoch": 0,
        "v3AndBelowTopics": [{"name": "orders", "partitions": [4]}],
    }
    body = SCHEMA_SET.from_json("AddPartitionsToTxnRequest", version=3, value=fields)
    request = SCHEMA_SET.decode_request(SCHEMA_SET.encode_request(body, version=3))
    response = error_response(SCHEMA_SET, request, ErrorCode.NOT_COORDINATOR)
    assert SCHEMA_SET.to_json(response, version=3)["resultsByTopicV3AndBelow"] == [
        {
            "name": "orders",
            "resultsByPartition": [{"partitionIndex": 4, "partitionErrorCode": ErrorCode.NOT_COORDINATOR}],
        }
    ]
    assert summarize_errors(response) == "NOT_COORDINATOR"

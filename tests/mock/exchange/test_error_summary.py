"""Tests finding and naming the error codes of a response."""

from __future__ import annotations

from kafkaproto.messages import (
    ApiVersionsResponse,
    UpdateFeaturesResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from mockcontroller.exchange.error_summary import summarize_errors


def test_summary_is_the_error_name_or_an_unknown_code() -> None:
    assert summarize_errors(UpdateFeaturesResponse()) == "NONE"
    rejected = UpdateFeaturesResponse(error_code=ErrorCode.INVALID_UPDATE_VERSION)
    assert summarize_errors(rejected) == "INVALID_UPDATE_VERSION"
    assert summarize_errors(UpdateFeaturesResponse(error_code=999)) == "999"


def test_error_search_skips_fields_without_error_codes() -> None:
    """This keeps long responses cheap. The invalid items here would fail if they were visited."""
    untouched = object()
    assert errors_of(ApiVersionsResponse(api_keys=[untouched] * 1000)) == []  # type: ignore[list-item]

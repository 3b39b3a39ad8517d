"""A request handler that records the principals that it sees."""

from __future__ import annotations

from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
)
from mockcontroller.exchange.requests import Reply, RequestContext
from tests.unit.listener.stand_ins import ImmediateStandIn


class PrincipalRecorder(ImmediateStandIn):
    """Records the principal of each request. A supported ApiVersions gets an empty response and is not recorded."""

    def __init__(self) -> None:
        super().__init__()
        self.principals: list[str] = []

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        if isinstance(context.request.body, ApiVersionsRequest) and not context.unsupported_version:
            return Reply(ApiVersionsResponse(), context.request.api_version)
        self.principals.append(context.client.principal)
        return super().answer(context)

"""Builds the observations of an application's run, so that its verdict can be tested without brokers."""

from kafkaproto import messages
from mockcontroller.exchange.received import Completion, ReceivedRequest
from mockcontroller.failure_points.client_under_test import ClientResult
from mockcontroller.failure_points.delivery.application import ApplicationRun, Attempt
from mockcontroller.failure_points.points import BaselineRequest, Point, build_cases


def build_request(api, outcome="NONE", **fields):
    if api == "Produce":
        fields = {"acks": -1, **fields}
    body = getattr(messages, f"{api}Request")(**fields)
    completion = Completion()
    completion.outcome = outcome
    schema = body.schema()
    version = max(schema.valid_versions)
    return ReceivedRequest(
        schema.api_key, version, "app", body, "127.0.0.1:1", "User:ANONYMOUS", 1, "broker", completion
    )


def build_attempt(*requests, exit_code=0, has_crashed=False):
    """Each request is an API's name, or the result of `build_request`."""
    received = [build_request(request) if isinstance(request, str) else request for request in requests]
    return Attempt(ClientResult(None if has_crashed else exit_code), has_crashed, received)


def build_run(records, *attempts, all_triggered=True):
    """Each character of ``records`` is a record."""
    return ApplicationRun(attempts, list(records), all_triggered, obstacles=[], seconds=1.0)


def build_case(name):
    api, _, nth = name.partition("@")[2].partition("#")
    (case,) = build_cases(name, [BaselineRequest(Point(api, int(nth)), refusal=None, at_broker=True)])
    return case

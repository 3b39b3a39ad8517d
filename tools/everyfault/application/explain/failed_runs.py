"""Builds the error message for a run without faults that has failed.

The message begins with what was observed. The application's output follows, and then hints on what to change.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from everyfault.application.explain.progress import describe_progress, describe_responses
from everyfault.application.explain.refused_versions import check_versions
from everyfault.application.model.attempts import StopReason
from everyfault.application.model.calls import Phase
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.settings import NUMBERED_COUNT, DeliverySettings
from everyfault.cases.errors import BaselineFailedError
from everyfault.process.client_output import last_lines
from everyfault.process.client_result import describe_exit, format_failure, format_hints
from kafkaproto.common.wording import format_names

_CONNECTION_PROBLEM = re.compile(r"connect|broker|resolv|timed? ?out|\b(?:ssl|tls|dial)", re.IGNORECASE)


def check_run(ledger: Ledger, settings: DeliverySettings, address: str) -> None:
    """Raise `BaselineFailedError` unless a run without faults has succeeded, and has used the brokers and dependencies.

    ``address`` is the address of the brokers. The error quotes it if the application has sent no request to them.
    """
    result = ledger.result
    unused = list(_describe_unused_dependencies(ledger))
    if result.exit != 0 or unused:
        check_versions(ledger)
    if not result.exit:
        _check_caller(ledger)
    if not ledger.requests:
        raise BaselineFailedError(_explain_missing_connection(ledger, address))
    if result.exit == 0 and unused:
        advice = [*advise_on_responses(ledger), *advise_on_input(ledger, settings)]
        raise BaselineFailedError(format_failure(unused[0], result, advice, describe_responses(ledger)))
    if result.exit == 0:
        return

    observations = describe_input(ledger, settings)
    if "SaslHandshake" in ledger.apis and "Metadata" not in ledger.apis:
        cause = "it does not get past its SASL authentication; turn that off, or give its user to --sasl-user"
    elif ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        cause = f"the service does not finish{observations}: {ledger.stop.unfinished}"
    elif result.exit is None:
        cause = f"it does not exit within --timeout {settings.timeout:g}; add --service if it runs until it is stopped"
    else:
        cause = f"it {describe_exit(result)}{observations}"
    advice = advise_on_responses(ledger)
    # A service may read no input until its API gives it a real response. Its input and its addresses are then not the
    # problem, so the hints on them are left out.
    if not advice or ledger.fetched_inputs:
        advice += [*([] if ledger.stop is None or not ledger.stop.remedy else [ledger.stop.remedy]), *unused]
    facts = [*(describe_progress(ledger) if result.exit is None else ()), *describe_responses(ledger)]
    advice += advise_on_input(ledger, settings)
    raise BaselineFailedError(format_failure(f"without any fault {cause}", result, advice, facts))


def advise_on_responses(ledger: Ledger) -> list[str]:
    """Return a hint if the responses of ``--output-http`` may have kept the application from working.

    There are two such situations. The application has sent GET or HEAD to the runner's stand-in for the API, which has
    no real data. Or the user's own API, the TARGET of ``LISTEN=TARGET``, has accepted none of the requests.
    """
    stand_ins = [log for log in ledger.call_logs if log.dependency.target is None]
    if any(route.startswith(("GET", "HEAD")) for log in stand_ins for route, _ in log.statuses):
        return ["if it needs real responses, run a fake of that API, and give --output-http LISTEN=TARGET"]
    if any(log.statuses and not ledger.http_output for log in ledger.call_logs if log.dependency.target is not None):
        return ["only a request with a status of 2xx is stored, so check the API at TARGET and the credentials for it"]
    return []


def _check_caller(ledger: Ledger) -> None:
    caller = ledger.caller
    if caller is None or (caller.exit == 0 and ledger.accepted_calls):
        return
    check_versions(ledger)
    problem = {0: "prints nothing", None: "does not finish"}.get(caller.exit) or describe_exit(caller)
    lines = [format_failure(f"without any fault --input-command {problem}", caller)]
    lines += [f"the service printed: {line}" for line in last_lines(ledger.result.output)]
    advice = "it starts with the service, so it must retry a refused connection, print each accepted call, and exit"
    raise BaselineFailedError("\n".join([*lines, *format_hints([advice])]))


def _describe_unused_dependencies(ledger: Ledger) -> Iterator[str]:
    has_work = any(call.phase is Phase.WORK for log in ledger.call_logs for call in log.calls)
    for dependency, calls, invalid_count, *_ in ledger.call_logs:
        if invalid_count:
            yield f"{dependency}: a request is not plain HTTP/1, so it cannot be judged; use http://{dependency.listen}"
        elif ledger.accepted_calls and calls and not has_work:
            yield (
                f"{dependency}: it is used only before the first line of --input-command, so no fault would reach it; "
                "let that command make several calls, and flush each line"
            )
        elif not calls:
            subject = "no request that changes anything" if dependency.is_http else "nothing"
            yield (
                f"{dependency}: without any fault the application sends {subject} there, so no fault would reach it; "
                f"point it at {dependency.listen}"
            )


def describe_input(ledger: Ledger, settings: DeliverySettings) -> str:
    """Return a phrase on how the run's input may differ from production, to append to an error message.

    The phrase names the missing topics that the application has asked for, and the default input if the application has
    fetched it. If neither applies, the result is empty.
    """
    phrases = []
    if ledger.missing_topics:
        phrases.append(f"asking for the missing {format_names('topic', sorted(ledger.missing_topics))}")
    if numbers := describe_default_input(ledger, settings):
        phrases.append(f"fetching the default --input, {numbers}")
    return f" after {' and '.join(phrases)}" if phrases else ""


def advise_on_input(ledger: Ledger, settings: DeliverySettings) -> Iterator[str]:
    """Yield hints on how to provide the topics and records that the application may have lacked."""
    if ledger.missing_topics:
        yield "--input-topic creates a topic with input, and --output-topic or --topic an empty one"
    if describe_default_input(ledger, settings):
        yield "if it needs other records, give --input a file with one on each line"
        yield "for binary records or headers, use --input-format jsonl, or --setup with --input /dev/null"
    if "ShareFetch" in ledger.apis and not ledger.fetched_inputs:
        yield "let --setup give its group the group config share.auto.offset.reset=earliest"


def describe_default_input(ledger: Ledger, settings: DeliverySettings) -> str | None:
    """Return a phrase such as "the numbers 1 to 20" if the application has fetched the default input, or else None."""
    if settings.input is not None or not any(ledger.fetched.get(topic) for topic in ledger.input_topics):
        return None
    return f"the numbers 1 to {NUMBERED_COUNT * len(ledger.input_topics)}"


def _explain_missing_connection(ledger: Ledger, address: str) -> str:
    result = ledger.result
    if advice := advise_on_responses(ledger):
        cause = f"without any fault it sent no request to the brokers at {address}"
        return format_failure(cause, result, advice, describe_responses(ledger))
    address_advice = "check that it connects to {bootstrap_server} or the address of --broker-listen, without TLS"
    if result.exit is None:
        cause = f"it sent no request to the brokers at {address} in time, so it may have used another cluster, or TLS"
        return format_failure(cause, result, [address_advice, "raise --timeout if it starts slowly"])

    cause = f"without any fault it {describe_exit(result)} before any request"
    if result.exit == 0:
        cause += f" to {address}, so it may have used another cluster, or left its work to a background process"
        return format_failure(cause, result, [address_advice])
    # Most failures at startup, such as a missing module, have nothing to do with the address of the brokers. So the
    # hint on the address is given only if the output mentions a connection problem.
    if any(map(_CONNECTION_PROBLEM.search, last_lines(result.output))):
        return format_failure(f"{cause} to {address}", result, [address_advice])
    return format_failure(cause, result)

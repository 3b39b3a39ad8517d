"""The check of ``kafka-features`` that a static quorum becomes dynamic only if its voters' addresses work."""

from __future__ import annotations

import argparse
from typing import NamedTuple

from kafkaproto.client.errors import GuardError
from kafkaproto.client.image_reader import ImageReader
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.voter_address_reader import ConversionReading, inspect_conversion
from kafkaproto.protocol.releases import KRAFT_VERSION

KEEP_VOTERS_ADVICE = "do not remove controller.quorum.voters: a static quorum can't elect a leader without it"


class ConversionDecision(NamedTuple):
    """Whether the request leaves kraft.version out, and the warnings to print if it is sent."""

    is_left_out: bool = False
    warnings: tuple[str, ...] = ()


async def check_conversion(
    router: RequestRouter, images: ImageReader, arguments: argparse.Namespace
) -> ConversionDecision:
    """Decide whether to raise kraft.version. Raises ``GuardError`` if the command names it and an address is wrong.

    ``--release-version`` is the usual way to finalize a static quorum too, so it goes on without the feature.
    """
    reading = await inspect_conversion(router, images)
    if not reading.mismatches and not reading.failure:
        return ConversionDecision()

    mismatches = _describe_mismatches(reading)
    doubt = f"the voters' addresses cannot be checked: {reading.failure.rstrip('. ')}"
    if arguments.release_version is None:
        if mismatches:
            opening = f"Nothing was sent, since {KRAFT_VERSION}=1 makes the quorum dynamic for good."
            raise GuardError(" ".join([opening, *mismatches]))
        return ConversionDecision(warnings=(f"{KRAFT_VERSION}=1 makes a static quorum dynamic for good, but {doubt}",))

    reason = "a voter does not advertise its listed address" if mismatches else doubt
    warnings = (
        f"{KRAFT_VERSION} is left out, since {reason}",
        *mismatches,
        f"a static quorum stays static; {KEEP_VOTERS_ADVICE}",
        f"no upgrade needs a dynamic quorum; if the addresses match, --feature {KRAFT_VERSION}=1 converts it",
    )
    return ConversionDecision(is_left_out=True, warnings=warnings)


def _describe_mismatches(reading: ConversionReading) -> list[str]:
    return [f"{mismatch.describe()} Remedy: {advice}." for mismatch, advice in reading.mismatches]

"""The rule for making a static quorum dynamic: each voter must advertise the address at which the nodes list it.

A static quorum dials the addresses in ``controller.quorum.voters``, so a wrong advertised address can go unnoticed.
The conversion replaces them with the advertised ones, and cannot be undone.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.protocol.addresses import Address, is_same_address


class AddressMismatch(NamedTuple):
    """A voter whose advertised address is not the one in the voter list of the node ``owner_id``."""

    voter_id: int
    advertised: Address
    owner_id: int
    listed: Address

    def describe(self) -> str:
        """Return the sentences that name both addresses and the consequence."""
        if self.advertised.is_wildcard:
            claim = f"listens on {self.advertised} and so advertises a name that Kafka derives"
        else:
            claim = f"advertises {self.advertised}"
        return (
            f"Voter {self.voter_id} {claim}, but {STATIC_VOTERS} of node {self.owner_id} has {self.listed}. "
            "A dynamic quorum would use the advertised address, and may fail at the next restart or leader change."
        )

    def advise(self, listener: str | None, *, advertises_bound_address: bool) -> Advice:
        """Return the remedy. ``listener`` is the name of the voter's first controller listener, if that is known.

        ``advertises_bound_address`` says that the voter is no broker and has no ``advertised.listeners``.
        """
        if self.listed.is_wildcard:
            return Advice.of(f"before converting, give it a routable host in {STATIC_VOTERS}")
        entry = f"{listener or 'NAME'}://{self.listed}"
        remedy = f"before converting, and {AFTER_STOP_GATE}, restart it on 3.9 or later with {entry} in {ADVERTISED}"
        if advertises_bound_address:
            remedy += (
                f", or in {LISTENERS} if its container image is Apache's or Confluent's, which may reject the former"
            )
        return Advice.of(remedy)


def find_mismatch(
    voter_id: int, own_addresses: Sequence[Address], listings: Iterable[tuple[int, Address]]
) -> AddressMismatch | None:
    """Return the first difference between the addresses that a voter reports and those that the nodes list for it.

    Each listing is the id of a node, and the voter's address in that node's list. A wildcard matches nothing, since
    only the voter knows the name that Kafka derives for it.
    """
    for owner_id, listed in listings:
        for address in own_addresses:
            if address.is_wildcard or not is_same_address(address, listed):
                return AddressMismatch(voter_id, address, owner_id, listed)
    return None

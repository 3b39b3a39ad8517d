"""Tests which addresses a client tries, and the notes that it adds to their errors.

Seeds are the addresses at which the client asks about the cluster, in order. ``FORWARD`` is a port-forward, which no
node advertises, and ``WILDCARD`` has the host 0.0.0.0.
"""

import pytest

from kafkaproto.client import (
    Address,
    AdminError,
    ErrorCode,
    Node,
    NodeUnreachableError,
    QuorumInfo,
    RaftEndpoint,
    Replica,
)
from kafkaproto.client.address_book import BROKER, CONTROLLER, AddressBook
from kafkaproto.client.quorum import NO_DIRECTORY
from kafkaproto.protocol.addresses import AddressMap
from tests.support.client.scripted_cluster import EPOCH, FOLLOWER, FOLLOWER_ID, FORWARD, LEADER, LEADER_ID, WILDCARD

UNKNOWN_LEADER_ID = -1


def make_book(*bootstrap, role=CONTROLLER, connect_to=()):
    return AddressBook(bootstrap, role, AddressMap.parse(connect_to))


def build_quorum(*listeners):
    """Build a quorum whose only voter has the leader's address under each listener name."""
    voter = Replica(LEADER_ID, NO_DIRECTORY, log_end_offset=0, last_fetch_timestamp=0, last_caught_up_timestamp=0)
    endpoints = tuple(RaftEndpoint(name, LEADER.host, LEADER.port) for name in listeners)
    return QuorumInfo(
        LEADER_ID, EPOCH, high_watermark=0, voters=(voter,), observers=(), endpoints={LEADER_ID: endpoints}
    )


def test_leader_is_initially_unknown():
    assert make_book(FORWARD).leader_id == UNKNOWN_LEADER_ID


def test_wildcard_is_dialable_only_if_listed_or_mapped():
    assert not make_book(FORWARD).is_dialable(WILDCARD)
    assert make_book(WILDCARD).is_dialable(WILDCARD)
    assert make_book(LEADER, connect_to=[f"{WILDCARD}={FORWARD}"]).is_dialable(WILDCARD)


@pytest.mark.parametrize(
    ("listeners", "seeds"), [(["INTERNAL"], [FORWARD, LEADER]), (["INTERNAL", "EXTERNAL"], [FORWARD])]
)
def test_voters_become_seeds_only_if_the_quorum_has_one_listener(listeners, seeds):
    book = make_book(FORWARD)
    book.record_quorum(build_quorum(*listeners))
    assert book.seeds == seeds


def test_only_unfenced_brokers_become_seeds():
    unfenced = Node(id=1, host="unfenced.invalid", port=9092)
    fenced = Node(id=2, host="fenced.invalid", port=9092, is_fenced=True)
    book = make_book(FORWARD, role=BROKER)
    book.record_nodes((unfenced, fenced))
    assert book.seeds == [FORWARD, unfenced.address]


def test_only_bootstrap_hosts_substitute_for_a_wildcard():
    book = make_book(FORWARD)
    book.record_leader(LEADER_ID, LEADER)
    assert book.substitute_bootstrap_hosts([WILDCARD.port]) == [Address(FORWARD.host, WILDCARD.port)]


def test_voters_replace_the_bootstrap_addresses_with_the_leader_first():
    book = make_book(FORWARD, FOLLOWER)
    book.start_from_voters({FOLLOWER_ID: [FOLLOWER], LEADER_ID: [LEADER]}, LEADER_ID)
    assert book.seeds == [LEADER, FOLLOWER]


@pytest.mark.parametrize(
    ("address", "owner"), [(LEADER, f"the leader, controller {LEADER_ID}"), (FOLLOWER, f"controller {FOLLOWER_ID}")]
)
def test_note_on_an_unreachable_address_names_its_owner_and_a_remedy(address, owner):
    book = make_book(FORWARD)
    book.start_from_voters({FOLLOWER_ID: [FOLLOWER], LEADER_ID: [LEADER]}, LEADER_ID)
    error = NodeUnreachableError(address, "refused")
    book.explain(error)
    assert f"advertised address of {owner};" in error.note
    assert f"--connect-to {address}=HOST:PORT" in error.note


def test_note_on_a_retriable_error_names_the_mapped_address():
    error = AdminError("UnregisterBroker", ErrorCode.NOT_CONTROLLER, server_message=None, address=LEADER)
    make_book(LEADER, connect_to=[f"{LEADER}={FORWARD}"]).explain(error)
    assert error.note == f"{LEADER} is dialled at {FORWARD}"

"""Connections that have the same addresses are listed separately."""

import io

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.packets import ACK, RST
from kafkaproto.captures.pcap_writer import CaptureWriter
from tests.unit.captures.builders import CLIENT, SERVER, connection, interleave, tcp
from tests.unit.captures.conversations import BUNDLED, pairs
from tests.unit.captures.routes import FRAMES, MASQUERADED, PAIRS, read


@pytest.mark.parametrize(
    ("numbers", "later_numbers"),
    [((0, 0), (0, 0)), ((0x31415926, 0x9E3779B9), (0x50000000, 0x70000000))],
    ids=["equal small numbers", "other large numbers"],
)
@pytest.mark.parametrize("is_reset", [False, True])
@pytest.mark.parametrize("skipped", [0, 1], ids=["with the client's SYN", "without"])
def test_a_handshake_after_the_end_starts_a_new_connection(skipped, is_reset, numbers, later_numbers):
    packets = connection(FRAMES, numbers=numbers)
    if is_reset:
        packets[-2:] = [tcp(SERVER, CLIENT, 0, 0, RST | ACK)]
    later = connection(FRAMES, numbers=later_numbers)
    found = read(packets + later[skipped:])
    assert pairs(found) == PAIRS * 2
    assert len(found.dialogues) == 2
    assert found.notes == []


def test_an_earlier_tap_may_have_saved_the_end_after_the_next_handshake():
    packets = connection(FRAMES, numbers=(0, 0))
    found = read(packets[:-2] + packets[:3] + packets[-2:] + packets[3:])
    assert pairs(found) == PAIRS * 2
    assert len(found.dialogues) == 2
    assert found.notes == []


def test_a_delayed_copy_of_the_handshake_starts_no_connection():
    packets = connection(FRAMES)
    found = read(packets[:5] + packets[:2] + packets[5:])
    assert pairs(found) == PAIRS
    assert len(found.dialogues) == 1
    assert found.notes == []


@pytest.mark.parametrize("repeated", [0, 1], ids=["SYN", "SYN-ACK"])
def test_a_repeated_handshake_after_a_stray_rst_keeps_a_request_with_its_response(repeated):
    packets = connection(FRAMES)
    stray_reset = tcp(SERVER, CLIENT, 7, 0, RST)
    found = read([*packets[:5], stray_reset, packets[repeated], *packets[5:]])
    assert pairs(found) == PAIRS
    assert len(found.dialogues) == 1
    assert found.notes == []


@pytest.mark.parametrize("repeated", [0, 1], ids=["SYN", "SYN-ACK"])
def test_a_repeated_handshake_and_request_after_the_end_are_retransmissions(repeated):
    packets = connection(FRAMES)
    first_request = packets[3]
    found = read([*packets, packets[repeated], first_request])
    assert pairs(found) == PAIRS
    assert len(found.dialogues) == 1
    assert found.notes == ["connection 1: some packets were retransmitted"]


def test_a_connection_whose_first_syn_was_refused_is_listed_once_across_nat():
    def retry(client):
        packets = connection(FRAMES, client)
        refusal = tcp(SERVER, client, 0, 0, RST | ACK)
        return [packets[0], refusal, *packets]

    found = read(interleave(retry(CLIENT), retry(MASQUERADED)))
    assert pairs(found) == PAIRS
    assert len(found.dialogues) == 1


def test_a_saved_connection_gets_another_port_only_while_its_own_is_in_use():
    file = io.BytesIO()
    writer = CaptureWriter(file)
    for count in (3, 1):
        connections = [writer.connection(CLIENT, SERVER, 0) for _ in range(count)]
        for saved in connections:
            saved.add(FRAMES[0], 0, by_client=True)
            saved.end(0, by_client=True)
        for saved in connections:
            saved.add(FRAMES[1], 0, by_client=False)
            saved.end(0, by_client=False)
    found = read_input(BUNDLED, [file.getvalue()])
    assert pairs(found) == PAIRS[:1] * 4
    assert found.notes == []
    assert [listed.client.port for listed in found.dialogues] == [CLIENT.port, 1, 2, CLIENT.port]

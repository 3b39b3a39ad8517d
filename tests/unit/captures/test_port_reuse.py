"""Connections that have the same addresses are listed separately."""

import io

import pytest

from kafkaproto.captures.capture import read_input
from kafkaproto.captures.packets import ACK, RST
from kafkaproto.captures.pcap_writer import CaptureWriter
from tests.unit.captures.builders import CLIENT, SERVER, connection, tcp
from tests.unit.captures.test_capture import BUNDLED, pairs
from tests.unit.captures.test_routes import FRAMES, PAIRS, read


@pytest.mark.parametrize("numbers", [(0, 0), (0x31415926, 0x9E3779B9)])
@pytest.mark.parametrize("is_reset", [False, True])
@pytest.mark.parametrize("skipped", [0, 1], ids=["with the client's SYN", "without"])
def test_a_handshake_after_the_end_starts_a_new_connection(skipped, is_reset, numbers):
    packets = connection(FRAMES, numbers=numbers)
    if is_reset:
        packets[-2:] = [tcp(SERVER, CLIENT, 0, 0, RST | ACK)]
    found = read(packets + packets[skipped:])
    assert (pairs(found), len(found.dialogues), found.notes) == (PAIRS * 2, 2, [])


def test_an_earlier_tap_may_have_saved_the_end_after_the_next_handshake():
    packets = connection(FRAMES, numbers=(0, 0))
    found = read(packets[:-2] + packets[:3] + packets[-2:] + packets[3:])
    assert (pairs(found), len(found.dialogues), found.notes) == (PAIRS * 2, 2, [])


def test_a_delayed_copy_of_the_handshake_starts_no_connection():
    packets = connection(FRAMES)
    found = read(packets[:5] + packets[:2] + packets[5:])
    assert (pairs(found), len(found.dialogues), found.notes) == (PAIRS, 1, [])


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
    assert (pairs(found), found.notes) == (PAIRS[:1] * 4, [])
    assert [listed.client.port for listed in found.dialogues] == [CLIENT.port, 1, 2, CLIENT.port]

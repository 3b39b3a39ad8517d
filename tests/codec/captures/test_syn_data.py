"""Tests that data in a SYN packet, as TCP Fast Open sends it, is read exactly once.

``FRAMES`` are three requests, each followed by its response, and ``PAIRS`` groups them by exchange.
"""

import pytest

from tests.support.captures.builders import build_connection
from tests.support.captures.conversations import list_frame_pairs
from tests.support.captures.routes import FRAMES, PAIRS, read_ip_packets


@pytest.mark.parametrize("size", [1, 10, len(FRAMES[0])])
def test_data_in_a_syn_is_read(size):
    capture = read_ip_packets(build_connection([FRAMES[0][size:], *FRAMES[1:]], syn_data=FRAMES[0][:size]))
    assert list_frame_pairs(capture) == PAIRS
    assert capture.notes == []


def test_data_in_a_syn_counts_once_if_the_client_sends_it_again():
    syn_with_data, *_ = build_connection([], syn_data=FRAMES[0])
    _plain_syn, *later_packets = build_connection(FRAMES)
    assert list_frame_pairs(read_ip_packets([syn_with_data, *later_packets])) == PAIRS

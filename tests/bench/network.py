"""The wall times of the admin client and the commands through a relay with a network's delay, beside their peers.

``docs/dev/benchmarks.md`` has the method, and explains the targets.
"""

from kafkaproto.protocol.api_keys import ApiKey
from tests.bench.delay_relay import ROUND_TRIP_MS, count_round_trips
from tests.bench.network_calls import CALLS
from tests.bench.network_cluster import start_cluster
from tests.bench.network_commands import COMMANDS, UPGRADE_COMMANDS
from tests.bench.network_loopback import CLOCKS, SMALL_CALLS, time_small_call
from tests.bench.network_timing import OWN, find_best_ms
from tests.bench.rows import Row
from tests.bench.targets import Target

PART = "network"
_SMALL = 30
_LARGE = 3000
_SMALL_BASELINE = f"{_SMALL} topics"
_LIMIT = "the limit"
_PEER_SHARE = 0.5
_SPARE_ROUND_TRIPS = 3
_PAGED_APIS = (ApiKey.DESCRIBE_TOPIC_PARTITIONS, ApiKey.FETCH, ApiKey.FETCH_SNAPSHOT)
"""The APIs whose responses Kafka limits, so that more data needs more requests."""


def _list_cases(size):
    """Yield the title and the command or call of each comparison with peers in a cluster of this size."""
    for case in (*COMMANDS, *CALLS):
        if case.has_size:
            yield f"{case.title}, {size:,}", case
        elif size == _SMALL:
            yield case.title, case


def _name_growth(command, quantity):
    return f"{command.title}, {_LARGE:,}, {quantity}"


def _list_targets():
    for size in (_SMALL, _LARGE):
        for title, _ in _list_cases(size):
            yield Target.limit_ratio(PART, title, against=_LIMIT, must=1)
    for command in UPGRADE_COMMANDS:
        yield Target.limit_ratio(PART, _name_growth(command, "round trips"), against=_LIMIT, must=1)
    for title, (*_, peer) in SMALL_CALLS.items():
        for clock in CLOCKS:
            yield Target.limit_ratio(PART, f"{title}, {clock}", against=peer.NAME, must=1, aim=_PEER_SHARE)


TARGETS = tuple(_list_targets())


def measure_rows():
    upgrade_rounds = {command: [] for command in UPGRADE_COMMANDS}
    for size in (_SMALL, _LARGE):
        with start_cluster(size) as cluster:
            # These come first, since the calls that change topics lengthen the metadata log.
            for command, series in upgrade_rounds.items():
                series.append(command.measure(cluster))
            for title, case in _list_cases(size):
                yield from _compare_with_peers(title, case.measure(cluster))
    for command, (small_rounds, large_rounds) in upgrade_rounds.items():
        yield from _compare_sizes(command, small_rounds, large_rounds)
    for title in SMALL_CALLS:
        for clock, times_ms in time_small_call(title).items():
            own_ms = times_ms.pop(OWN)
            for peer, peer_ms in times_ms.items():
                yield _build_row(f"{title}, {clock}", "ms", own_ms, peer_ms, peer)


def _compare_with_peers(title, rounds):
    """Yield a row for each peer, and one for the limit that their times set."""
    all_rounds = [measured for series in rounds.values() for measured in series]
    assert all(measured.exchanges for measured in all_rounds), f"{title}: a client has bypassed the relay"
    own_ms = find_best_ms(rounds.pop(OWN))
    if not rounds:
        return
    for peer, series in rounds.items():
        yield _build_row(title, "ms", own_ms, find_best_ms(series), peer)

    peer_rounds = [measured for series in rounds.values() for measured in series]
    # No client can be faster than the job's longest exchange, which is a round trip and the server's work.
    least_ms = min(map(_find_longest_exchange_ms, peer_rounds))
    limit_ms = max(_PEER_SHARE * find_best_ms(peer_rounds), least_ms + _SPARE_ROUND_TRIPS * ROUND_TRIP_MS)
    yield _build_row(title, "ms", own_ms, limit_ms, _LIMIT)


def _find_longest_exchange_ms(measured):
    return max(exchange.end_s - exchange.start_s for exchange in measured.exchanges) * 1000


def _compare_sizes(command, small_rounds, large_rounds):
    """Yield the time, requests and round trips of a command in the large cluster, against those in the small one."""
    small_ms, large_ms = find_best_ms(small_rounds), find_best_ms(large_rounds)
    yield _build_row(_name_growth(command, "time"), "ms", large_ms, small_ms, _SMALL_BASELINE)

    def count_fewest(count):
        return [min(count(measured.exchanges) for measured in rounds) for rounds in (small_rounds, large_rounds)]

    small_requests, large_requests = count_fewest(_count_requests)
    yield _build_row(_name_growth(command, "requests"), "requests", large_requests, small_requests, _SMALL_BASELINE)

    title = _name_growth(command, "round trips")
    small_trips, large_trips = count_fewest(count_round_trips)
    small_pages, large_pages = count_fewest(_count_pages)
    yield _build_row(title, "round trips", large_trips, small_trips, _SMALL_BASELINE)
    yield _build_row(title, "round trips", large_trips, small_trips + large_pages - small_pages, _LIMIT)


def _count_requests(exchanges):
    return sum(exchange.api_key is not None for exchange in exchanges)


def _count_pages(exchanges):
    return count_round_trips([exchange for exchange in exchanges if exchange.api_key in _PAGED_APIS])


def _build_row(title, unit, own, baseline, against):
    return Row(title, unit, own, baseline, against, case=title, operation=PART)

"""Counts the requests to a simulated cluster, and the round trips that a client makes one after another."""

from collections import Counter
from contextlib import asynccontextmanager, suppress

import trio
import trio.testing

from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import LENGTH_PREFIX_BYTES

_API_KEY_FIELD = slice(LENGTH_PREFIX_BYTES, LENGTH_PREFIX_BYTES + 2)


class RoundTrips:
    """A network that delivers requests only once all tasks wait. The requests of one delivery share a round trip."""

    def __init__(self, connect):
        self.deliveries = []
        """The host and the API of each request, by round trip."""
        self._connect = connect
        self._held = []
        self._has_held = trio.Event()

    async def connect(self, address):
        stream = await self._connect(address)

        async def hold():
            if data := sender.get_data_nowait():
                self._held.append((address.host, stream, data))
                self._has_held.set()

        sender = trio.testing.MemorySendStream(send_all_hook=hold, close_hook=stream.send_stream.close)
        return trio.StapledStream(sender, stream.receive_stream)

    def count_requests(self):
        """Return the number of requests of each API."""
        return Counter(api for delivery in self.deliveries for _, api in delivery)

    def list_hosts(self, api):
        """Return the hosts that got this API in each round trip that has it."""
        hosts = ([host for host, sent_api in delivery if sent_api == api] for delivery in self.deliveries)
        return [sorted(of_delivery) for of_delivery in hosts if of_delivery]

    async def deliver_forever(self):
        while True:
            await self._has_held.wait()
            await trio.testing.wait_all_tasks_blocked()
            held, self._held, self._has_held = self._held, [], trio.Event()
            self.deliveries.append([(host, api) for host, _, data in held for api in _list_apis(data)])
            for _, stream, data in held:
                with suppress(trio.BrokenResourceError, trio.ClosedResourceError):
                    await stream.send_all(data)


def _list_apis(frames):
    apis = []
    while frames:
        apis.append(ApiKey(int.from_bytes(frames[_API_KEY_FIELD])))
        frames = frames[LENGTH_PREFIX_BYTES + int.from_bytes(frames[:LENGTH_PREFIX_BYTES]) :]
    return apis


@asynccontextmanager
async def count_round_trips(connection):
    """Yield the `RoundTrips` of the connections that these options of an inspection open during the block."""
    connect = connection["connect"]
    trips = RoundTrips(connect)
    connection["connect"] = trips.connect
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trips.deliver_forever)
        yield trips
        nursery.cancel_scope.cancel()
    connection["connect"] = connect

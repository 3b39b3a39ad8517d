"""Finds the client of a broker's error, which has only the id of the connection, in bounded memory."""

from __future__ import annotations

from collections import OrderedDict

from kafkaupgrade.inspection.client_evidence.sightings import Sighting, Sightings, shorten_name

MAX_CONNECTIONS = 20_000


class Rejections:
    """Joins errors with the served requests of their connections. They may be in different files, in any order."""

    def __init__(self, sightings: Sightings) -> None:
        self._sightings = sightings
        self._clients: OrderedDict[str, tuple[str, str | None]] = OrderedDict()
        self._unnamed: OrderedDict[str, Sighting] = OrderedDict()

    def add_served(self, request: Sighting) -> None:
        """Note the client id and the principal of a connection."""
        connection_id = request.connection_id
        assert connection_id is not None
        principal = request.principal and shorten_name(request.principal)
        self._clients[connection_id] = (shorten_name(request.client_id or ""), principal)
        if connection_id in self._unnamed:
            self.add_error(self._unnamed.pop(connection_id))
        if len(self._clients) > MAX_CONNECTIONS:
            self._clients.popitem(last=False)

    def add_error(self, error: Sighting) -> None:
        """Count a rejected request, or keep it until its client is known."""
        error = error._replace(has_failed=True)
        connection_id = error.connection_id
        if connection_id is None:
            self._sightings.add(error)
        elif connection_id in self._clients:
            client_id, principal = self._clients[connection_id]
            self._sightings.add(error._replace(client_id=client_id, principal=principal))
        else:
            # A broker logs each error twice, and may use an id again after its restart.
            earlier = self._unnamed.get(connection_id)
            if earlier is not None and earlier.api_version != error.api_version:
                self._sightings.add(earlier)
            self._unnamed[connection_id] = error
            self.release_errors(keep=MAX_CONNECTIONS)

    def release_errors(self, keep: int = 0) -> None:
        """Count the oldest errors without their client ids."""
        while len(self._unnamed) > keep:
            _, error = self._unnamed.popitem(last=False)
            self._sightings.add(error)

"""Turns dumps and packet captures into requests with their responses.

In pipeline order:

* ``dumps`` parses the text forms in which programs print bytes.
* ``pcap_reader`` reads pcap and pcapng; ``pcap_writer`` writes pcap.
* ``headers`` parses links, IP and tunnels, and ``packets`` finds the TCP segment after them.
* ``tcp_reassembly`` orders each connection's bytes; ``sequence_index`` recognizes it across NAT and tunnels,
  and ``route_comparison`` verifies that by its bytes.
* ``preamble`` removes the headers of ``proxy_protocol``, and detects TLS.
* ``frames`` splits the rest into frames, and ``conversations`` matches responses to requests.
* ``flows`` applies that to one captured connection, and ``capture`` to all, in bounded memory.
* ``packet_counts`` accounts for every packet.
* ``summary`` and ``formatter`` present the result.

The maintained libraries for the first half are large and slow, or under another licence. Nothing here uses sockets.
Any input is accepted: what cannot be read is reported, and the rest is shown.
"""

"""Turns dumps and packet captures into requests with their responses.

The modules, in pipeline order:

* ``dumps`` parses the text forms in which programs print bytes.
* ``pcap_reader`` reads pcap and pcapng; ``pcap_writer`` writes pcap.
* ``headers`` parses links, IP and tunnels, and ``packets`` finds the TCP segment after them.
* ``tcp_reassembly`` assigns segments to connections, and ``tcp_stream`` orders each side's bytes. ``sequence_index``
  recognizes a connection across NAT and tunnels, and ``route_comparison`` verifies the match by comparing bytes.
* ``preamble`` removes the headers that ``proxy_protocol`` parses, and detects TLS.
* ``frames`` splits the remaining bytes into frames, and ``conversations`` matches responses to requests.
* ``flows`` applies these steps to one captured connection, and ``capture`` to all connections, in bounded memory.
* ``packet_counts`` accounts for every packet.
* ``summary`` and ``formatter`` present the result.

The package parses packets itself because the maintained libraries are large and slow, or under another licence.
It uses no sockets. It accepts any input: the unreadable parts are reported, and the rest is shown.
"""

"""The cluster of ``--real-nodes``, in which every node is a process of Apache Kafka.

Each listener has a proxy, whose address the node advertises, so clients and other nodes both pass through it. The
cluster itself talks to the ports behind the proxies. It learns the leader and the metadata as an observer does.
"""

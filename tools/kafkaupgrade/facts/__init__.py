"""The first stage: what is known about a cluster, and what follows from that and the operator's goal."""

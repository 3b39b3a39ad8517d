"""The first stage: reads the facts from a running cluster, a metadata directory, or the nodes' files and logs."""

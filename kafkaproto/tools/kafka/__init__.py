"""Python equivalents of Kafka's command-line tools, with the same commands, options, output and exit codes."""

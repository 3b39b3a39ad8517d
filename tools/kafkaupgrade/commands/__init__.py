"""The command line of ``kafka-upgrade``: its options, its subcommands and its terminal."""

"""What blocks a feature update, and the commands that resolve it. The mock and ``kafka-upgrade`` both report them."""

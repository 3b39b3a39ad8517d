"""What a rollout remembers between runs. Only ``journal`` changes it."""

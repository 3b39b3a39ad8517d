"""What a rollout remembers between runs. Only ``transitions`` changes it."""

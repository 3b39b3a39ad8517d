"""The admin client, and the equivalents of Kafka's tools."""

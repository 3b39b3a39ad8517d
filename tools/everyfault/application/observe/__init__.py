"""Records the application's requests and responses as they pass the proxies."""

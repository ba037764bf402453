"""The production request mix: its objects, its cluster, its requests and their client."""

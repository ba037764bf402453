"""The quality of placements: a trace, a cluster to replay it in, and the experiments."""

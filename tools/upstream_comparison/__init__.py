"""The parts of tools/upstream."""

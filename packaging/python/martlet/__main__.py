"""`python -m martlet` is `martlet`."""

from martlet.commands import martlet

martlet()

"""The address of a server that a Service has as its endpoint."""

import subprocess

from skips import skip_on_this_machine


def own_address():
    """An address of this machine that is not loopback: endpoints may not be."""
    addresses = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=True).stdout.split()
    found = [address for address in addresses if "." in address]
    return found[0] if found else skip_on_this_machine("has only loopback addresses")

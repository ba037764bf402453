# Settings of the martlet service: the flags of `martlet serve` (man martlet-serve), without dashes.
# `systemctl restart martlet` applies them.

# The API server's address. 0.0.0.0:6443 serves other machines too.
listen: 127.0.0.1:6443

# Nodes to simulate. They run no containers.
simulated-nodes: 0

# A verified snapshot every hour, for two days. Copy them to another machine with snapshot-hook, and back up pki/ too.
snapshot-interval: 1h
snapshot-dir: /var/backups/martlet
snapshot-retention: 48

# Flags of `martlet serve`, without dashes.
listen: 0.0.0.0:6443

audit-policy-file: /etc/martlet/audit-policy.yaml
audit-log-path: /var/log/martlet/audit.log
# At most 30 rotated files of 100 MB, for at most 30 days.
audit-log-maxsize: 100
audit-log-maxbackup: 30
audit-log-maxage: 30

encryption-provider-config: /etc/martlet/encryption.yaml
encryption-provider-config-automatic-reload: true

admission-control-config-file: /etc/martlet/admission.yaml

# A verified snapshot every hour, for two days. Copy them to another machine with snapshot-hook, and back up pki/ too.
snapshot-interval: 1h
snapshot-dir: /var/backups/martlet
snapshot-retention: 48

# Prometheus alerts for what `martlet doctor` checks. Scrape each member, in a job named apiserver.
# See docs/monitoring.md.
groups:
- name: martlet
  rules:
  - alert: MartletMemberDown
    expr: up{job="apiserver"} == 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} does not respond."
      description: Start it, or check its network.
  - alert: MartletMemberCutOff
    expr: martlet_store_cut_off == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} cannot confirm reads, and serves no watches."
      description: Run martlet doctor to see whether the other members have quorum.
  - alert: MartletBuildsDiffer
    expr: martlet_member_builds > 1
    for: 2h
    labels: {severity: warning}
    annotations:
      summary: "The members run different builds."
      description: Finish the upgrade, one member at a time.
  - alert: MartletSettingsDiffer
    expr: martlet_settings_differing > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The members have different shared settings."
      description: Run martlet doctor to see which, and use the same on all members.
  - alert: MartletKeysConflict
    expr: martlet_member_keys_conflict == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} is not ready, because its keys contradict those of the others."
      description: Run martlet doctor to see which file to copy from another member.
  - alert: MartletCAExpiring
    expr: |
      martlet_certificate_expiration_timestamp_seconds{use=~"(.+-)?ca"} - time()
      < clamp_max((martlet_certificate_expiration_timestamp_seconds
        - martlet_certificate_not_before_timestamp_seconds) / 5, 90 * 86400)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The CA in {{ $labels.file }} on {{ $labels.instance }} expires soon."
      description: Rotate the CA, and distribute the new kubeconfigs.
  - alert: MartletCertificateExpiring
    expr: |
      martlet_certificate_expiration_timestamp_seconds{use!~"(.+-)?ca"} - time()
      < clamp_max((martlet_certificate_expiration_timestamp_seconds
        - martlet_certificate_not_before_timestamp_seconds) / 5, 30 * 86400)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The certificate in {{ $labels.file }} on {{ $labels.instance }} expires soon."
      description: Replace the file, or read in the log why it is not renewed.
  - alert: MartletCertificateInvalid
    expr: |
      martlet_certificate_expiration_timestamp_seconds < time()
      or martlet_certificate_not_before_timestamp_seconds > time()
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "The certificate in {{ $labels.file }} on {{ $labels.instance }} has expired or is not valid yet."
      description: Check the clocks. If they are right, replace the certificate.
  - alert: MartletNoBackups
    expr: |
      max by (cluster, job) (martlet_snapshot_interval_seconds and martlet_store_on_etcd == 0) == 0
      unless time() - max by (cluster, job) (
        max_over_time(martlet_snapshot_last_download_timestamp_seconds[26h])) < 26 * 3600
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "No snapshots are scheduled, and none was downloaded in the last day."
      description: Set --snapshot-interval and --snapshot-dir.
  - alert: MartletBackupStale
    expr: |
      time() - martlet_snapshot_last_success_timestamp_seconds
      > 2 * (martlet_snapshot_interval_seconds > 0)
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has missed two scheduled snapshots."
      description: Take one now with martlet store snapshot, and read the server's log.
  - alert: MartletBackupFailing
    expr: martlet_snapshot_failing == 1 or martlet_snapshot_hook_failing == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The last snapshot or snapshot hook on {{ $labels.instance }} has failed."
      description: Check --snapshot-dir and --snapshot-hook; the log has the cause.
  - alert: MartletBackupKeysMissing
    expr: martlet_snapshot_missing_keys > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "Snapshots on {{ $labels.instance }} need encryption keys that the server no longer has."
      description: Keep these keys in --encryption-provider-config until the snapshots are gone.
  - alert: MartletBackupsHeld
    expr: martlet_snapshot_held_files > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} holds snapshots, because most objects vanished after them."
      description: Bring the objects back with martlet store undelete, or delete these files.
  - alert: MartletStoreFull
    expr: max_over_time(martlet_store_full[2m]) == 1
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} rejects new objects, because its store or disk is full."
      description: Run martlet doctor to see the largest resources, stop their client, and delete objects.
  - alert: MartletStoreNearQuota
    expr: |
      etcd_mvcc_db_total_size_in_use_in_bytes / martlet_store_quota_bytes > 0.8
      and martlet_store_full == 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Objects take {{ $value | humanizePercentage }} of the quota on {{ $labels.instance }}."
      description: Delete objects, or raise --quota-backend-bytes.
  - alert: MartletResourceLarge
    expr: |
      apiserver_resource_size_estimate_bytes
      / ignoring (group, resource) group_left martlet_store_quota_bytes > 0.5
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.resource }} take {{ $value | humanizePercentage }} of the quota."
      description: Check the client that writes them, and limit it with a ResourceQuota.
  - alert: MartletDiskLow
    expr: |
      martlet_store_disk_free_bytes < martlet_store_disk_size_bytes / 10
      and martlet_store_disk_free_bytes < 2 * 2^30 + 2 * etcd_mvcc_db_total_size_in_use_in_bytes
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Only {{ $value | humanize1024 }}B of disk space is free on {{ $labels.instance }}."
      description: Free space on the data directory's disk, or enlarge it.
  - alert: MartletHistoryCompactedEarly
    expr: increase(martlet_store_early_compactions_total[10m]) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} keeps compacting history early to save disk space."
      description: Look for a loop of updates in apiserver_request_total, or enlarge the disk.
  - alert: MartletLogDamaged
    expr: martlet_store_damage_found_total > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The store's log on {{ $labels.instance }} is damaged."
      description: Check the disk. The server's log names the file and the repair.
  - alert: MartletObjectUnreadable
    expr: martlet_unreadable_object_info == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} cannot read {{ $labels.object }}, so lists with it fail."
      description: Get it with kubectl. The error names the missing encryption key, or how to delete the object.
  - alert: MartletWebhookFailing
    expr: martlet_webhook_consecutive_failures >= 3
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Calls of the {{ $labels.type }} webhook {{ $labels.name }} fail."
      description: Check its Service, pods and caBundle, or remove it.
  - alert: MartletSkippedAfterCrashes
    expr: martlet_skipped_after_crashes > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "After repeated crashes of {{ $labels.component }}, {{ $labels.instance }} skips the {{ $labels.scope }}."
      description: The server's log and the event SkippedAfterCrashes name the cause and the remedy.
  - alert: MartletControllerStuck
    expr: |
      max by (instance, name) (max_over_time(martlet_controller_stalled_seconds{cause="informer"}[2m])) > 60
      or max by (instance, name) (workqueue_longest_running_processor_seconds) > 1800
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.name }} on {{ $labels.instance }} does not finish its work."
      description: Run martlet doctor, read the server's log, and restart that member.
  - alert: MartletControllerNoProgress
    expr: martlet_controller_stalled_seconds{cause!="informer"} > 600
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.name }} makes no progress on {{ $labels.object }}."
      description: See the cause in the events of that object.
  - alert: MartletStrategyUnused
    expr: max_over_time(martlet_scheduler_strategy_unused{role="active"}[10m]) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The strategy of the SchedulingPolicy, or its settings, are not in use, or its calls keep failing.
      description: kubectl get schedulingpolicy -o wide shows the cause.

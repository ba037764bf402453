# For each alert of examples/monitoring/alerts.yaml: series with which it fires after three hours, and with which it
# does not. Time starts at 0. A number is a constant, and a text has promtool's notation with one sample per minute.
MartletMemberDown:
  fires:
  - up{job="apiserver"}: 0
  quiet:
  - up{job="apiserver"}: 1
    up{job="other"}: 0
MartletMemberCutOff:
  fires:
  - martlet_store_cut_off: 1
  quiet:
  - martlet_store_cut_off: 0x179 1
MartletBuildsDiffer:
  fires:
  - martlet_member_builds: 2
  quiet:
  - martlet_member_builds: 1x120 2x60
MartletSettingsDiffer:
  fires:
  - martlet_settings_differing: 1
  quiet:
  - martlet_settings_differing: 0
MartletKeysConflict:
  fires:
  - martlet_member_keys_conflict: 1
  quiet:
  - martlet_member_keys_conflict: 0
MartletCAExpiring:
  fires:
  - martlet_certificate_expiration_timestamp_seconds{use="ca"}: 5184000
    martlet_certificate_not_before_timestamp_seconds{use="ca"}: -300000000
  - martlet_certificate_expiration_timestamp_seconds{use="client-ca"}: 5184000
    martlet_certificate_not_before_timestamp_seconds{use="client-ca"}: -300000000
  quiet:
  - martlet_certificate_expiration_timestamp_seconds{use="ca"}: 8640000
    martlet_certificate_not_before_timestamp_seconds{use="ca"}: -300000000
  - martlet_certificate_expiration_timestamp_seconds{use="serving"}: 5184000
    martlet_certificate_not_before_timestamp_seconds{use="serving"}: -300000000
MartletCertificateExpiring:
  fires:
  - martlet_certificate_expiration_timestamp_seconds{use="serving"}: 1728000
    martlet_certificate_not_before_timestamp_seconds{use="serving"}: -300000000
  quiet:
  - martlet_certificate_expiration_timestamp_seconds{use="serving"}: 5184000
    martlet_certificate_not_before_timestamp_seconds{use="serving"}: -300000000
  - martlet_certificate_expiration_timestamp_seconds{use="serving"}: 86400
    martlet_certificate_not_before_timestamp_seconds{use="serving"}: 0
MartletCertificateInvalid:
  fires:
  - martlet_certificate_expiration_timestamp_seconds{use="ca"}: 60
    martlet_certificate_not_before_timestamp_seconds{use="ca"}: -300000000
  - martlet_certificate_expiration_timestamp_seconds{use="ca"}: 77760000
    martlet_certificate_not_before_timestamp_seconds{use="ca"}: 86400
  quiet:
  - martlet_certificate_expiration_timestamp_seconds{use="ca"}: 86400
    martlet_certificate_not_before_timestamp_seconds{use="ca"}: -300000000
MartletNoBackups:
  fires:
  - martlet_snapshot_interval_seconds: 0
    martlet_store_on_etcd: 0
    martlet_snapshot_last_download_timestamp_seconds: -172800
  quiet:
  - martlet_snapshot_interval_seconds: 0
    martlet_store_on_etcd: 0
    martlet_snapshot_last_download_timestamp_seconds: 60
  - martlet_snapshot_interval_seconds: 0
    martlet_store_on_etcd: 1
    martlet_snapshot_last_download_timestamp_seconds: -172800
  - martlet_snapshot_interval_seconds{instance="a"}: 0
    martlet_store_on_etcd{instance="a"}: 0
    martlet_snapshot_interval_seconds{instance="b"}: 3600
    martlet_store_on_etcd{instance="b"}: 0
MartletBackupStale:
  fires:
  - martlet_snapshot_interval_seconds: 3600
    martlet_snapshot_last_success_timestamp_seconds: 60
  quiet:
  - martlet_snapshot_interval_seconds: 3600
    martlet_snapshot_last_success_timestamp_seconds: 5400
  - martlet_snapshot_interval_seconds: 0
    martlet_snapshot_last_success_timestamp_seconds: 0
MartletBackupFailing:
  fires:
  - martlet_snapshot_failing: 0
    martlet_snapshot_hook_failing: 1
  - martlet_snapshot_failing: 1
    martlet_snapshot_hook_failing: 0
  quiet:
  - martlet_snapshot_failing: 0
    martlet_snapshot_hook_failing: 0
MartletBackupKeysMissing:
  fires:
  - martlet_snapshot_missing_keys: 1
  quiet:
  - martlet_snapshot_missing_keys: 0
MartletBackupsHeld:
  fires:
  - martlet_snapshot_held_files: 1
  quiet:
  - martlet_snapshot_held_files: 0
MartletStoreFull:
  fires:
  - martlet_store_full: 1
  - martlet_store_full: 0x170 1 0 1 0 1 0 1 0 1 0
  quiet:
  - martlet_store_full: 0
MartletStoreNearQuota:
  fires:
  - etcd_mvcc_db_total_size_in_use_in_bytes: 90
    martlet_store_quota_bytes: 100
    martlet_store_full: 0
  quiet:
  - etcd_mvcc_db_total_size_in_use_in_bytes: 70
    martlet_store_quota_bytes: 100
    martlet_store_full: 0
  - etcd_mvcc_db_total_size_in_use_in_bytes: 90
    martlet_store_quota_bytes: 100
MartletResourceLarge:
  fires:
  - apiserver_resource_size_estimate_bytes{group="a",resource="b"}: 60
    apiserver_resource_size_estimate_bytes{resource="pods"}: 5
    martlet_store_quota_bytes: 100
  quiet:
  - apiserver_resource_size_estimate_bytes{resource="pods"}: 40
    martlet_store_quota_bytes: 100
MartletDiskLow:
  fires:
  - martlet_store_disk_free_bytes: 1000000000
    martlet_store_disk_size_bytes: 20000000000
    etcd_mvcc_db_total_size_in_use_in_bytes: 0
  quiet:
  - martlet_store_disk_free_bytes: 50000000000
    martlet_store_disk_size_bytes: 1000000000000
    etcd_mvcc_db_total_size_in_use_in_bytes: 0
  - martlet_store_disk_free_bytes: 1000000000
    martlet_store_disk_size_bytes: 2000000000
    etcd_mvcc_db_total_size_in_use_in_bytes: 0
MartletHistoryCompactedEarly:
  fires:
  - martlet_store_early_compactions_total: 0+1x180
  quiet:
  - martlet_store_early_compactions_total: 7
MartletLogDamaged:
  fires:
  - martlet_store_damage_found_total: 1
  quiet:
  - martlet_store_damage_found_total: 0
MartletObjectUnreadable:
  fires:
  - martlet_unreadable_object_info{object="core/pods/default/a"}: 1
  quiet:
  - martlet_unreadable_object_info{object="core/pods/default/a"}: _x178 1 1 1
MartletWebhookFailing:
  fires:
  - martlet_webhook_consecutive_failures: 3
  quiet:
  - martlet_webhook_consecutive_failures: 1
MartletSkippedAfterCrashes:
  fires:
  - martlet_skipped_after_crashes{component="job-controller",scope="component"}: 1
  - martlet_skipped_after_crashes{component="scheduler",scope="object"}: 2
  quiet:
  - martlet_skipped_after_crashes{component="scheduler",scope="object"}: 1x170 stale
MartletControllerStuck:
  fires:
  - martlet_controller_stalled_seconds{cause="informer",name="job-controller",object="a/b"}: 200
  - workqueue_longest_running_processor_seconds{name="job-controller"}: 2000
  quiet:
  - martlet_controller_stalled_seconds{cause="failing",name="job-controller",object="a/b"}: 200
    workqueue_longest_running_processor_seconds{name="namespace-controller"}: 300
MartletControllerNoProgress:
  fires:
  - martlet_controller_stalled_seconds{cause="looping",name="replicaset-controller",object="a/b"}: 700
  quiet:
  - martlet_controller_stalled_seconds{cause="failing",name="job-controller",object="a/b"}: 200
MartletStrategyUnused:
  fires:
  - martlet_scheduler_strategy_unused{role="active"}: 1
  quiet:
  - martlet_scheduler_strategy_unused{role="active"}: 0x170 1 0x9
    martlet_scheduler_strategy_unused{role="shadow"}: 1

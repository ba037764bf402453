extension KubernetesFlag {
    /// The flags of etcd 3.5 (E), and common ones of 3.6, in the form of ``table``.
    static let etcdTable: String = """
        E implemented: data-dir listen-client-urls unsafe-no-fsync?
        E no-effect:
            advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention
            backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost cipher-suites
            client-cert-file client-key-file cors discovery discovery-fallback discovery-proxy discovery-srv
            discovery-srv-name election-timeout enable-grpc-gateway? enable-log-rotation? enable-pprof?
            experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled?
            experimental-compact-hash-check-time experimental-compaction-batch-limit
            experimental-compaction-sleep-interval experimental-corrupt-check-time
            experimental-distributed-tracing-address experimental-distributed-tracing-instance-id
            experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name
            experimental-downgrade-check-time experimental-enable-distributed-tracing?
            experimental-enable-lease-checkpoint-persist? experimental-enable-lease-checkpoint? experimental-enable-v2v3
            experimental-initial-corrupt-check? experimental-memory-mlock?
            experimental-peer-skip-client-san-verification? experimental-stop-grpc-service-on-defrag?
            experimental-txn-mode-write-with-shared-buffer? experimental-warning-apply-duration
            experimental-watch-progress-notify-interval feature-gates force-new-cluster? grpc-keepalive-interval
            grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls
            initial-cluster initial-cluster-token initial-election-tick-advance? listen-peer-urls log-format log-level
            log-outputs log-rotation-config-json logger max-concurrent-streams max-request-bytes max-snapshots
            max-txn-ops max-wals metrics name peer-auto-tls? peer-cert-allowed-cn peer-cert-allowed-hostname
            peer-cert-file peer-client-cert-auth? peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file
            peer-trusted-ca-file pre-vote? proxy-dial-timeout proxy-failure-wait proxy-read-timeout
            proxy-refresh-interval proxy-write-timeout quota-backend-bytes raft-read-timeout raft-write-timeout
            self-signed-cert-validity snapshot-count socket-reuse-address? socket-reuse-port? strict-reconfig-check?
            tls-max-version tls-min-version v2-deprecation wal-dir watch-progress-notify-interval
        E only false: auto-tls? client-cert-auth? enable-v2?
        E only new: initial-cluster-state
        E only off: proxy
        E rejected pass the settings as flags: config-file
        E rejected use --listen-client-urls for health checks: listen-client-http-urls listen-metrics-urls
        E rejected use an http URL without TLS:
            cert-file client-cert-allowed-hostname client-crl-file key-file trusted-ca-file
        """
}

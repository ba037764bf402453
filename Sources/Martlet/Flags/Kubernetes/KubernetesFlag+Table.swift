import Kubernetes

extension KubernetesFlag {
    /// Every flag of kube-apiserver (A), kube-controller-manager (C) and kube-scheduler (S) v1.36, apart from `--help`
    /// and `--version`. An entry is `COMPONENTS TREATMENT: FLAGS`, and continues on indented lines. `?` marks a boolean,
    /// and `,` a list that may be given in several parts.
    ///
    /// - `implemented`: Martlet has the flag.
    /// - `no-effect`: the flag tunes a mechanism that Martlet does not have, or one that needs no tuning.
    /// - `only VALUES`: these values restate what Martlet does. Ignoring others would be unsafe, so they are rejected.
    /// - `as VALUE`: this value restates what Martlet does. Others have no effect.
    /// - `checked NOTE`: the flag has no effect, and the server decides which values are safe to ignore.
    /// - `rejected REASON`: ignoring the flag would be unsafe.
    static let table: String = """
        ACS implemented:
            bind-address client-ca-file feature-gates, logging-format secure-port tls-cert-file tls-cipher-suites,
            tls-min-version tls-private-key-file v
        ACS no-effect:
            allow-metric-labels allow-metric-labels-manifest disabled-metrics http2-max-streams-per-connection
            log-flush-frequency log-json-info-buffer-size log-json-split-stream? log-text-info-buffer-size
            log-text-split-stream? permit-address-sharing? permit-port-sharing? show-hidden-metrics-for-version vmodule
        ACS only \(KubernetesVersion.series)|kube=\(KubernetesVersion.series): emulated-version
        ACS only false: disable-http2-serving?
        ACS as false: contention-profiling? profiling?
        ACS rejected clients could use other curves: tls-curve-preferences
        ACS rejected objects are stored as v\(KubernetesVersion.series) stores them: min-compatibility-version
        AC implemented: service-cluster-ip-range
        CS implemented:
            authentication-kubeconfig authorization-always-allow-paths, authorization-kubeconfig kubeconfig
            leader-elect-lease-duration leader-elect-renew-deadline leader-elect-resource-name
            leader-elect-resource-namespace leader-elect-retry-period leader-elect? master
        CS no-effect:
            authentication-skip-lookup? authentication-token-webhook-cache-ttl authentication-tolerate-lookup-failure?
            authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl cert-dir
            kube-api-burst kube-api-content-type kube-api-qps requestheader-allowed-names requestheader-client-ca-file
            requestheader-extra-headers-prefix requestheader-group-headers requestheader-uid-headers
            requestheader-username-headers
        CS only leases: leader-elect-resource-lock
        CS rejected use --tls-cert-file: tls-sni-cert-key
        A implemented:
            admission-control-config-file advertise-address allow-privileged? anonymous-auth? api-audiences,
            audit-log-batch-buffer-size audit-log-compress? audit-log-format audit-log-maxage audit-log-maxbackup
            audit-log-maxsize audit-log-mode audit-log-path audit-log-truncate-enabled?
            audit-log-truncate-max-batch-size audit-log-truncate-max-event-size audit-log-version audit-policy-file
            audit-webhook-batch-buffer-size audit-webhook-batch-max-size audit-webhook-batch-max-wait
            audit-webhook-config-file audit-webhook-initial-backoff audit-webhook-mode audit-webhook-truncate-enabled?
            audit-webhook-truncate-max-batch-size audit-webhook-truncate-max-event-size audit-webhook-version
            authentication-config authentication-token-webhook-cache-ttl authentication-token-webhook-config-file
            authentication-token-webhook-version authorization-config authorization-mode, authorization-policy-file
            authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl
            authorization-webhook-config-file authorization-webhook-version cert-dir
            default-not-ready-toleration-seconds default-unreachable-toleration-seconds disable-admission-plugins,
            egress-selector-config-file enable-admission-plugins, enable-bootstrap-token-auth?
            enable-priority-and-fairness? encryption-provider-config encryption-provider-config-automatic-reload?
            endpoint-reconciler-type etcd-cafile etcd-certfile etcd-compaction-interval etcd-keyfile etcd-prefix
            etcd-servers, event-ttl kubelet-certificate-authority kubelet-client-certificate
            kubelet-client-key kubelet-preferred-address-types, kubernetes-service-node-port
            max-mutating-requests-inflight max-requests-inflight
            oidc-ca-file oidc-client-id oidc-groups-claim oidc-groups-prefix oidc-issuer-url oidc-required-claim
            oidc-signing-algs, oidc-username-claim oidc-username-prefix proxy-client-cert-file proxy-client-key-file
            request-timeout requestheader-allowed-names, requestheader-client-ca-file
            requestheader-extra-headers-prefix, requestheader-group-headers, requestheader-uid-headers,
            requestheader-username-headers, runtime-config, service-account-extend-token-expiration?
            service-account-issuer service-account-jwks-uri service-account-key-file
            service-account-max-token-expiration service-account-signing-key-file service-node-port-range
            shutdown-delay-duration tls-sni-cert-key token-auth-file
        A no-effect:
            apiserver-count audit-log-batch-max-size audit-log-batch-max-wait audit-log-batch-throttle-burst
            audit-log-batch-throttle-enable? audit-log-batch-throttle-qps audit-webhook-batch-initial-backoff
            audit-webhook-batch-throttle-burst audit-webhook-batch-throttle-enable? audit-webhook-batch-throttle-qps
            coordinated-leadership-lease-duration coordinated-leadership-renew-deadline
            coordinated-leadership-retry-period default-watch-cache-size delete-collection-workers
            enable-aggregator-routing? etcd-count-metric-poll-period etcd-db-metric-poll-interval
            etcd-healthcheck-timeout etcd-readycheck-timeout external-hostname goaway-chance kubelet-read-only-port
            kubelet-timeout lease-reuse-duration-seconds livez-grace-period max-connection-bytes-per-sec
            min-request-timeout peer-advertise-ip peer-advertise-port peer-ca-file shutdown-send-retry-after?
            shutdown-watch-termination-grace-period storage-initialization-timeout watch-cache-sizes watch-cache?
        A checked only for Events, which stay in the main etcd, with a warning: etcd-servers-overrides,
        A as 10250: kubelet-port
        A as application/vnd.kubernetes.protobuf: storage-media-type
        A only etcd3: storage-backend
        A as false: emulation-forward-compatible? enable-logs-handler? runtime-config-emulation-forward-compatible?
        A only true: aggregator-reject-forwarding-redirect? enable-garbage-collector? service-account-lookup?
        A rejected Martlet has no debug socket: debug-socket-path
        A rejected Martlet writes no traces: tracing-config-file
        A rejected browsers would be blocked without it: cors-allowed-origins
        A rejected browsers would not get the header: strict-transport-security-directives
        A rejected tokens would be signed with another key: service-account-signing-endpoint
        A rejected use --enable-admission-plugins: admission-control
        C implemented:
            allocate-node-cidrs? cloud-provider cluster-cidr cluster-signing-cert-file cluster-signing-duration
            cluster-signing-key-file cluster-signing-kube-apiserver-client-cert-file
            cluster-signing-kube-apiserver-client-key-file cluster-signing-kubelet-client-cert-file
            cluster-signing-kubelet-client-key-file cluster-signing-kubelet-serving-cert-file
            cluster-signing-kubelet-serving-key-file cluster-signing-legacy-unknown-cert-file
            cluster-signing-legacy-unknown-key-file configure-cloud-routes? controllers, disable-force-detach-on-timeout?
            horizontal-pod-autoscaler-cpu-initialization-period horizontal-pod-autoscaler-downscale-stabilization
            horizontal-pod-autoscaler-initial-readiness-delay horizontal-pod-autoscaler-tolerance
            enable-dynamic-provisioning? enable-garbage-collector? enable-hostpath-provisioner?
            large-cluster-size-threshold legacy-service-account-token-clean-up-period max-endpoints-per-slice
            mirroring-max-endpoints-per-subset
            node-cidr-mask-size node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6 node-eviction-rate
            node-monitor-grace-period node-startup-grace-period root-ca-file secondary-node-eviction-rate
            service-account-private-key-file terminated-pod-gc-threshold unhealthy-zone-threshold
            use-service-account-credentials?
        C no-effect:
            allow-untagged-cloud? node-sync-period
            attach-detach-reconcile-sync-period cluster-name concurrent-cron-job-syncs concurrent-daemonset-syncs
            concurrent-deployment-syncs concurrent-device-taint-eviction-syncs concurrent-endpoint-syncs
            concurrent-ephemeralvolume-syncs concurrent-gc-syncs concurrent-horizontal-pod-autoscaler-syncs
            concurrent-job-syncs concurrent-namespace-syncs concurrent-rc-syncs concurrent-replicaset-syncs
            concurrent-resource-quota-syncs concurrent-resourceclaim-syncs concurrent-service-endpoint-syncs
            concurrent-service-syncs concurrent-serviceaccount-token-syncs concurrent-statefulset-syncs
            concurrent-ttl-after-finished-syncs concurrent-validating-admission-policy-status-syncs
            controller-shutdown-timeout controller-start-interval disable-attach-detach-reconcile-sync?
            endpoint-updates-batch-period endpointslice-updates-batch-period flex-volume-plugin-dir
            horizontal-pod-autoscaler-sync-period min-resync-period mirroring-concurrent-service-endpoint-syncs
            mirroring-endpointslice-updates-batch-period namespace-sync-period node-monitor-period
            pv-recycler-increment-timeout-nfs pv-recycler-minimum-timeout-hostpath pv-recycler-minimum-timeout-nfs
            pv-recycler-timeout-increment-hostpath pvclaimbinder-sync-period resource-quota-sync-period
            route-reconciliation-period
        C only RangeAllocator: cidr-allocator-type
        C as false: enable-leader-migration?
        C rejected Martlet has no in-tree cloud volume plugins: external-cloud-volume-plugin
        C rejected Martlet migrates no controllers between leases: leader-migration-config
        C rejected use --cloud-provider=external: cloud-config
        C rejected volumes would be emptied by another pod:
            pv-recycler-pod-template-filepath-hostpath pv-recycler-pod-template-filepath-nfs
        S implemented: config
        S no-effect: pod-max-in-unschedulable-pods-duration
        S rejected Martlet writes no configuration: write-config-to
        """
}

import ArgumentParser
@testable import ControlPlane
import Kubernetes
import Registry
import Testing

@testable import martlet

@Suite("The defaults under the names of Kubernetes' components")
struct KubernetesDefaultsTests {
    /// Each default of an implemented flag in Kubernetes v1.36 that is not empty, with durations in their short form.
    private static let shared: String = "bind-address=0.0.0.0 logging-format=text tls-min-version=VersionTLS12 v=0"
    private static let ofClients: String = "authorization-always-allow-paths=/healthz,/readyz,/livez"
    private static let defaults: [KubernetesFlag.Component: String] = [
        .apiServer: """
        allow-privileged=false audit-log-batch-buffer-size=10000 audit-log-compress=false audit-log-format=json
        audit-log-maxage=366 audit-log-maxbackup=100 audit-log-maxsize=100 audit-log-mode=blocking
        audit-log-truncate-enabled=false audit-log-truncate-max-batch-size=10485760
        audit-log-truncate-max-event-size=102400 audit-log-version=audit.k8s.io/v1
        audit-webhook-batch-buffer-size=10000 audit-webhook-batch-max-size=400 audit-webhook-batch-max-wait=30s
        audit-webhook-initial-backoff=10s audit-webhook-mode=batch audit-webhook-truncate-enabled=false
        audit-webhook-truncate-max-batch-size=10485760 audit-webhook-truncate-max-event-size=102400
        audit-webhook-version=audit.k8s.io/v1 authentication-token-webhook-cache-ttl=2m
        authentication-token-webhook-version=v1beta1 authorization-mode=AlwaysAllow cert-dir=/var/run/kubernetes
        default-not-ready-toleration-seconds=300 default-unreachable-toleration-seconds=300
        disable-admission-plugins=NodeRestriction enable-bootstrap-token-auth=false enable-priority-and-fairness=true
        encryption-provider-config-automatic-reload=false endpoint-reconciler-type=lease etcd-compaction-interval=5m
        etcd-prefix=/registry event-ttl=1h
        kubelet-preferred-address-types=Hostname,InternalDNS,InternalIP,ExternalDNS,ExternalIP
        kubernetes-service-node-port=0 max-mutating-requests-inflight=200 max-requests-inflight=400 request-timeout=1m
        secure-port=6443 service-account-extend-token-expiration=true service-account-max-token-expiration=0
        service-cluster-ip-range=10.0.0.0/24 service-node-port-range=30000-32767 shutdown-delay-duration=0s
        """,
        .controllerManager: """
        \(ofClients) allocate-node-cidrs=false cluster-signing-duration=8760h configure-cloud-routes=true controllers=*
        disable-force-detach-on-timeout=false enable-dynamic-provisioning=true enable-garbage-collector=true
        enable-hostpath-provisioner=false horizontal-pod-autoscaler-cpu-initialization-period=5m
        horizontal-pod-autoscaler-downscale-stabilization=5m horizontal-pod-autoscaler-initial-readiness-delay=30s
        horizontal-pod-autoscaler-tolerance=0.1 large-cluster-size-threshold=50
        legacy-service-account-token-clean-up-period=8760h max-endpoints-per-slice=100
        mirroring-max-endpoints-per-subset=1000 node-cidr-mask-size=24 node-cidr-mask-size-ipv6=64
        node-eviction-rate=0.1 node-monitor-grace-period=50s node-startup-grace-period=1m
        secondary-node-eviction-rate=0.01 secure-port=10257 terminated-pod-gc-threshold=12500
        unhealthy-zone-threshold=0.55 use-service-account-credentials=false
        """,
        .scheduler: "\(ofClients) secure-port=10259",
    ]
    /// Other names of flags in the table.
    private static let aliases: [String: String] = [
        "logging-format": "log-format", "node-cidr-mask-size-ipv4": "node-cidr-mask-size",
    ]

    private func values(_ words: String...) throws -> [String: String] { FlagValues.all(of: try Martlet.parsed(words)) }

    @Test("are Kubernetes' for every implemented flag", arguments: ["A", "C", "S"] as [Character])
    func all(_ letter: Character) throws {
        let component: KubernetesFlag.Component = try #require(KubernetesFlag.Component(rawValue: letter))
        var expected: [String: String] = [:]
        for word in "\(Self.shared) \(Self.defaults[component] ?? "")".split(whereSeparator: \.isWhitespace) {
            let parts: [String] = word.split(separator: "=").map { String($0) }
            expected[parts[0]] = parts[1]
        }
        var found: [String: String]
        if component == .apiServer {
            found = try values(component.name, "--requestheader-client-ca-file=ca")
            expected["requestheader-client-ca-file"] = "ca"
            // It depends on whether the program runs under envtest.
            #expect(found.updateValue("0.0.0.0", forKey: "bind-address") == "")
        } else {
            found = try values(component.name)
        }
        let flags: [KubernetesFlag] = try #require(KubernetesFlag.all[component]).values.filter {
            $0.treatment == .implemented
        }
        #expect(Set(expected.keys).isSubset(of: flags.map(\.name)))
        for flag in flags {
            let name: String = found[flag.name] == nil ? Self.aliases[flag.name] ?? flag.name : flag.name
            #expect(found[name] == expected[flag.name] ?? expected[name] ?? "", "--\(flag.name)")
        }
    }

    @Test("yield to the flags that are given")
    func given() throws {
        let found: [String: String] = try values(
            APIServerProgram.name, "--allow_privileged", "--enable-bootstrap-token-auth", "--authorization-config", "a",
            "--enable-admission-plugins=NodeRestriction", "--requestheader-client-ca-file=ca",
            "--requestheader-username-headers=Name")
        #expect(found["allow-privileged"] == "true" && found["enable-bootstrap-token-auth"] == "true")
        #expect(found["authorization-mode"] == "" && found["disable-admission-plugins"] == "")
        #expect(found["requestheader-username-headers"] == "Name" && found["requestheader-group-headers"] == "")
    }

    @Test("do not apply to martlet serve")
    func serve() throws {
        let settings = try Settings(Serve.parseQuickly([]))
        #expect(settings.acceptsBootstrapTokens && settings.optionalAPIs.allowsPrivileged)
        #expect(settings.admission.disabledPlugins.isEmpty && settings.allowsAnonymous)
    }
}

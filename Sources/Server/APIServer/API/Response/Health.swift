import APIErrors
import Authorization
import Monitoring
import Registry
import Synchronization

/// A check of /healthz, /livez and /readyz. It has the name of Kubernetes' check of the same thing.
struct HealthCheck {
    /// What a check looks at.
    enum Subject {
        case process, log
        /// Whether the leader has confirmed a read of this member lately.
        case leader
        /// Whether the store is open. A restart opens it again, and does not bring a leader.
        case store
        case storageSpace
        /// Whether objects can be encrypted, if a service has the keys.
        case keyServices
        /// Whether this member's keys agree with those of the others.
        case memberKeys
        /// Whether caches of objects follow the store.
        case caches
        /// Whether the objects that every cluster has are there.
        case builtInObjects
        case shutdown
    }

    let name: String
    let subject: Subject
    var endpoints = ["healthz", "livez", "readyz"]

    /// In Kubernetes' order.
    ///
    /// A process that fails /livez is restarted, so that endpoint has only checks that a restart can fix.
    static let all: [HealthCheck] = [
        HealthCheck(name: "ping", subject: .process),
        HealthCheck(name: "log", subject: .log),
        HealthCheck(name: "etcd", subject: .leader, endpoints: ["healthz", "readyz"]),
        HealthCheck(name: "etcd", subject: .store, endpoints: ["livez"]),
        HealthCheck(name: "etcd-readiness", subject: .leader, endpoints: ["readyz"]),
        // Only on request: all members are full at once, and must stay reachable for reads and deletions.
        HealthCheck(name: "storage-space", subject: .storageSpace, endpoints: []),
        HealthCheck(name: "kms-providers", subject: .keyServices, endpoints: ["healthz", "readyz"]),
        HealthCheck(name: "member-keys", subject: .memberKeys, endpoints: ["readyz"]),
        HealthCheck(name: "informer-sync", subject: .caches, endpoints: ["readyz"]),
        start("start-apiserver-admission-initializer", .caches),
        start("generic-apiserver-start-informers", .caches),
        start("storage-readiness", .caches),
        start("start-apiextensions-informers", .caches),
        start("start-apiextensions-controllers", .caches),
        start("crd-informer-synced", .caches),
        start("start-system-namespaces-controller", .builtInObjects),
        start("start-cluster-authentication-info-controller", .builtInObjects),
        start("start-service-ip-repair-controllers", .builtInObjects),
        start("rbac/bootstrap-roles", .builtInObjects),
        start("scheduling/bootstrap-system-priority-classes", .builtInObjects),
        start("bootstrap-controller", .builtInObjects),
        start("start-kubernetes-service-cidr-controller", .builtInObjects),
        start("start-kube-aggregator-informers", .caches),
        start("apiservice-status-local-available-controller", .caches),
        start("apiservice-status-remote-available-controller", .caches),
        start("apiservice-registration-controller", .caches),
        start("kube-apiserver-autoregistration", .builtInObjects),
        HealthCheck(name: "autoregister-completion", subject: .builtInObjects),
        start("apiservice-openapi-controller", .caches),
        HealthCheck(name: "shutdown", subject: .shutdown, endpoints: ["readyz"]),
    ]

    /// A check of something that Kubernetes does after the start of the server.
    private static func start(_ name: String, _ subject: Subject) -> HealthCheck {
        HealthCheck(name: "poststarthook/\(name)", subject: subject)
    }

    /// The names of the checks that every server has, by endpoint and in order.
    static let names: [(endpoint: String, checks: [String])] = ["healthz", "livez", "readyz"].map { endpoint in
        (endpoint, all.filter { $0.endpoints.contains(endpoint) && $0.subject != .keyServices }.map { $0.name })
    }

    /// Whether a request is for the results of checks, or for their metrics.
    static func isAsked(by target: RequestTarget) -> Bool {
        guard ["get", "head"].contains(target.verb) else { return false }
        let parts = target.path.split(separator: "/")
        return parts == ["metrics", "slis"] || names.contains { $0.endpoint == parts.first ?? "" }
    }
}

/// The results of /healthz, /livez or /readyz, with Kubernetes' messages.
struct HealthReport {
    /// `healthz`, `livez` or `readyz`.
    let endpoint: String
    /// The checks in order, with the reason of a failure.
    let results: [(name: String, failure: String?)]
    /// Checks whose result is ignored.
    var excluded: [String] = []
    var isVerbose = false

    /// 200, or 500 with the names of the failed checks. The reasons are only in the responses of the individual checks,
    /// which require separate rights.
    var response: APIResponse {
        var lines = ""
        var isHealthy = true
        for (name, failure) in results {
            if excluded.contains(name) {
                lines += "[+]\(name) excluded: ok\n"
            } else if failure != nil {
                lines += "[-]\(name) failed: reason withheld\n"
                isHealthy = false
            } else {
                lines += "[+]\(name) ok\n"
            }
        }
        let unknown = Set(excluded).subtracting(results.map(\.name)).sorted()
        if !unknown.isEmpty {
            lines +=
                "warn: some health checks cannot be excluded: no matches for "
                + unknown.map { "\"\($0)\"" }.joined(separator: ",") + "\n"
        }
        guard isHealthy else { return Self.text("\(lines)\(endpoint) check failed\n", status: 500) }
        return Self.text(isVerbose ? "\(lines)\(endpoint) check passed\n" : "ok")
    }

    /// The response of an individual check.
    static func response(ofSingle failure: String?) -> APIResponse {
        failure.map { text("internal server error: \($0)\n", status: 500) } ?? text("ok")
    }

    private static func text(_ text: String, status: Int = 200) -> APIResponse {
        APIResponse(
            status: status, contentType: "text/plain; charset=utf-8",
            headers: [("x-content-type-options", "nosniff")], body: .bytes(Array(text.utf8)))
    }
}

/// The results of all checks so far, for /metrics/slis.
final class HealthStatistics: Sendable {
    private struct Check: Hashable {
        let name: String
        let endpoint: String
    }

    private struct Results {
        var isHealthy = true
        var successes: Int64 = 0
        var errors: Int64 = 0
    }

    private let results = Mutex<[Check: Results]>([:])

    func count(_ report: HealthReport) {
        results.withLock { results in
            for (name, failure) in report.results where !report.excluded.contains(name) {
                let check = Check(name: name, endpoint: report.endpoint)
                results[check, default: Results()].isHealthy = failure == nil
                if failure == nil { results[check]?.successes += 1 } else { results[check]?.errors += 1 }
            }
        }
    }

    /// Kubernetes' metrics.
    var families: [MetricFamily] {
        var (last, total): ([MetricFamily.Sample], [MetricFamily.Sample]) = ([], [])
        for (check, results) in results.withLock({ $0 }).sorted(by: {
            ($0.key.name, $0.key.endpoint) < ($1.key.name, $1.key.endpoint)
        }) {
            let (name, type) = ((name: "name", value: check.name), (name: "type", value: check.endpoint))
            last.append(MetricFamily.Sample([name, type], .integer(results.isHealthy ? 1 : 0)))
            for (status, count) in [("error", results.errors), ("success", results.successes)] where count > 0 {
                total.append(MetricFamily.Sample([name, (name: "status", value: status), type], .integer(count)))
            }
        }
        return [
            MetricFamily(
                "kubernetes_healthcheck", .gauge,
                "[STABLE] Whether a health check passed when it last ran.", last),
            MetricFamily(
                "kubernetes_healthchecks_total", .counter,
                "[STABLE] Runs of each health check, by result.", total),
        ]
    }
}

extension APIServer {
    /// Returns why a check fails; nil if it passes.
    private func failure(of subject: HealthCheck.Subject) -> String? {
        switch subject {
        case .process: nil
        case .log: nonResourceEndpoints.isLogBlocked() ? "logging blocked" : nil
        case .leader: registry.cutOffProblem.map { "etcd failed: \($0)" }
        case .store: registry.storage.problem.map { "etcd failed: \($0)" }
        case .storageSpace: registry.storage.spaceProblem
        case .keyServices: registry.storage.keyServiceProblem
        case .memberKeys: registry.environment.otherMembers?.keyConflict
        case .caches: registry.hub.problem
        case .builtInObjects: hasBuiltInObjects() ? nil : "not finished"
        case .shutdown: isStopping.isSet ? "process is shutting down" : nil
        }
    }

    /// Those that this server has.
    private var healthChecks: [HealthCheck] {
        registry.storage.hasKeyService ? HealthCheck.all : HealthCheck.all.filter { $0.subject != .keyServices }
    }

    /// Whether all checks of /readyz pass.
    public var isReady: Bool {
        healthChecks.allSatisfy { !$0.endpoints.contains("readyz") || failure(of: $0.subject) == nil }
    }

    private func report(of endpoint: String) -> HealthReport {
        HealthReport(
            endpoint: endpoint,
            results: healthChecks.filter { $0.endpoints.contains(endpoint) }.map {
                ($0.name, failure(of: $0.subject))
            })
    }

    /// Returns the response to a request for which ``HealthCheck/isAsked(by:)``.
    func health(_ target: RequestTarget, _ query: QueryParameters) -> APIResponse {
        let parts = target.path.split(separator: "/").map(String.init)
        guard let endpoint = parts.first, endpoint != "metrics" else { return indicators }
        guard parts.count > 1 else {
            var report = report(of: endpoint)
            (report.excluded, report.isVerbose) = (query.all("exclude"), query["verbose"] != nil)
            healthStatistics.count(report)
            return report.response
        }
        let name = parts.dropFirst().joined(separator: "/")
        let checks = healthChecks.filter { $0.name == name }
        // Each check is also available below every endpoint.
        guard let check = checks.first(where: { $0.endpoints.contains(endpoint) }) ?? checks.first else {
            return NonResourceEndpoints.notFound
        }
        return HealthReport.response(ofSingle: failure(of: check.subject))
    }

    /// The response of /metrics/slis. Where nobody has asked for the server's health yet, it is checked now.
    private var indicators: APIResponse {
        if healthStatistics.families.allSatisfy(\.samples.isEmpty) { healthStatistics.count(report(of: "healthz")) }
        var text = ""
        for family in healthStatistics.families { family.write(to: &text) }
        return NonResourceEndpoints.text(text, type: "text/plain; version=0.0.4; charset=utf-8")
    }
}

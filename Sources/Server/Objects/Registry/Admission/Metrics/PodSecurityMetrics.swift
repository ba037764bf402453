import Kubernetes
import Monitoring
import PodSecurity
import Wire

/// Metrics of the plugin PodSecurity, with Kubernetes' names.
final class PodSecurityMetrics: Sendable {
    /// What is checked, as far as labels show it.
    struct Subject: Hashable {
        let operation: String
        let resource: String
        let subresource: String

        init(_ request: AdmissionRequest) {
            operation = request.operationName.lowercased()
            resource = request.object.type === CoreV1.Pod.messageType ? "pod" : "controller"
            subresource = request.subresource ?? ""
        }

        fileprivate var labels: [(name: String, value: String)] {
            [
                (name: "request_operation", value: operation), (name: "resource", value: resource),
                (name: "subresource", value: subresource),
            ]
        }
    }

    struct Evaluation: Hashable {
        let isAllowed: Bool
        let level: String
        let version: String
        let mode: String
        let subject: Subject

        init(_ standard: SecurityStandard, isAllowed: Bool, mode: String, _ subject: Subject) {
            (self.isAllowed, self.mode, self.subject) = (isAllowed, mode, subject)
            level = standard.level.rawValue
            // The level privileged is the same in every version.
            version = standard.level == .privileged ? "latest" : standard.version.label
        }

        fileprivate var labels: [(name: String, value: String)] {
            [
                (name: "decision", value: isAllowed ? "allow" : "deny"), (name: "policy_level", value: level),
                (name: "policy_version", value: version), (name: "mode", value: mode),
            ] + subject.labels
        }
    }

    let evaluations = CounterTable<Evaluation>()
    let exemptions = CounterTable<Subject>()

    var families: [MetricFamily] {
        [
            MetricFamily(
                "pod_security_evaluations_total", .counter,
                "Checks of pods and pod templates by the Pod Security Standards of their namespace.",
                evaluations.samples(\.labels)),
            MetricFamily(
                "pod_security_exemptions_total", .counter,
                "Requests that are exempt from the Pod Security Standards.", exemptions.samples(\.labels)),
        ]
    }
}

extension StandardVersion {
    /// Later versions than this server's share a label, so that clients can't make any number of them.
    fileprivate var label: String {
        if case .minor(let minor) = self, minor > Self.newestMinor { return "future" }
        return description
    }
}

import CEL
public import Monitoring

/// Metrics of admission, with kube-apiserver's names.
final class AdmissionMetrics: Sendable {
    /// The mutating or the validating phase of a write.
    struct Phase: Hashable {
        let isMutating: Bool
        let operation: String
        let isRejected: Bool
    }

    /// A run of one plugin. Its hash reads no text, because each write has many.
    struct PluginRun: Hashable {
        let plugin: ObjectIdentifier
        let phase: Phase

        func hash(into hasher: inout Hasher) { hasher.combine(plugin) }
    }

    /// A call to a webhook.
    struct WebhookCall: Hashable {
        enum Outcome {
            case admitted, refused
            /// The webhook failed, and its failurePolicy is Fail.
            case failed
            /// The webhook failed, and its failurePolicy is Ignore.
            case ignored
            /// The server could not ask the webhook.
            case notAsked
        }

        let webhook: String
        let isMutating: Bool
        let operation: String
        let outcome: Outcome
        /// The HTTP status that stands for the outcome; 0 if there is none.
        let code: Int
    }

    /// An expression of a policy that refused, changed or failed.
    struct PolicyCheck: Hashable {
        /// Why there is no result, with Kubernetes' names.
        enum Problem: String {
            case none = "no_error"
            case compilation = "compile_error"
            case budget = "out_of_budget"
            case other = "invalid_error"

            init(_ cause: AdmissionExpression.Failure.Cause) {
                self =
                    switch cause {
                    case .compilation: .compilation
                    case .budget: .budget
                    case .evaluation: .other
                    }
            }
        }

        let policy: String
        let binding: String
        let problem: Problem
        /// `deny`, `warn`, `audit`, or `allow` for a problem that is ignored. Empty for mutating policies.
        var action = ""
    }

    let phases = HistogramTable<Phase>(Buckets(seconds: "0.005 0.025 0.1 0.5 1 2.5"))
    let plugins: HistogramTable<PluginRun> = HistogramTable(Buckets(seconds: "0.005 0.025 0.1 0.5 1 2.5"))
    let webhookCalls = HistogramTable<WebhookCall>(Buckets(seconds: "0.005 0.025 0.1 0.5 1 2.5 10 25"))
    let validatingPolicies = HistogramTable<PolicyCheck>(AdmissionMetrics.policyBuckets)
    let mutatingPolicies = HistogramTable<PolicyCheck>(AdmissionMetrics.policyBuckets)

    let failingWebhooks: FailingWebhooks = FailingWebhooks()
    let podSecurity = PodSecurityMetrics()

    private static let policyBuckets = Buckets(seconds: "5e-07 0.001 0.01 0.1 1")

    var families: [MetricFamily] {
        webhookFamilies + podSecurity.families + [
            failingWebhooks.family(now: .now),
            MetricFamily(
                "apiserver_admission_controller_admission_duration_seconds", .histogram,
                "Time of each admission plugin, in the writes that it has run for.", plugins.durations { $0.labels }),
            MetricFamily(
                "apiserver_admission_step_admission_duration_seconds", .histogram,
                "Time of the mutating (admit) and the validating phase of writes.", phases.durations { $0.labels }),
            MetricFamily(
                "apiserver_validating_admission_policy_check_total", .counter,
                "Policy validations that were violated or failed, by enforcement action.",
                validatingPolicies.counts { $0.labels }),
            MetricFamily(
                "apiserver_validating_admission_policy_check_duration_seconds", .histogram,
                "Duration of policy validations that were violated or failed.",
                validatingPolicies.durations { $0.labels }),
            MetricFamily(
                "apiserver_mutating_admission_policy_check_total", .counter,
                "Mutations of policies that were applied or failed.", mutatingPolicies.counts { $0.labels }),
            MetricFamily(
                "apiserver_mutating_admission_policy_check_duration_seconds", .histogram,
                "Duration of policy mutations.", mutatingPolicies.durations { $0.labels }),
        ]
    }

    private var webhookFamilies: [MetricFamily] {
        [
            MetricFamily(
                "apiserver_admission_webhook_admission_duration_seconds", .histogram, "Time of calls to webhooks.",
                webhookCalls.durations { $0.labels + [$0.rejected] }),
            MetricFamily(
                "apiserver_admission_webhook_request_total", .counter, "Calls to webhooks, by their outcome.",
                webhookCalls.counts { $0.labels + [(name: "code", value: "\($0.code)"), $0.rejected] }),
            MetricFamily(
                "apiserver_admission_webhook_rejection_count", .counter,
                "Requests that a webhook refused, or that were refused because it failed.",
                webhookCalls.counts { call in
                    call.errorType.map {
                        call.labels + [
                            (name: "error_type", value: $0), (name: "rejection_code", value: "\(call.code)"),
                        ]
                    }
                }),
            MetricFamily(
                "apiserver_admission_webhook_fail_open_count", .counter,
                "Failures of webhooks that were ignored, as their failurePolicy says.",
                webhookCalls.counts { $0.outcome == .ignored ? Array($0.labels.prefix(2)) : nil }),
        ]
    }
}

extension Registry {
    /// Metrics of admission.
    public var families: [MetricFamily] {
        let followed: MetricFamily = MetricFamily(
            "martlet_recipe_writes_total", .counter, "Writes that have reused the checks of a similar one.",
            [.init([], .integer(Int64(recipes.followedCount)))])
        return admission.metrics.families + resources.current.remote.families + storageFamilies + [
            followed, unreadableFamily, keyUseFamily,
        ]
    }
}

extension AdmissionMetrics.Phase {
    fileprivate var labels: [(name: String, value: String)] {
        [
            (name: "type", value: isMutating ? "admit" : "validate"), (name: "operation", value: operation),
            (name: "rejected", value: "\(isRejected)"),
        ]
    }
}

extension AdmissionMetrics.PluginRun {
    /// Nil for a check that is no plugin in Kubernetes.
    fileprivate var labels: [(name: String, value: String)]? {
        Admission.plugins.first { ObjectIdentifier(type(of: $0)) == plugin }.map {
            [(name: "name", value: $0.name)] + phase.labels
        }
    }
}

extension AdmissionMetrics.WebhookCall {
    fileprivate var labels: [(name: String, value: String)] {
        [
            (name: "name", value: webhook), (name: "type", value: isMutating ? "admit" : "validating"),
            (name: "operation", value: operation),
        ]
    }

    fileprivate var rejected: (name: String, value: String) { (name: "rejected", value: "\(errorType != nil)") }

    /// Nil if the request goes on.
    fileprivate var errorType: String? {
        switch outcome {
        case .admitted, .ignored: nil
        case .refused: "no_error"
        case .failed: "calling_webhook_error"
        case .notAsked: "apiserver_internal_error"
        }
    }
}

extension AdmissionMetrics.PolicyCheck {
    fileprivate var labels: [(name: String, value: String)] {
        let labels = [
            (name: "policy", value: policy), (name: "policy_binding", value: binding),
            (name: "error_type", value: problem.rawValue),
        ]
        return action.isEmpty ? labels : labels + [(name: "enforcement_action", value: action)]
    }
}

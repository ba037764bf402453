public import Monitoring

/// Kubernetes' metrics of authorization webhooks.
public final class WebhookMetrics: Sendable {
    /// How a question ended.
    enum Result: String { case success, error, timeout, canceled }

    struct Question: Hashable {
        var name: String
        var result: Result
    }

    private let evaluations = HistogramTable<Question>(
        Buckets(seconds: "0.005 0.01 0.025 0.05 0.1 0.25 0.5 1 2.5 5 10"))
    private let ignoredFailures = CounterTable<Question>()
    private let conditions = HistogramTable<String>(Buckets(seconds: "0.001 0.005 0.01 0.025 0.1 0.2 0.25"))
    private let exclusions = CounterTable<String>()
    private let conditionErrors = CounterTable<String>()

    public init() {}

    func record(_ result: Result, of name: String, _ duration: Duration) {
        evaluations.observe(duration, Question(name: name, result: result))
    }

    func recordIgnoredFailure(_ result: Result, of name: String) {
        ignoredFailures.increment(Question(name: name, result: result))
    }

    func recordConditions(of name: String, _ duration: Duration, isExcluded: Bool, isFailed: Bool) {
        conditions.observe(duration, name)
        if isExcluded { exclusions.increment(name) }
        if isFailed { conditionErrors.increment(name) }
    }

    public var families: [MetricFamily] {
        let prefix = "apiserver_authorization_"
        func labels(_ question: Question) -> [(name: String, value: String)] {
            [(name: "name", value: question.name), (name: "result", value: question.result.rawValue)]
        }
        func labels(_ name: String) -> [(name: String, value: String)] {
            [(name: "name", value: name), (name: "type", value: "Webhook")]
        }
        return [
            MetricFamily(
                prefix + "match_condition_evaluation_errors_total", .counter,
                "[ALPHA] Requests for which a webhook's match conditions could not be evaluated.",
                conditionErrors.samples(labels)),
            MetricFamily(
                prefix + "match_condition_evaluation_seconds", .histogram,
                "[ALPHA] Time spent on a webhook's match conditions.",
                conditions.durations(labels)),
            MetricFamily(
                prefix + "match_condition_exclusions_total", .counter,
                "[ALPHA] Requests that were not sent to a webhook because a match condition was false.",
                exclusions.samples(labels)),
            MetricFamily(
                prefix + "webhook_duration_seconds", .histogram,
                "[ALPHA] Duration of calls to an authorization webhook.",
                evaluations.durations(labels)),
            MetricFamily(
                prefix + "webhook_evaluations_fail_open_total", .counter,
                "[ALPHA] Failed webhook calls after which the next authorizer decided.", ignoredFailures.samples(labels)
            ),
            MetricFamily(
                prefix + "webhook_evaluations_total", .counter,
                "[ALPHA] Calls to each authorization webhook, by result.",
                evaluations.counts(labels)),
        ]
    }
}

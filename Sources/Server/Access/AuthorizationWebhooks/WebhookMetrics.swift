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
                "[ALPHA] Total number of errors when an authorization webhook encounters a match condition error split by "
                    + "authorizer type and name.", conditionErrors.samples(labels)),
            MetricFamily(
                prefix + "match_condition_evaluation_seconds", .histogram,
                "[ALPHA] Authorization match condition evaluation time in seconds, split by authorizer type and name.",
                conditions.durations(labels)),
            MetricFamily(
                prefix + "match_condition_exclusions_total", .counter,
                "[ALPHA] Total number of exclusions when an authorization webhook is skipped because match conditions "
                    + "exclude it.", exclusions.samples(labels)),
            MetricFamily(
                prefix + "webhook_duration_seconds", .histogram, "[ALPHA] Request latency in seconds.",
                evaluations.durations(labels)),
            MetricFamily(
                prefix + "webhook_evaluations_fail_open_total", .counter,
                "[ALPHA] NoOpinion results due to webhook timeout or error.", ignoredFailures.samples(labels)),
            MetricFamily(
                prefix + "webhook_evaluations_total", .counter, "[ALPHA] Round-trips to authorization webhooks.",
                evaluations.counts(labels)),
        ]
    }
}

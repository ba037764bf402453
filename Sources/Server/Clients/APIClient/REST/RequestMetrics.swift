public import Monitoring

/// The requests of this process to API servers, as client-go reports them.
public final class RequestMetrics: Sendable {
    public static let shared = RequestMetrics()

    private struct Key: Hashable {
        let method: String
        let host: String
        /// Nil if there was no response.
        var status: Int?
    }

    private let counts = CounterTable<Key>()
    private let durations = HistogramTable<Key>(Buckets(seconds: "0.005 0.025 0.1 0.25 0.5 1 2 4 8 15 30 60"))

    /// - Parameter status: Nil if there was no response.
    public func record(_ method: String, to host: String, _ status: Int?, _ duration: Duration) {
        counts.increment(Key(method: method, host: host, status: status))
        durations.observe(duration, Key(method: method, host: host))
    }

    public var families: [MetricFamily] {
        [
            MetricFamily(
                "rest_client_requests_total", .counter, "Requests to API servers, by status code, host and method.",
                counts.samples {
                    [("code", $0.status.map { "\($0)" } ?? "<error>"), ("host", $0.host), ("method", $0.method)]
                }),
            MetricFamily(
                "rest_client_request_duration_seconds", .histogram, "Time until the response of an API server begins.",
                durations.durations { [("host", $0.host), ("verb", $0.method)] }),
        ]
    }
}

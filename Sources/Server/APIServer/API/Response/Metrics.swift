import Discovery
public import Monitoring
import Registry
import Synchronization
import Wire

/// The metrics of the server, with Kubernetes' names, in the format of Prometheus.
public final class Metrics: Sendable {
    private let statistics = Mutex(RequestStatistics())
    /// Requests that were refused because too many were in flight.
    private let terminations = Mutex<[Termination: Int64]>([:])
    private let deprecated: Mutex<Set<RequestClass>> = Mutex([])
    private let certificateLifetimes = HistogramRecorder(Metrics.certificateBuckets)
    private let start = ContinuousClock.now
    private let process: @Sendable () -> ProcessUsage
    private let gauges: @Sendable () -> [Gauge]
    private let families: @Sendable () -> [MetricFamily]

    /// The resource usage of the process.
    public struct ProcessUsage: Sendable {
        public var cpuSeconds: Double
        public var residentBytes: Int
        public var virtualBytes: Int
        public var openFiles: Int
        public var openFilesMax: Int
        /// Since 1970.
        public var startSeconds: Double

        public init(
            cpuSeconds: Double, residentBytes: Int, virtualBytes: Int = 0, openFiles: Int = 0,
            openFilesMax: Int = 0, startSeconds: Double = 0
        ) {
            (self.cpuSeconds, self.residentBytes) = (cpuSeconds, residentBytes)
            self.virtualBytes = virtualBytes
            (self.openFiles, self.openFilesMax) = (openFiles, openFilesMax)
            self.startSeconds = startSeconds
        }
    }

    /// A value from another component. It is a counter if its name ends with `_total`.
    public struct Gauge: Sendable {
        public var name: String
        public var help: String
        public var value: Int64

        public init(_ name: String, _ help: String, _ value: Int64) {
            (self.name, self.help, self.value) = (name, help, value)
        }

        fileprivate var family: MetricFamily {
            MetricFamily(name, name.hasSuffix("_total") ? .counter : .gauge, help, value)
        }
    }

    /// - Parameters:
    ///   - gauges: Called for each request of the metrics.
    ///   - families: Returns the metrics of other components.
    public init(
        process: @escaping @Sendable () -> ProcessUsage,
        gauges: @escaping @Sendable () -> [Gauge] = { [] },
        families: @escaping @Sendable () -> [MetricFamily] = { [] }
    ) {
        (self.process, self.gauges, self.families) = (process, gauges, families)
    }

    /// A request whose response is not complete yet. It is counted when this object is released.
    final class Observation: Sendable {
        private let metrics: Metrics
        private let request: RequestClass
        private let code: Int
        private let arrival: RequestStart
        /// Of the body of a get or a list.
        private let bytes: Atomic<Int> = Atomic(0)

        fileprivate init(_ metrics: Metrics, _ request: RequestClass, code: Int, _ arrival: RequestStart) {
            (self.metrics, self.request, self.code) = (metrics, request, code)
            self.arrival = arrival
        }

        fileprivate func count(bytes count: Int) {
            if request.verb == .get || request.verb == .list { bytes.add(count, ordering: .relaxed) }
        }

        deinit {
            let now = metrics.now
            metrics.statistics.withLock { statistics in
                if request.isLongRunning {
                    statistics.endWatch(request)
                } else {
                    statistics.end(isChange: arrival.isChange, now: now)
                }
                let size: Int = bytes.load(ordering: .relaxed)
                statistics.count(
                    request, code: code, after: now - arrival.time, waiting: arrival.waiting.total,
                    bytes: size > 0 ? size : nil)
            }
        }
    }

    /// The start of a request.
    struct RequestStart: Sendable {
        fileprivate let time: Duration
        fileprivate let isChange: Bool
        let waiting: WaitingTime = WaitingTime()
    }

    /// The start of the process, in seconds since 1970.
    var processStartSeconds: Double { process().startSeconds }

    func begin(method: String) -> RequestStart {
        let isReading = method == "GET" || method == "HEAD" || method == "OPTIONS"
        let arrival = RequestStart(time: now, isChange: !isReading)
        statistics.withLock { $0.begin(isChange: arrival.isChange, now: arrival.time) }
        return arrival
    }

    /// - Returns: An object to hold until the last byte of the response is written.
    func observe(_ request: RequestClass, code: Int, since arrival: RequestStart) -> Observation {
        if request.isLongRunning {
            statistics.withLock { statistics in
                statistics.end(isChange: arrival.isChange, now: arrival.time)
                statistics.beginWatch(request)
            }
        }
        return Observation(self, request, code: code, arrival)
    }

    /// Records a request for a deprecated version.
    func record(deprecated request: RequestClass) {
        var resource: RequestClass = request
        resource.verb = .get
        resource.scope = .none
        deprecated.withLock { _ = $0.insert(resource) }
    }

    private struct Termination: Hashable {
        let code: Int
        let request: RequestClass
    }

    /// Counts a request that the server ended to protect itself: because too many were in flight, or after its time.
    func recordTermination(_ request: RequestClass, code: Int) {
        terminations.withLock { $0[Termination(code: code, request: request), default: 0] += 1 }
    }

    /// Records the remaining lifetime of a client certificate that authenticated a request.
    func observeCertificate(secondsLeft: Int64) {
        certificateLifetimes.observe(.seconds(max(0, secondsLeft)))
    }

    private var now: Duration { ContinuousClock.now - start }

    // MARK: Text

    /// The text exposition format, version 0.0.4.
    func text(version: VersionInfo = VersionInfo()) -> String {
        var text = ""
        for family in all(version) { family.write(to: &text) }
        return text
    }

    /// The HELP and TYPE lines of every metric, including the metrics that have no samples yet.
    var descriptions: String { (all(VersionInfo()) + PodResourceMetrics().families).map(\.header).joined() }

    private func all(_ version: VersionInfo) -> [MetricFamily] {
        [MetricFamily.build(version)] + requestFamilies + process().families + gauges().map(\.family) + families()
    }

    private typealias Sample = MetricFamily.Sample

    private var requestFamilies: [MetricFamily] {
        let now = now
        let (statistics, reading, changing) = statistics.withLock { statistics in
            (
                statistics, statistics.inFlight(isChange: false, now: now),
                statistics.inFlight(isChange: true, now: now)
            )
        }
        var (totals, durations, indicators): ([Sample], [Sample], [Sample]) = ([], [], [])
        var sizes: [Sample] = []
        for (request, series) in statistics.series.sorted(by: { $0.key.order < $1.key.order }) {
            let labels = request.labels
            for (code, count) in series.codes {
                totals.append(Sample([(name: "code", value: "\(code)")] + labels, .integer(count)))
            }
            durations.append(Sample(labels, .histogram(series.durations)))
            guard !request.isDryRun else { continue }
            indicators.append(Sample(request.labelsWithoutDryRun, .histogram(series.ownDurations)))
            if series.sizes.count > 0 { sizes.append(Sample(request.labelsWithoutDryRun, .histogram(series.sizes))) }
        }
        let watches = statistics.openWatches.filter { $0.value > 0 }.map { request, count in
            Sample(request.labelsWithoutDryRun, .integer(count))
        }
        let terminated = terminations.withLock { $0 }.sorted {
            ($0.key.code, $0.key.request.order) < ($1.key.code, $1.key.request.order)
        }.map { termination, count in
            Sample(
                [(name: "code", value: "\(termination.code)")] + termination.request.labelsWithoutDryRun,
                .integer(count))
        }
        let inFlight = [
            Sample([(name: "request_kind", value: "mutating")], .integer(changing)),
            Sample([(name: "request_kind", value: "readOnly")], .integer(reading)),
        ]
        return [
            MetricFamily(
                "apiserver_request_total", .counter,
                "Completed requests, by verb, resource and status code.", totals),
            MetricFamily(
                "apiserver_request_duration_seconds", .histogram,
                "Time from a request to the last byte of its response.", durations),
            MetricFamily(
                "apiserver_request_sli_duration_seconds", .histogram,
                "Request latency, excluding dry runs and the time spent in webhooks and queues.", indicators),
            MetricFamily(
                "apiserver_response_sizes", .histogram, "Bytes of the responses to gets and lists, before compression.",
                sizes),
            deprecationFamily,
            MetricFamily(
                "apiserver_current_inflight_requests", .gauge,
                "Peak number of concurrent requests in the last second, excluding watches.",
                inFlight),
            MetricFamily(
                "apiserver_request_terminations_total", .counter,
                "Requests that timed out, or were rejected because too many were in flight.", terminated),
            MetricFamily(
                "apiserver_longrunning_requests", .gauge, "Open watches and connections to pods.", watches),
            MetricFamily(
                "apiserver_client_certificate_expiration_seconds", .histogram,
                "Remaining lifetime of the certificate that authenticated a request.",
                [Sample([], .histogram(certificateLifetimes.current))]),
        ]
    }

    private var deprecationFamily: MetricFamily {
        let samples: [Sample] = deprecated.withLock { $0 }.sorted { $0.order < $1.order }.map { request in
            // No release is announced that removes one of the served versions.
            var labels = request.labels.filter { ["group", "resource", "subresource", "version"].contains($0.name) }
            labels.insert((name: "removed_release", value: ""), at: 1)
            return Sample(labels, .integer(1))
        }
        return MetricFamily(
            "apiserver_requested_deprecated_apis", .gauge, "Deprecated APIs that clients have requested.", samples)
    }

    /// From half an hour to a year.
    private static let certificateBuckets = Buckets(
        seconds: "0 1800 3600 7200 21600 43200 86400 172800 345600 604800 2592000 7776000 15552000 31104000")
}

private struct MeasuredWriter: BodyWriter {
    let body: any BodyWriter
    let observation: Metrics.Observation

    func write(_ bytes: [UInt8]) async throws {
        observation.count(bytes: bytes.count)
        try await body.write(bytes)
    }
}

extension APIResponse {
    /// Holds an object until the body is written or discarded.
    mutating func hold(_ observation: Metrics.Observation) {
        switch body {
        case .bytes(let bytes): observation.count(bytes: bytes.count)
        case .stream(let write):
            body = .stream { writer in
                defer { extendLifetime(observation) }
                try await write(MeasuredWriter(body: writer, observation: observation))
            }
        case .watch(let feed): feed.hold(observation)
        }
    }
}

extension Metrics.ProcessUsage {
    package var families: [MetricFamily] {
        [
            MetricFamily(
                "process_cpu_seconds_total", .counter, "User and system time of the process.",
                [MetricFamily.Sample([], .number(cpuSeconds))]),
            MetricFamily(
                "process_resident_memory_bytes", .gauge, "Resident memory of the process.",
                Int64(residentBytes)),
            MetricFamily(
                "process_virtual_memory_bytes", .gauge, "Virtual memory of the process.",
                Int64(virtualBytes)),
            MetricFamily(
                "process_open_fds", .gauge, "Open file descriptors.", Int64(openFiles)),
            MetricFamily(
                "process_max_fds", .gauge, "Limit on open file descriptors.",
                Int64(openFilesMax)),
            MetricFamily(
                "process_start_time_seconds", .gauge, "Start of the process, in seconds since 1970.",
                [MetricFamily.Sample([], .number(startSeconds))]),
        ]
    }
}

extension MetricFamily {
    package static func build(_ version: VersionInfo = VersionInfo()) -> MetricFamily {
        let labels = [
            (name: "git_commit", value: version.gitCommit), (name: "git_version", value: version.gitVersion),
            (name: "platform", value: version.platform),
        ]
        return MetricFamily(
            "kubernetes_build_info", .gauge, "The version of Kubernetes that clients may expect.",
            [Sample(labels, .integer(1))])
    }
}

import Authorization
import Monitoring
import Registry
import Wire

/// The labels of a request in metrics, as numbers and references, so that counting a request uses no strings.
struct RequestClass: Hashable, Sendable {
    enum Verb: UInt8, Sendable { case get, list, watch, post, put, patch, apply, delete, connect, other }
    enum Scope: UInt8, Sendable { case none, resource, namespace, cluster }

    /// Nil for non-resource paths.
    var resource: CountedResource?
    /// The position, from 1, among the resource's subresources, or in ``documents``; 0 for none.
    var subresource: UInt8 = 0
    var verb: Verb
    var scope = Scope.none
    var isDryRun = false

    var isLongRunning: Bool { verb == .watch || verb == .connect }

    /// Paths with their own metrics.
    private static let documents = ["/healthz", "/livez", "/readyz", "/metrics"]

    /// A request for a served resource.
    init(_ route: Router.Route, _ target: RequestTarget) {
        let counted = route.definition.counted
        resource = counted
        if let name = route.subresource?.name {
            let index = counted.subresources.firstIndex(of: name)
            subresource = UInt8(clamping: (index ?? -1) + 1)
        }
        verb =
            switch route.verb {
            case .get: .get
            case .list: .list
            case .watch: .watch
            case .create: .post
            case .update: .put
            case .patch: .patch
            case .delete, .deletecollection: .delete
            }
        if target.subresource != nil, target.isLongRunning { verb = .connect }
        scope =
            if target.name != nil || route.verb == .create { .resource } else if target.namespace != nil {
                .namespace
            } else { .cluster }
    }

    /// Distinguishes apply from other patches, and dry runs from writes.
    mutating func add(_ write: WriteParameters) {
        if write.patch == .apply { verb = .apply }
        isDryRun = write.isDryRun
    }

    /// A request for a non-resource path, or for a resource that does not exist.
    init(path: String, method: String) {
        subresource = UInt8((Self.documents.firstIndex(of: path) ?? -1) + 1)
        verb =
            switch method {
            case "GET", "HEAD": .get
            case "POST": .post
            case "PUT": .put
            case "PATCH": .patch
            case "DELETE": .delete
            default: .other
            }
    }

    /// Kubernetes' labels, without the code.
    var labels: [(name: String, value: String)] {
        let part = Int(subresource) - 1
        let parts = resource?.subresources ?? Self.documents
        let isResource = resource != nil
        return [
            (name: "component", value: isResource ? "apiserver" : ""),
            (name: "dry_run", value: isDryRun ? "All" : ""),
            (name: "group", value: resource?.group ?? ""),
            (name: "resource", value: resource?.name ?? ""),
            (name: "scope", value: scope == .none ? "" : "\(scope)"),
            (name: "subresource", value: parts.indices.contains(part) ? parts[part] : ""),
            (name: "verb", value: "\(verb)".uppercased()),
            (name: "version", value: resource?.version ?? ""),
        ]
    }

    var labelsWithoutDryRun: [(name: String, value: String)] {
        labels.filter { $0.name != "dry_run" }
    }

    /// The sort key of series.
    var order: String { labels.map(\.value).joined(separator: " ") }
}

/// The number and the duration of requests, and the number of requests in progress.
///
/// The number of series is limited by the kinds, verbs and codes of the server.
struct RequestStatistics: Sendable {
    struct Series: Sendable {
        fileprivate(set) var codes: [(code: Int, count: Int64)] = []
        fileprivate(set) var durations = Histogram(RequestStatistics.buckets)
        /// Without the time in queues and webhooks.
        fileprivate(set) var ownDurations: Histogram = Histogram(RequestStatistics.ownBuckets)
        fileprivate(set) var sizes: Histogram = Histogram(RequestStatistics.sizeBuckets)
    }

    private static let buckets = Buckets(
        seconds: "0.005 0.025 0.05 0.1 0.2 0.4 0.6 0.8 1 1.25 1.5 2 3 4 5 6 8 10 15 20 30 45 60")
    private static let ownBuckets: Buckets = Buckets(
        seconds: "0.05 0.1 0.2 0.4 0.6 0.8 1 1.25 1.5 2 3 4 5 6 8 10 15 20 30 45 60")
    private static let sizeBuckets: Buckets = Buckets(seconds: "1000 10000 100000 1e+06 1e+07 1e+08 1e+09")

    private(set) var series: [RequestClass: Series] = [:]
    private(set) var openWatches: [RequestClass: Int64] = [:]
    private var reading = PeakCount()
    private var changing = PeakCount()

    mutating func begin(isChange: Bool, now: Duration) { count(1, isChange, now) }
    mutating func end(isChange: Bool, now: Duration) { count(-1, isChange, now) }

    private mutating func count(_ step: Int64, _ isChange: Bool, _ now: Duration) {
        if isChange { changing.add(step, now: now) } else { reading.add(step, now: now) }
    }

    mutating func beginWatch(_ request: RequestClass) { openWatches[request, default: 0] += 1 }
    mutating func endWatch(_ request: RequestClass) { openWatches[request, default: 0] -= 1 }

    /// Counts a response when it is complete.
    mutating func count(_ request: RequestClass, code: Int, after duration: Duration, waiting: Duration, bytes: Int?) {
        series[request, default: Series()].count(code, duration, waiting, bytes)
    }

    /// The highest number of concurrent requests in the last seconds, without watches.
    mutating func inFlight(isChange: Bool, now: Duration) -> Int64 {
        isChange ? changing.highest(now: now) : reading.highest(now: now)
    }
}

extension RequestStatistics.Series {
    fileprivate mutating func count(_ code: Int, _ duration: Duration, _ waiting: Duration, _ bytes: Int?) {
        durations.observe(duration)
        ownDurations.observe(max(.zero, duration - waiting))
        if let bytes { sizes.observe(nanoseconds: Int64(min(bytes, 8 << 30)) * 1_000_000_000) }
        if let index = codes.firstIndex(where: { $0.code == code }) {
            codes[index].count += 1
        } else {
            codes.append((code, 1))
        }
    }
}

/// A number with its maximum in the current second and the one before.
struct PeakCount: Sendable {
    private var count: Int64 = 0
    private var peak: Int64 = 0
    private var peakBefore: Int64 = 0
    private var second: Int64 = 0

    mutating func add(_ step: Int64, now: Duration) {
        advance(to: now)
        count += step
        peak = max(peak, count)
    }

    mutating func highest(now: Duration) -> Int64 {
        advance(to: now)
        return max(peak, peakBefore)
    }

    private mutating func advance(to now: Duration) {
        let current = now.components.seconds
        guard current > second else { return }
        peakBefore = current == second + 1 ? peak : count
        (peak, second) = (count, current)
    }
}

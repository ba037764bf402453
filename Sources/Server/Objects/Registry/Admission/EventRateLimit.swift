import APIErrors
import Authentication
import Kubernetes
import Synchronization
import Wire

/// Rejects events above the rates of its configuration, with 429.
///
/// - Source: plugin/pkg/admission/eventratelimit.
struct EventRateLimit: OptionalPlugin, ConfigurablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Event.messageType }

    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        settings.eventLimits = try EventLimit.all(of: configuration)
    }

    func isReady(_ settings: AdmissionSettings) -> Bool { !settings.eventLimits.isEmpty }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        let settings: AdmissionSettings = request.registry.admission.settings
        guard request.verb != .delete, !request.operation.write.isDryRun else { return }
        let now: Timestamp = request.registry.environment.now()
        // Each limit counts the event, also if another one rejects it.
        let problems: [String] = settings.eventLimits.compactMap { $0.take(for: request, now: now) }
        if let problem = problems.first { throw .tooManyRequests(problem, retryAfterSeconds: 0) }
    }
}

/// A token bucket for each namespace, user or object, or one for the server.
final class EventLimit: Sendable {
    private enum Scope: String {
        case server = "Server"
        case namespace = "Namespace"
        case user = "User"
        case sourceAndObject = "SourceAndObject"
    }

    private let scope: Scope
    private let rate: Double
    private let burst: Double
    private let bucketsMax: Int
    /// By the hash of the key, which can be as long as an event. Clients can neither see nor predict it.
    private let buckets: Mutex<[Int: (tokens: Double, at: Timestamp)]> = Mutex([:])

    static func all(of configuration: Value) throws(ConfigurationError) -> [EventLimit] {
        let file = try ConfigurationMap(
            file: configuration, kind: "Configuration", group: "eventratelimit.admission.k8s.io",
            versions: ["v1alpha1"],
            fields: ["limits"])
        return try file.maps("limits", fields: ["type", "qps", "burst", "cacheSize"]).map(EventLimit.init)
    }

    private init(_ map: ConfigurationMap) throws(ConfigurationError) {
        let range: ClosedRange<Int64> = 1...Int64(Int32.max)
        guard let scope = Scope(rawValue: try map.text("type") ?? "") else {
            throw map.problem("type", "takes Server, Namespace, User or SourceAndObject")
        }
        guard let rate = try map.number("qps", in: range), let burst = try map.number("burst", in: range) else {
            throw map.problem("qps", "and burst are needed")
        }
        let size: Int64 = try map.number("cacheSize", in: 0...range.upperBound) ?? 0
        self.scope = scope
        self.rate = Double(rate)
        self.burst = Double(burst)
        bucketsMax = size == 0 ? 4096 : Int(size)
    }

    /// Returns why the event exceeds the limit; nil if it does not.
    fileprivate func take(for request: AdmissionRequest, now: Timestamp) -> String? {
        let key: String = key(of: request)
        let hash: Int = key.hashValue
        let isAllowed: Bool = buckets.withLock { buckets in
            if buckets[hash] == nil, buckets.count >= bucketsMax {
                // Keeps the more recently used half.
                let recent = buckets.sorted { $0.value.at > $1.value.at }.prefix(bucketsMax / 2)
                buckets = Dictionary(uniqueKeysWithValues: recent.map { ($0.key, $0.value) })
            }
            let tokens: Double =
                buckets[hash].map { min(burst, $0.tokens + max(.zero, now - $0.at) / .seconds(1) * rate) } ?? burst
            buckets[hash] = (tokens >= 1 ? tokens - 1 : tokens, now)
            return tokens >= 1
        }
        return isAllowed ? nil : "limit reached on type \(scope.rawValue) for key \(key)"
    }

    private func key(of request: AdmissionRequest) -> String {
        switch scope {
        case .server: return ""
        case .namespace: return request.namespace
        case .user: return request.operation.caller.name
        case .sourceAndObject:
            let event = CoreV1.Event(unchecked: request.object)
            let object = event.involvedObject
            return [
                event.source.component, event.source.host, object.kind, object.namespace, object.name, object.uid,
                object.apiVersion,
            ].joined()
        }
    }
}

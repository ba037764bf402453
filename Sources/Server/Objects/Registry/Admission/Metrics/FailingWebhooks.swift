import Monitoring
import Synchronization

/// The webhooks whose last call has failed. Kubernetes' counters do not show in one scrape whether a failure is over.
final class FailingWebhooks: Sendable {
    enum Kind: String { case mutating, validating, conversion }

    private struct Key: Hashable {
        let name: String
        let kind: Kind
    }

    private struct Failures {
        let count: Int64
        let expiry: ContinuousClock.Instant
    }

    /// A webhook that is not called for this long may have been repaired or removed.
    private static let retention: Duration = .seconds(600)
    private static let webhooksMax: Int = 1024

    private let failing: Mutex<[Key: Failures]> = Mutex([:])

    /// - Parameter name: For a conversion webhook, the name of its CustomResourceDefinition.
    func record(_ kind: Kind, _ name: @autoclosure () -> String, hasFailed: Bool, at now: ContinuousClock.Instant) {
        failing.withLock { failing in
            guard hasFailed || !failing.isEmpty else { return }
            let key = Key(name: name(), kind: kind)
            let earlier = failing.removeValue(forKey: key)?.count ?? 0
            guard hasFailed, failing.count < Self.webhooksMax else { return }
            failing[key] = Failures(count: earlier + 1, expiry: now + Self.retention)
        }
    }

    func family(now: ContinuousClock.Instant) -> MetricFamily {
        let current = failing.withLock { failing in
            failing = failing.filter { $0.value.expiry > now }
            return failing
        }
        return MetricFamily(
            "martlet_webhook_consecutive_failures", .gauge,
            "Failed calls since a webhook's last response. Dropped ten minutes after the last call.",
            current.sorted { $0.key.name < $1.key.name }.map { key, failures in
                .init([("name", key.name), ("type", key.kind.rawValue)], .integer(failures.count))
            })
    }
}

import Caching
import Synchronization
import Wire

/// Decides which requests tell that a service's webhooks are not called, so that somebody who creates many objects reads it
/// once.
final class SimulatedWebhookWarnings: Sendable {
    private struct Subject: Hashable {
        let user: String
        let service: String
    }

    /// The seconds until a user is told again.
    private static let intervalSeconds: Int64 = 300

    private let told: Mutex<BoundedCache<Subject, Timestamp>> = Mutex(BoundedCache(bytesMax: 512 << 10))

    /// Returns whether to tell a user about a service now.
    func isDue(_ user: String, service: String, now: Timestamp) -> Bool {
        told.withLock { told in
            let subject = Subject(user: user, service: service)
            // The time of day may have been set back.
            if let last = told.value(for: subject), (0..<Self.intervalSeconds).contains(now.seconds - last.seconds) {
                return false
            }
            told.insert(now, for: subject, bytes: user.utf8.count + service.utf8.count + 64)
            return true
        }
    }
}

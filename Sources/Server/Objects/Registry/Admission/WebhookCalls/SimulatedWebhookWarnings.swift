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
    /// Above it, all are forgotten, and told again.
    private static let subjectsMax = 1024

    private let told = Mutex<[Subject: Timestamp]>([:])

    /// Returns whether to tell a user about a service now.
    func isDue(_ user: String, service: String, now: Timestamp) -> Bool {
        told.withLock { told in
            let subject = Subject(user: user, service: service)
            // The time of day may have been set back.
            if let last = told[subject], (0..<Self.intervalSeconds).contains(now.seconds - last.seconds) {
                return false
            }
            if told.count >= Self.subjectsMax { told.removeAll() }
            told[subject] = now
            return true
        }
    }
}

import APIClient
import Kubernetes
import Synchronization
import Wire

/// Keeps the updates of a reconcile from waking its own key.
///
/// An informer can show an update before its response has arrived, so wake-ups are held until the reconcile ends.
final class OwnUpdateFilter: Sendable {
    private struct Held {
        /// The resourceVersions of the updates that have woken the key.
        var versions: [String] = []
        var delay: Duration?
    }

    /// Further wake-ups are not held.
    private static let versionsMax: Int = 64

    private let held: Mutex<[ObjectKey: Held]> = Mutex([:])

    func begin(_ key: ObjectKey) { held.withLock { $0[key] = Held() } }

    /// Returns false if the key must be woken now.
    func holds(_ key: ObjectKey, wokenBy change: ObjectChange, after delay: Duration) -> Bool {
        guard change.old != nil, let new = change.new else { return false }
        return held.withLock { held in
            guard let index = held.index(forKey: key), held.values[index].versions.count < Self.versionsMax else {
                return false
            }
            held.values[index].versions.append(new.objectMeta.resourceVersion)
            held.values[index].delay = min(held.values[index].delay ?? delay, delay)
            return true
        }
    }

    /// Returns the delay after which the key must be woken; nil if only its own updates have woken it.
    func end(_ key: ObjectKey, written: [String]) -> Duration? {
        held.withLock { $0.removeValue(forKey: key) }.flatMap {
            $0.versions.allSatisfy(written.contains) ? nil : $0.delay
        }
    }
}

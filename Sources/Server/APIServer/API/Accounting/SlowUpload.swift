import APIErrors
import Registry
import Threads

/// Exchanges the seats of a request whose body arrives slowly for a share of its user's memory.
public struct SlowUpload: Sendable {
    static let limits: UserLedger.Limits = UserLedger.Limits(
        userMax: 64 << 20, tenantMax: 128 << 20, scarceFrom: 128 << 20, guaranteed: 4 << 20)
    /// Limits the number of small bodies, whose requests may all resume at the same moment.
    private static let chargedBytesMin: Int = 256 * 1024

    private final class Pause: Sendable {
        private let share: UserPool.Share
        private let slot: (any RequestSlot)?

        init(_ share: UserPool.Share, _ slot: (any RequestSlot)?) {
            self.share = share
            self.slot = slot
            slot?.pause()
        }

        deinit { slot?.resume() }
    }

    let memory: UserPool
    let account: UserAccount
    let slot: (any RequestSlot)?

    /// Returns an object to hold until the body has ended; nil if the user has too many slow bodies.
    package func begin(bytes: Int) -> (any Sendable)? {
        guard let share = memory.take(max(bytes, Self.chargedBytesMin), for: account) else { return nil }
        return Pause(share, slot)
    }
}

extension APIError {
    package static let tooManyBodies: APIError = .tooManyRequests(
        "too many request bodies of this user wait or arrive slowly: send fewer at a time")
}

import Store
import StoreCore
import Waiting

extension StoreError {
    /// Whether an election can cause it. A busy machine causes elections at any time.
    var isCausedByElections: Bool { self == .outcomeUnknown || self == .noLeader }
}

/// Repeats a call that an election has interrupted, as a client would. It may take effect more than once.
@discardableResult
func patiently<Answer>(_ call: () async throws -> Answer) async throws -> Answer {
    let patience = Patience()
    while true {
        do { return try await call() } catch let error as StoreError where error.isCausedByElections {
            try await patience.pause()
        }
    }
}

extension Store {
    @discardableResult
    func putPatiently(_ key: String, _ value: String) async throws -> Revision {
        try await patiently { try await put(key, value) }
    }

    func confirmPatiently() async throws { try await patiently { try await confirmNewest() } }
}

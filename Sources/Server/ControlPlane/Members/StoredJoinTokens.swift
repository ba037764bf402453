import Joining
import Peers
import Store
import StoreCore

/// Keeps join tokens in the store, so that every member has them and they survive a restart.
struct StoredJoinTokens: JoinTokenStore {
    let store: OpenedStore

    private static let prefix = Array("/join-tokens/".utf8)

    private static func key(_ token: IssuedToken) -> [UInt8] { prefix + Array(token.id.utf8) }

    var tokens: [IssuedToken] {
        guard let store = store.opened else { return [] }
        do throws(StoreError) {
            return try store.range(RangeQuery(.prefix(Self.prefix))).entries.compactMap {
                IssuedToken(text: String(decoding: $0.value, as: UTF8.self))
            }
        } catch {
            // The store reports its own errors. Without a token, no member is admitted.
            return []
        }
    }

    func add(_ token: IssuedToken) async throws(JoinRefusal) {
        try await change { store throws(StoreError) in
            _ = try await store.put(Self.key(token), Array(token.text.utf8))
        }
    }

    func remove(_ token: IssuedToken) async throws(JoinRefusal) {
        try await change { store throws(StoreError) in
            let found = try store.get(Self.key(token))
            _ = try await store.delete(Self.key(token), expecting: found?.modRevision ?? Revision(1))
        }
    }

    private func change(
        _ body: (Store) async throws(StoreError) -> Void
    ) async throws(JoinRefusal) {
        guard let store = store.opened else { throw .notNow("the member is starting") }
        do throws(StoreError) { try await body(store) } catch {
            if case .conflict = error { throw .unknownToken }
            throw .notNow("the store takes no writes: \(error.text)")
        }
    }
}

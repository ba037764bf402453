import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Returns what is deleted together with an object: its claims, and its share of quotas.
    func companions(ofDeleted old: Message, _ operation: Operation) -> ObjectStorage.Companions {
        ObjectStorage.Companions(released: released(from: old, to: nil), usage: usage(from: old, to: nil, operation))
    }

    /// Returns what is written together with an object: claims for what it was allocated, and its share of quotas.
    ///
    /// - Parameter old: Nil for a new object.
    func companions(
        of new: Message, replacing old: Message?, _ reservation: Reservation?, _ operation: Operation
    ) -> ObjectStorage.Companions {
        ObjectStorage.Companions(
            claims: reservation?.claims.map { layout.claim(of: $0) } ?? [], claimsSeen: reservation?.seen ?? .none,
            released: released(from: old, to: new), usage: usage(from: old, to: new, operation))
    }

    /// Returns the claims of an object that its next state does not need.
    private func released(from old: Message?, to new: Message?) -> [[UInt8]] {
        guard let old, let hooks = old.type.hooks else { return [] }
        let held = hooks.claims(of: old)
        guard !held.isEmpty else { return [] }
        let kept = new.map { Set(hooks.claims(of: $0)) } ?? []
        return held.filter { !kept.contains($0) }.map { layout.claim(of: $0) }
    }
}

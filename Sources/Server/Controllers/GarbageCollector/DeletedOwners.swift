import Wire

/// The types of custom objects whose deletion was observed, by uid.
///
/// A CustomResourceDefinition is removed right after its last object. The server then cannot confirm that an owner is
/// gone, so this is the only evidence for collecting its dependents.
struct DeletedOwners: Sendable {
    /// Objects without dependents are kept for this many deletions, because a dependent's watch may lag behind.
    static let recentMin: Int = 1024

    private var recent: [String: MessageType] = [:]
    private var older: [String: MessageType] = [:]

    subscript(uid: String) -> MessageType? { recent[uid] ?? older[uid] }

    /// - Complexity: Amortized O(1).
    mutating func insert(_ uid: String, _ type: MessageType, hasDependents: (String) -> Bool) {
        if recent.count >= max(Self.recentMin, older.count / 2) {
            older = older.filter { hasDependents($0.key) }.merging(recent) { $1 }
            recent = [:]
        }
        recent[uid] = type
    }

    /// Forgets an object that was undeleted.
    mutating func remove(_ uid: String) {
        recent[uid] = nil
        older[uid] = nil
    }
}

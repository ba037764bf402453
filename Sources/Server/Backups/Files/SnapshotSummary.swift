import Registry
import Store
import StoreCore
import Wire

/// What a verified snapshot contains, and the keys that it needs.
package struct SnapshotSummary: Sendable {
    package let report: LogReport
    /// The number of objects for each encryption key, as `PROVIDER/NAME`.
    package let encryptionKeys: [String: Int]
    /// Nil if the server has not recorded them.
    package let clusterKeys: ClusterKeys?
    /// The objects in the users' namespaces, except those whose number changes by itself.
    package let userObjects: Int
    /// The keys of objects that the given encryption cannot decrypt.
    package let missingKeys: [String]

    private static let shortLived: Set<String> = ObjectOutline.transientCollections.union(["core/pods", "batch/jobs"])

    /// Reads and checks all of it.
    package init(_ log: OfflineLog, decryptingWith encryption: EncryptionAtRest? = nil) throws(LogProblem) {
        var encryptionKeys: [String: Int] = [:]
        var missingKeys: Set<String> = []
        var clusterKeys: ClusterKeys?
        var userObjects = 0
        report = try log.verify { key, value in
            let path = [UInt8](key)
            if path == ClusterKeys.storeKey { clusterKeys = ClusterKeys(stored: [UInt8](value)) }
            guard let object = SnapshotEntry.Key(path) else { return }
            if !object.namespace.isEmpty, !object.namespace.hasPrefix("kube-"),
                !Self.shortLived.contains(object.collection)
            {
                userObjects += 1
            }
            guard let name = EncryptedValue(value)?.qualifiedKeyName else {
                // A plain value is replaced if the configuration refuses it.
                if encryption?.decrypted(value, of: key) != nil { missingKeys.insert("identity") }
                return
            }
            encryptionKeys[name, default: 0] += 1
            if let encryption, encryption.decrypted(value, of: key) == nil { missingKeys.insert(name) }
        }
        self.encryptionKeys = encryptionKeys
        self.missingKeys = missingKeys.sorted()
        // In a data directory, they are as old as its last snapshot.
        self.clusterKeys = report.takenAt == nil ? nil : clusterKeys
        self.userObjects = userObjects
    }
}

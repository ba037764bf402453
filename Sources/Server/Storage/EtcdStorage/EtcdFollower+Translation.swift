import Etcd
import StoreCore
import Synchronization
import Timeouts

// From etcd's entries to the copy's.

extension EtcdFollower {
    /// How long all resources wait for a key management service. Objects whose key comes later are unreadable until then.
    private static let keyWaitMax = Duration.milliseconds(500)

    /// Has key management services decrypt the data keys that are new.
    func learnKeys(of entries: some Sequence<EtcdEntry>) async {
        let encrypted: [EtcdEntry] = entries.filter(objects.needsKeyService)
        guard !encrypted.isEmpty else { return }
        // Before the copy is open, nobody else waits.
        guard state.withLock({ $0.copy != nil }) else { return await objects.learnKeys(of: encrypted) }
        let isLearning = state.withLock { state in
            defer { state.isLearningKeys = true }
            return state.isLearningKeys
        }
        guard !isLearning else { return }
        _ = await within(Self.keyWaitMax) {
            await self.objects.learnKeys(of: encrypted)
            self.state.withLock { $0.isLearningKeys = false }
        }
    }

    /// Returns the change of the copy for one of etcd; nil for a key outside of the prefix.
    func received(_ change: EtcdChanges.Change) -> ReceivedChange? {
        let entry = change.entry
        guard change.isDeletion else { return translation(of: entry).map { self.change(entry, $0) } }
        return objects.storedKey(entry.key).map { ReceivedChange(deletionOf: $0, at: Revision(entry.modRevision)) }
    }

    /// Returns nil for an entry that the copy cannot have, which is no object's.
    func translation(of entry: EtcdEntry) -> EtcdObjects.Translation? {
        guard let translation = objects.stored(EtcdObjects.Entry(key: entry.key, value: entry.value)) else {
            return nil
        }
        // The registry reports unreadable objects.
        if translation.problem == .unknownKind, entry.lease == 0 { reportUnknown(entry.key, .unknownKind) }
        return translation.entry.key.count <= StoreLimits.keyBytesMax ? translation : nil
    }

    func change(_ entry: EtcdEntry, _ translation: EtcdObjects.Translation) -> ReceivedChange {
        let value = CopiedValues.stored(translation, of: .init(key: entry.key, value: entry.value), objects)
        return ReceivedChange(
            key: translation.entry.key, value: value, createRevision: Revision(entry.createRevision),
            modRevision: Revision(entry.modRevision), version: entry.version)
    }

    /// Names the first entry of each folder that has such.
    private func reportUnknown(_ key: [UInt8], _ problem: EtcdObjects.Problem) {
        let name = String(decoding: key, as: UTF8.self)
        let folder = name.dropFirst(objects.keys.prefix.count).prefix { $0 != "/" }
        guard !Self.ownFolders.contains(String(folder)),
            state.withLock({ $0.foldersReported.insert(String(folder)).inserted })
        else { return }
        settings.report("\(name) is not served: \(problem)")
    }

    /// What Kubernetes and Martlet have in etcd beside objects.
    private static let ownFolders: Set = ["martlet", "masterleases", "peerserverleases", "ranges"]
}

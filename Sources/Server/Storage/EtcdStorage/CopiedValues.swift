import Etcd
import Store
import StoreCore

/// The values in the copy of an etcd.
///
/// An object is translated once, when it arrives. One that cannot be read then stays under its key with etcd's bytes,
/// and each read translates it again. So it exists, and it is served as soon as its key is there.
struct CopiedValues: ValueEncryption {
    let objects: EtcdObjects
    let encryption: (any ValueEncryption)?

    /// Returns what the copy stores for an entry of etcd.
    static func stored(
        _ translation: EtcdObjects.Translation, of entry: EtcdObjects.Entry, _ objects: EtcdObjects
    ) -> [UInt8] {
        switch translation.problem {
        case nil: objects.copiedValue(translation.entry, like: entry)
        case .unknownKind: entry.value
        case .foreign, .encrypted, .undecodable: UntranslatedValue.prefix + entry.value
        }
    }

    /// Returns what readers of the copy get for an entry of etcd.
    static func shown(_ translation: EtcdObjects.Translation) -> [UInt8] {
        switch translation.problem {
        case nil, .unknownKind: translation.entry.value
        case .encrypted(let value): value
        case let problem?: UndecodableValue.bytes(reason: "\(problem)")
        }
    }

    func decrypted(_ stored: RawSpan, of key: RawSpan) -> [UInt8]? {
        guard stored.starts(with: UntranslatedValue.prefix) else { return encryption?.decrypted(stored, of: key) }
        let value = Array([UInt8](stored).dropFirst(UntranslatedValue.prefix.count))
        guard let key = objects.key([UInt8](key)) else { return nil }
        return objects.stored(EtcdObjects.Entry(key: key, value: value)).map(Self.shown)
    }

    func encrypted(_ value: [UInt8], of key: [UInt8]) throws(StoreError) -> [UInt8] {
        try encryption?.encrypted(value, of: key) ?? value
    }

    func isOutdated(_ stored: RawSpan, of key: RawSpan) -> Bool {
        stored.starts(with: UntranslatedValue.prefix) || encryption?.isOutdated(stored, of: key) == true
    }

    func isMissing(in stored: RawSpan, of key: RawSpan) -> Bool {
        !stored.starts(with: UntranslatedValue.prefix) && encryption?.isMissing(in: stored, of: key) == true
    }

    var keyServiceState: KeyServiceState { encryption?.keyServiceState ?? .notNeeded }
}

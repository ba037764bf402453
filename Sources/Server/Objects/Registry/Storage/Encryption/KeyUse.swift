import Monitoring
import Store
import StoreCore
import Wire

/// How many objects of a resource are stored with one encryption key.
package struct KeyUse: Sendable, Equatable {
    package enum State: String, Sendable {
        /// The key encrypts new objects.
        case current
        /// It only decrypts.
        case old
        /// The configuration does not have it.
        case missing
    }

    /// The name for objects that are not encrypted.
    static let identity: String = "identity"

    /// As kubectl takes it: `deployments.apps`.
    package let resource: String
    /// `PROVIDER/NAME`, or `identity`.
    package let key: String
    package let state: State
    package let count: Int
}

extension Registry {
    /// Returns the keys of the resources that are encrypted, or have unreadable objects.
    ///
    /// - Complexity: O(*n*) in the objects of these resources. Decrypts none.
    package func keyUses() throws -> [KeyUse] {
        guard let encryption = environment.encryption else { return [] }
        var seen: Set<[UInt8]> = []
        var uses: [KeyUse] = []
        for type in resources.current.types where Conversion(of: type) == nil {
            guard let resource = type.resource else { continue }
            let collection = layout.collection(type, resource, namespace: nil)
            let configured = encryption.keyNames(of: collection + Array("name".utf8))
            guard configured != nil || hub.mayHaveUnreadable(below: collection), seen.insert(collection).inserted else {
                continue
            }
            var counts: [String: Int] = [:]
            try hub.store.forEachStoredValue(in: .prefix(collection)) { counts[Self.keyName(of: $0), default: 0] += 1 }
            if configured == nil { counts[KeyUse.identity] = nil }
            let name = type.group.isEmpty ? resource.name : "\(resource.name).\(type.group)"
            for (key, count) in counts {
                let place = configured?.firstIndex(of: key)
                let state: KeyUse.State = place == nil ? .missing : place == 0 ? .current : .old
                uses.append(KeyUse(resource: name, key: key, state: state, count: count))
            }
        }
        return uses.sorted { ($0.key, $0.resource) < ($1.key, $1.resource) }
    }

    private static func keyName(of stored: RawSpan) -> String {
        let skipped = stored.starts(with: UntranslatedValue.prefix) ? UntranslatedValue.prefix.count : 0
        return EncryptedValue(stored.extracting(droppingFirst: skipped))?.qualifiedKeyName ?? KeyUse.identity
    }

    var keyUseFamily: MetricFamily {
        var samples: [MetricFamily.Sample] = []
        do {
            samples = try keyUses().map {
                MetricFamily.Sample(
                    [("key", $0.key), ("resource", $0.resource), ("state", $0.state.rawValue)],
                    .integer(Int64($0.count)))
            }
        } catch { hub.report("the encryption keys in use cannot be counted: \(error)") }
        return MetricFamily(
            "martlet_encryption_key_objects", .gauge,
            "Objects of encrypted resources, by their key and its state: current, old or missing.", samples)
    }
}

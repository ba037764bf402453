import Kubernetes
public import PKI
import Synchronization
public import Wire

/// Translates entries between etcd, as kube-apiserver writes and reads them, and Martlet's store.
///
/// The store has an object's protobuf bytes alone, without empty fields. etcd has them in an envelope with the version
/// and the kind, and JSON for custom resources. The stored bytes of a custom object don't name its kind: that is known from
/// its definition, and from all objects that have been translated from etcd.
public final class EtcdObjects: Sendable {
    public let keys: EtcdKeys
    private let encryption: (any EtcdEncryption)?
    private let complete: @Sendable (inout Message) -> Void
    private let state = Mutex(State())

    private struct State {
        /// The kinds of custom resources.
        var kinds: [EtcdKeys.Collection: String] = [:]
        /// The types of custom kinds, by apiVersion and kind.
        var types: [String: MessageType] = [:]
    }

    /// - Parameters:
    ///   - encryption: Nil if values are as they are.
    ///   - complete: Converts an object from etcd to the store's version, if the API serves several, and applies defaults.
    ///     kube-apiserver does that whenever it reads one, as earlier versions may have stored it.
    public init(
        keys: EtcdKeys = EtcdKeys(), encryption: (any EtcdEncryption)? = nil,
        complete: @escaping @Sendable (inout Message) -> Void = { _ in }
    ) {
        (self.keys, self.encryption, self.complete) = (keys, encryption, complete)
    }

    /// A key with its value.
    public struct Entry: Equatable, Sendable {
        public var key: [UInt8]
        public var value: [UInt8]

        public init(key: [UInt8], value: [UInt8]) { (self.key, self.value) = (key, value) }
    }

    /// An entry of etcd in the store's form.
    public struct Translation: Equatable, Sendable {
        /// Has etcd's value, unchanged, if there is a problem.
        public var entry: Entry
        public var problem: Problem?
    }

    /// Why an entry of etcd is not served as an object.
    public enum Problem: Error, Equatable, Sendable, CustomStringConvertible {
        /// The key is not that of a resource that Martlet knows. The store has the entry outside of its objects.
        case unknownKind
        /// The entry is below a custom group and is no custom object, as those of extension API servers.
        case foreign(kind: String)
        /// - Parameter value: What the encryption gives readers for it.
        case encrypted(value: [UInt8])
        case undecodable(String)

        public var description: String {
            switch self {
            case .unknownKind: "its kind is unknown"
            case .foreign(let kind): "it is a \(kind) of an unknown resource"
            case .encrypted: "no provider of the --encryption-provider-config decrypts it"
            case .undecodable(let reason): reason
            }
        }
    }

    /// Returns the value of a readable entry for a store that is a copy of the etcd: encrypted with the key that etcd has.
    ///
    /// So the copy knows which objects have to be written again after a change of keys.
    public func copiedValue(_ stored: Entry, like entry: Entry) -> [UInt8] {
        encryption?.encrypted(stored.value, of: stored.key, like: entry.value) ?? stored.value
    }

    // MARK: From etcd

    /// Whether a key management service has the key of an entry.
    public func needsKeyService(_ entry: EtcdEntry) -> Bool {
        encryption != nil && entry.value.starts(with: Self.serviceMark)
    }

    /// Returns when key management services have been asked for the keys of the entries.
    public func learnKeys(of entries: [EtcdEntry]) async {
        for entry in entries where needsKeyService(entry) {
            guard let parts = keys.parts(ofEtcdKey: entry.key) else { continue }
            await encryption?.learnKey(of: entry.value, of: keys.storeKey(parts))
        }
    }

    private static let serviceMark = Array("k8s:enc:kms:".utf8)

    /// Returns the store's form of an entry; nil for a key that is not below the prefix.
    ///
    /// An unreadable object has the key of the object, since it exists.
    public func stored(_ entry: Entry) -> Translation? {
        guard let parts = keys.parts(ofEtcdKey: entry.key) else {
            return keys.storeKey(ofOther: entry.key).map {
                Translation(entry: Entry(key: $0, value: entry.value), problem: .unknownKind)
            }
        }
        let key = keys.storeKey(parts)
        let value = encryption?.decrypted(entry.value, of: key, storedAt: entry.key) ?? entry.value
        do throws(Problem) {
            var object = try object(value, of: parts.collection)
            complete(&object)
            let bytes: [UInt8] = ObjectCodec.bytes(object)
            guard bytes.count <= InputLimits.storedBytesMax else {
                throw Problem.undecodable("it is larger than \(InputLimits.storedBytesMax) bytes")
            }
            return Translation(entry: Entry(key: key, value: bytes))
        } catch { return Translation(entry: Entry(key: key, value: entry.value), problem: error) }
    }

    /// Returns the store's key for one of etcd; nil if it is not below the prefix.
    public func storedKey(_ key: [UInt8]) -> [UInt8]? {
        keys.parts(ofEtcdKey: key).map(keys.storeKey) ?? keys.storeKey(ofOther: key)
    }

    /// Returns etcd's key for one of the store; nil if Kubernetes has no such thing.
    public func key(_ stored: [UInt8]) -> [UInt8]? {
        keys.parts(ofStoreKey: stored).map(keys.etcdKey) ?? keys.etcdKey(ofOther: stored)
    }

    private func object(_ value: [UInt8], of collection: EtcdKeys.Collection) throws(Problem) -> Message {
        guard !value.starts(with: "k8s:enc:".utf8) else { throw .encrypted(value: value) }
        let isJSON = value.first == UInt8(ascii: "{")
        do {
            let (apiVersion, kind) = isJSON ? try JSONHeader.kind(of: value) : try Envelope.kind(of: value)
            guard let type = StoredKinds.types[collection] else {
                guard isJSON else { throw Problem.foreign(kind: kind) }
                return try custom(value, apiVersion, kind, in: collection)
            }
            guard let version = StoredVersion(apiVersion, kind, of: type) else {
                throw Problem.undecodable(
                    "\(kind) of \(apiVersion) is no version of \(type.kind) that Kubernetes reads")
            }
            let object =
                isJSON ? try version.object(json: value) : try version.object(Array(value[try Envelope(value).raw]))
            learnKind(from: object)
            return object
        } catch let problem as Problem { throw problem } catch { throw .undecodable("\(error)") }
    }

    private func custom(
        _ value: [UInt8], _ apiVersion: String, _ kind: String, in collection: EtcdKeys.Collection
    ) throws -> Message {
        guard !kind.isEmpty, apiVersion.hasPrefix("\(collection.group)/") else {
            throw Problem.undecodable("it has no kind of the group \(collection.group)")
        }
        // The definition decides, if it is known.
        state.withLock { $0.kinds[collection] = $0.kinds[collection] ?? kind }
        return try ObjectCodec.decode(value, .json, default: type(apiVersion, kind, in: collection)).object
    }

    private func type(_ apiVersion: String, _ kind: String, in collection: EtcdKeys.Collection) -> MessageType {
        state.withLock { state in
            if let type = state.types["\(apiVersion)/\(kind)"] { return type }
            let type = MessageType(
                customKind: kind, group: collection.group,
                version: String(apiVersion.split(separator: "/").last ?? ""),
                resource: Resource(
                    name: collection.resource, singular: "", shortNames: [], categories: [], isNamespaced: false,
                    verbs: [], subresources: []))
            state.types["\(apiVersion)/\(kind)"] = type
            return type
        }
    }

    private func learnKind(from object: Message) {
        guard let spec = ApiextensionsV1.CustomResourceDefinition(object)?.spec else { return }
        state.withLock { $0.kinds[.init(group: spec.group, resource: spec.names.plural)] = spec.names.kind }
    }

    // MARK: To etcd

    /// Returns etcd's form of an entry of the store; nil if Kubernetes has no such thing.
    ///
    /// - Throws: ``Failure``.
    public func entry(_ stored: Entry) throws(Failure) -> Entry? {
        guard let parts = keys.parts(ofStoreKey: stored.key) else {
            return keys.etcdKey(ofOther: stored.key).map { Entry(key: $0, value: stored.value) }
        }
        let value: [UInt8]?
        do throws(ProtobufError) { value = try self.value(stored.value, in: parts.collection) } catch {
            throw .malformed(error)
        }
        guard let value else { return nil }
        let key = keys.etcdKey(parts)
        do throws(EncryptionFailure) {
            return Entry(key: key, value: try encryption?.encrypted(value, of: stored.key, storedAt: key) ?? value)
        } catch { throw .notEncrypted(error) }
    }

    /// Why an entry has no form in etcd.
    public enum Failure: Error, CustomStringConvertible {
        /// The bytes are no object of the key's resource.
        case malformed(ProtobufError)
        /// The object must be encrypted, which is not possible at the moment.
        case notEncrypted(EncryptionFailure)

        public var description: String {
            switch self {
            case .malformed(let error): "\(error)"
            case .notEncrypted(let failure): "\(failure)"
            }
        }
    }

    private func value(_ bytes: [UInt8], in collection: EtcdKeys.Collection) throws(ProtobufError) -> [UInt8]? {
        guard let type = StoredKinds.types[collection] else {
            let version = try bytes.withRawSpan { (span) throws(ProtobufError) in try StoredForm(of: span).version }
            guard let kind = state.withLock({ $0.kinds[collection] }) else { return nil }
            let type = self.type("\(collection.group)/\(version)", kind, in: collection)
            return json(try ObjectCodec.message(bytes, as: type), isSorted: true)
        }
        var object = try ObjectCodec.message(bytes, as: type)
        // An update that changes nothing is a write to kube-apiserver if the bytes are others.
        object.sortManagedFields()
        guard StoredKinds.writtenInJSON.contains(type.group) else {
            return ObjectCodec.encodeForEtcd(object, apiVersion: StoredKinds.writtenVersions[type.kind])
        }
        learnKind(from: object)
        return json(
            ApiextensionsV1.CustomResourceDefinition(object)
                .map { ApiextensionsV1beta1.CustomResourceDefinition($0).tree } ?? object)
    }

    /// - Parameter isSorted: Whether all members are in the order of their names, as Go writes maps.
    private func json(_ object: Message, isSorted: Bool = false) -> [UInt8] {
        var writer = ByteWriter()
        ObjectCodec.encode(object, .json, into: &writer)
        if isSorted {
            let sorted: Value
            do { sorted = try Value(json: writer.array()) } catch {
                preconditionFailure("what was just written as JSON is none: \(error)")
            }
            writer.removeAll()
            JSONWriter.write(sorted, into: &writer)
        }
        // Go's encoder ends an object so.
        writer.append(UInt8(ascii: "\n"))
        return writer.array()
    }
}

/// Encrypts values in etcd, as kube-apiserver does.
public protocol EtcdEncryption: Sendable {
    /// - Parameters:
    ///   - key: The object's in Martlet's store, which names its resource.
    ///   - path: The object's in etcd, which is part of the encryption.
    func encrypted(
        _ value: [UInt8], of key: [UInt8], storedAt path: [UInt8]
    ) throws(EncryptionFailure) -> [UInt8]

    /// Encrypts a value for the store itself, with the key of etcd's value; returns it as it is if that is not encrypted.
    func encrypted(_ value: [UInt8], of key: [UInt8], like other: [UInt8]) -> [UInt8]

    /// Returns when a key management service has been asked for the key of a value of etcd.
    func learnKey(of stored: [UInt8], of key: [UInt8]) async

    /// Returns nil for a value that is not encrypted, or whose key is missing.
    func decrypted(_ stored: [UInt8], of key: [UInt8], storedAt path: [UInt8]) -> [UInt8]?
}

extension JSONHeader {
    fileprivate static func kind(of value: [UInt8]) throws -> (apiVersion: String, kind: String) {
        let header = try value.withRawSpan { span in try JSONHeader(span) }
        return (header.apiVersion, header.kind)
    }
}

extension Envelope {
    fileprivate static func kind(of value: [UInt8]) throws(ProtobufError) -> (apiVersion: String, kind: String) {
        let envelope = try Envelope(value)
        return (envelope.apiVersion, envelope.kind)
    }
}

import APIErrors
import Wire

/// An object as a snapshot has it.
package struct SnapshotEntry: Sendable, Equatable {
    package let key: Key
    /// The stored bytes, which may be encrypted.
    package var value: [UInt8]
    /// The UIDs of owners that the object must no longer refer to.
    package var lostOwners: [String] = []

    package init(_ key: Key, value: [UInt8] = []) {
        self.key = key
        self.value = value
    }

    /// The parts of an object's key in the store.
    package struct Key: Sendable, Hashable, Comparable {
        /// The group and the resource: `core/secrets`, `apps/deployments`.
        package let collection: String
        /// Empty for a cluster-scoped object.
        package let namespace: String
        package let name: String

        package static let prefix: String = "/registry/default/"

        package init(_ collection: String, namespace: String = "", name: String) {
            self.collection = collection
            self.namespace = namespace
            self.name = name
        }

        /// Returns nil if it is not the key of an object.
        package init?(_ bytes: [UInt8]) {
            guard bytes.starts(with: Self.prefix.utf8) else { return nil }
            let parts = bytes.dropFirst(Self.prefix.utf8.count).split(separator: UInt8(ascii: "/"))
                .map { String(decoding: $0, as: UTF8.self) }
            guard parts.count == 3 || parts.count == 4 else { return nil }
            self.init(
                "\(parts[0])/\(parts[1])", namespace: parts.count == 4 ? parts[2] : "", name: parts[parts.count - 1])
        }

        package var bytes: [UInt8] {
            Array("\(Self.prefix)\(collection)/\(namespace.isEmpty ? "" : namespace + "/")\(name)".utf8)
        }

        /// The resource as kubectl and CustomResourceDefinitions name it: `secrets`, `deployments.apps`.
        package var resource: String {
            let parts = collection.split(separator: "/")
            return parts.dropFirst(parts.first == "core" ? 1 : 0).reversed().joined(separator: ".")
        }

        /// The type in which the object is stored; nil for a custom resource.
        package var builtInType: MessageType? { Self.builtInTypes[collection] }

        private static let builtInTypes: [String: MessageType] = Schema.resourceTypes.reduce(into: [:]) { all, type in
            guard let resource = type.resource, Conversion(of: type) == nil else { return }
            all["\(type.group.isEmpty ? "core" : type.group)/\(resource.name)"] = type
        }

        package static func < (left: Key, right: Key) -> Bool {
            (left.namespace, left.collection, left.name) < (right.namespace, right.collection, right.name)
        }
    }
}

// A request's body is the protobuf message { repeated { bytes key = 1; bytes value = 2; repeated string lost_owners = 3; } = 1 }.
extension SnapshotEntry {
    /// The entries of one request, which is also the limit of an atomic batch.
    package static let countMax: Int = 1_000

    package static func body(of entries: some Sequence<SnapshotEntry>) -> [UInt8] {
        var body: [UInt8] = []
        for entry in entries {
            var fields = field(1, entry.key.bytes) + field(2, entry.value)
            for uid in entry.lostOwners { fields += field(3, Array(uid.utf8)) }
            body += field(1, fields)
        }
        return body
    }

    private static func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
        var head: [UInt8] = [number << 3 | 2]
        var length = content.count
        while length >= 0x80 {
            head.append(UInt8(length & 0x7f) | 0x80)
            length >>= 7
        }
        return head + [UInt8(length)] + content
    }

    /// - Throws: 400 for a malformed body.
    package static func all(in body: [UInt8]) throws(APIError) -> [SnapshotEntry] {
        func fields(_ number: Int, in range: Range<Int>?) throws(APIError) -> [Range<Int>] {
            do throws(ProtobufError) { return try ObjectCodec.parts(at: [number], of: body, in: range) } catch {
                throw .badRequest("the body is not a list of snapshot entries: \(error)")
            }
        }
        let ranges = try fields(1, in: nil)
        guard ranges.count <= countMax else { throw .badRequest("a request can have at most \(countMax) entries") }
        var entries: [SnapshotEntry] = []
        for range in ranges {
            guard let key = try fields(1, in: range).last.flatMap({ Key(Array(body[$0])) }) else {
                throw .badRequest("entry \(entries.count) does not have the key of an object")
            }
            var entry = SnapshotEntry(key, value: try fields(2, in: range).last.map { Array(body[$0]) } ?? [])
            entry.lostOwners = try fields(3, in: range).map { String(decoding: body[$0], as: UTF8.self) }
            entries.append(entry)
        }
        return entries
    }
}

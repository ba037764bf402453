import APIClient
import Kubernetes
import Wire

/// The objects of a cluster, decoded from the output of kubectl or from a support bundle.
package struct ClusterDump {
    /// Each object once, although bundles have some in several files.
    package private(set) var objects: [Message] = []
    /// If all kinds are kept, the JSON of the objects whose kind is not built in.
    package private(set) var otherObjects: [[UInt8]] = []

    private let kinds: [MessageType]?
    private var indices: [ObjectIdentity: Int] = [:]
    /// The number of objects by their unsupported version and kind.
    private var unsupported: [String: Int] = [:]
    private var kindsWithUnknownFields: Set<String> = []
    private var unreadable = Tally()
    private var malformedFields = Tally()

    private struct Tally {
        var count: Int = 0
        var first: String?

        mutating func add(_ text: String, at origin: Manifest.Origin) {
            count += 1
            if first == nil { first = "\(origin.fileAndLine): \(text)" }
        }

        func note(_ subject: String) -> String? { first.map { "\(subject) (\(count)), such as \($0)." } }
    }

    /// - Parameter kinds: Nil keeps the objects of all kinds.
    package init(kinds: [MessageType]?) { self.kinds = kinds }

    /// What is missing from the objects, in sentences.
    package var gaps: [String] {
        [
            unreadable.note("Results may be wrong, because unreadable documents are left out"),
            malformedFields.note("Redacted or malformed fields count as absent"),
        ].compactMap { $0 }
            + unsupported.sorted { $0.key < $1.key }.map {
                "Objects of the kind \($0.key) are ignored (\($0.value)): this API version is not supported."
            }
            + kindsWithUnknownFields.sorted().map { "Unknown or duplicate fields of the kind \($0) are ignored." }
    }

    /// Adds the objects of a file, and returns false if it is skipped.
    ///
    /// - Throws: The first ``ManifestProblem`` of a named file. Those of other files become ``gaps``.
    @discardableResult
    package mutating func add(_ bytes: [UInt8], of file: InputFile) throws -> Bool {
        try ManifestReader.read(bytes, of: file, for: .dump) { entry in
            do throws(ManifestProblem) { try add(entry.get()) } catch {
                guard !file.isNamed else { throw error }
                unreadable.add(error.message, at: error.origin)
            }
        }
    }

    private mutating func add(_ manifest: Manifest) throws(ManifestProblem) {
        let identity = manifest.identity
        guard kinds?.contains(where: { $0.kind == identity.kind && $0.group == identity.group }) ?? true else { return }
        guard let type = Schema.kind(identity.apiVersion, identity.kind), kinds?.contains(type) ?? true else {
            if kinds == nil, !manifest.isProtobuf { return otherObjects.append(manifest.bytes) }
            return unsupported["\(identity.apiVersion) \(identity.kind)", default: 0] += 1
        }
        guard type.resource != nil else { return }
        func problem(_ text: String) -> ManifestProblem {
            let message = "the \(identity.kind) that begins here \(text)"
            return ManifestProblem(origin: manifest.origin, cause: .incomplete, message: message)
        }
        let decoded: DecodedObject
        do { decoded = try decode(manifest, as: type) } catch { throw problem("cannot be read: \(error.explanation)") }
        let key = ObjectIdentity(decoded.object)
        guard !key.name.isEmpty else { throw problem("has no valid name") }
        if kinds == nil, !decoded.issues.isEmpty || !manifest.duplicates.isEmpty {
            kindsWithUnknownFields.insert(type.kind)
        }
        if let index = indices[key] { return objects[index] = decoded.object }
        indices[key] = objects.count
        objects.append(decoded.object)
    }

    /// Leaves out the fields that have the wrong type, as redaction makes them.
    private mutating func decode(_ manifest: Manifest, as type: MessageType) throws(DecodeError) -> DecodedObject {
        do {
            return try ObjectCodec.decode(manifest.bytes, manifest.isProtobuf ? .protobuf : .json, default: type)
        } catch {
            guard case .malformed = error, var object = manifest.content.map(Value.map) else { throw error }
            let fields = MalformedField.all(in: object.json, as: type).fields
            for field in fields.reversed() { object = object.removing(field.path[...]) }
            let decoded = try ObjectCodec.decode(object.json, .json, default: type)
            for field in fields { malformedFields.add(field.path, at: manifest.origin) }
            return decoded
        }
    }
}

extension Value {
    /// - Parameter path: `spec.containers[0].image`. Keys may contain dots.
    fileprivate func removing(_ path: Substring) -> Value {
        switch self {
        case .map(var map):
            guard map[String(path)] == nil else {
                map[String(path)] = nil
                return .map(map)
            }
            for entry in map.entries where path.hasPrefix(entry.key + ".") || path.hasPrefix(entry.key + "[") {
                map[entry.key] = entry.value.removing(path.dropFirst(entry.key.count).trimmingPrefix("."))
            }
            return .map(map)
        case .list(var list):
            let digits = path.dropFirst().prefix { $0 != "]" }
            guard let index = Int(digits), list.indices.contains(index) else { return self }
            let rest = path.dropFirst(digits.count + 2).trimmingPrefix(".")
            if rest.isEmpty { list.remove(at: index) } else { list[index] = list[index].removing(rest) }
            return .list(list)
        default: return self
        }
    }
}

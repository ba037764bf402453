/// A change to an object, from the body of a PATCH request.
///
/// It is decoded once and can be applied repeatedly, as optimistic writes require.
public enum ObjectPatch: Sendable {
    case json(JSONPatch)
    case merge(MergePatch)
    case strategic(StrategicMergePatch)

    /// The type of a patch, by its media type.
    public enum Kind: String, Sendable, CaseIterable {
        case json = "application/json-patch+json"
        case merge = "application/merge-patch+json"
        case strategic = "application/strategic-merge-patch+json"
    }

    /// Reads a patch's JSON.
    ///
    /// - Parameter issues: Receives the errors of strict field validation: `duplicate field "a"`.
    public init(
        _ kind: Kind, _ body: RawSpan, issues: inout [String]
    ) throws(PatchError) {
        var repeated: [String] = []
        let document: Value
        do {
            document = try Value(json: body, repeated: &repeated)
        } catch {
            let reason = kind == .strategic ? "\(error)" : "error decoding patch: \(error)"
            throw .malformed(reason)
        }
        let prefix = kind == .json ? "json patch " : ""
        issues += repeated.map { "\(prefix)duplicate field \(goQuoted($0))" }
        switch kind {
        case .json: self = .json(try JSONPatch(document, issues: &issues))
        case .merge: self = .merge(MergePatch(try Self.map(document, "error decoding patch: ")))
        case .strategic: self = .strategic(StrategicMergePatch(try Self.map(document, "")))
        }
    }

    public init(
        _ kind: Kind, _ body: [UInt8], issues: inout [String]
    ) throws(PatchError) {
        self = try body.withRawSpan { (span) throws(PatchError) in
            try ObjectPatch(kind, span, issues: &issues)
        }
    }

    private static func map(_ document: Value, _ prefix: String) throws(PatchError) -> ValueMap {
        switch document {
        case .map(let map): return map
        case .null: return ValueMap()
        default:
            throw .malformed(
                "\(prefix)json: cannot unmarshal \(document.goKind) into Go value of type "
                    + "map[string]interface {}")
        }
    }
}

/// The result of a patch.
public struct PatchedObject: Sendable {
    public let object: Message
    /// Errors of strict field validation, in Kubernetes' words: `unknown field "spec.x"`.
    public let issues: [String]
    fileprivate let text: @Sendable () -> String

    /// The value of the field `patch` in Kubernetes' response if it rejects one of ``issues``. Made on each call.
    public var shown: String { text() }
}

extension ObjectPatch {
    /// Applies the patch to an object of a kind with a schema.
    ///
    /// - Parameter apiVersion: The object's apiVersion, if it differs from its type's.
    /// - Complexity: O(bytes of the patch, and fields of the messages that it reaches). An error or an issue costs
    ///   another O(bytes of the object), as their texts are about its JSON.
    public func apply(
        to object: Message, apiVersion: String? = nil
    ) throws(PatchError) -> PatchedObject {
        let version = apiVersion ?? object.type.clientAPIVersion
        guard let patched = applyToFields(of: object, version) else {
            try PatchError.charge(steps: 1)
            return try applyToJSON(of: object, version)
        }
        return PatchedObject(object: patched, issues: []) {
            do throws(PatchError) { return try applyToJSON(of: object, version).shown } catch { return "" }
        }
    }

    /// Patches the object itself. Returns nil if there may be an error or an issue.
    func applyToFields(of object: Message, _ version: String) -> Message? {
        let type = object.type
        guard type.form == .fields else { return nil }
        var members = object.members
        if type.isKind { (members["apiVersion"], members["kind"]) = (.string(version), .string(type.kind)) }
        do throws(PatchError) {
            guard case .map(let patched) = try apply(to: .map(members), type),
                patched["apiVersion"] == members["apiVersion"], patched["kind"] == members["kind"]
            else { return nil }
            return MembersReader().message(patched, as: type)
        } catch { return nil }
    }

    /// Patches the object's JSON, as Kubernetes does.
    func applyToJSON(of object: Message, _ version: String) throws(PatchError) -> PatchedObject {
        let patched = try apply(to: try Self.freeForm(object, version), object.type)
        guard case .strategic(let patch) = self else { return try Self.read(patched, like: object.type, version) }
        return try Self.decode(patched.json, as: object.type) { patch.document.goText }
    }

    private func apply(to original: Value, _ type: MessageType) throws(PatchError) -> Value {
        switch self {
        case .json(let patch): try patch.apply(to: original)
        case .merge(let patch): patch.apply(to: original)
        case .strategic(let patch): try patch.apply(to: original, type)
        }
    }

    private static func freeForm(
        _ object: Message, _ apiVersion: String
    ) throws(PatchError) -> Value {
        var writer = ByteWriter()
        JSONWriter.write(object: object, apiVersion: apiVersion, into: &writer)
        do {
            return try Value(json: writer.array())
        } catch {
            throw .unreadable(shown: "", reason: "\(error)")
        }
    }

    /// Decodes the result, which must still be of the object's kind.
    private static func read(
        _ patched: Value, like type: MessageType, _ apiVersion: String
    ) throws(PatchError) -> PatchedObject {
        let bytes = patched.json
        let shown: @Sendable () -> String = { String(decoding: bytes, as: UTF8.self) }
        if case .map(let map) = patched {
            let kind = text(map["kind"], or: type.kind)
            let version = text(map["apiVersion"], or: apiVersion)
            guard kind == type.kind, version == apiVersion else {
                let group = version.contains("/") ? version : "/\(version)"
                throw .unreadable(
                    shown: shown(),
                    reason: "unable to decode \(group), Kind=\(kind) into *core.\(type.kind)")
            }
        }
        let decoded: PatchedObject = try decode(bytes, as: type, shown)
        guard type.isCustom, case .map(let map) = patched else { return decoded }
        // As in Kubernetes, validation sees `1.0` as it was sent, and not as an integer.
        var object: Message = decoded.object
        object.content = ValueMap(object.content.entries.map { ($0.key, map[$0.key] ?? $0.value) })
        return PatchedObject(object: object, issues: decoded.issues, text: shown)
    }

    private static func text(_ value: Value?, or other: String) -> String {
        guard case .string(let text)? = value, !text.isEmpty else { return other }
        return text
    }

    private static func decode(
        _ bytes: [UInt8], as type: MessageType, _ shown: @escaping @Sendable () -> String
    ) throws(PatchError) -> PatchedObject {
        do {
            let read = try bytes.withRawSpan { (span) throws(JSONError) in
                try JSONReader.read(span, as: type)
            }
            return PatchedObject(object: read.message, issues: read.issues.map(\.text), text: shown)
        } catch {
            throw .unreadable(shown: shown(), reason: "\(error)")
        }
    }
}

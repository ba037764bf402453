import Encodings
import Manifests
import Validation
import Wire

/// An object in the forms in which it is compared with another version.
struct ObjectVersion {
    /// Nil if the kind has no schema.
    let type: MessageType?
    let written: ValueMap
    /// With the server's defaults and spelling. Nil if that would lose a field, or the object cannot be decoded.
    private(set) var defaulted: ValueMap?

    init(_ manifest: Manifest, type: MessageType?) {
        self.type = type
        written = Self.comparable(manifest.content ?? ValueMap())
        // The check of the object reports what is wrong with it.
        guard let type, var decoded = try? ObjectCodec.decode(Value.map(written).json, .json, default: type),
            decoded.issues.isEmpty
        else { return }
        ObjectRules.applyDefaults(to: &decoded.object)
        guard case .map(let object)? = try? Value(json: ObjectCodec.encode(decoded.object, .json)) else { return }
        defaulted = Self.comparable(object)
        // An apply without this field leaves the number to an autoscaler, so its default differs from writing it.
        if written[at: "spec", "replicas"] ?? .null == .null, object[at: "spec", "replicas"] != nil {
            defaulted?[at: "spec", "replicas"] = nil
        }
    }

    /// Removes what an apply does not change, and moves a Secret's `stringData` to its `data`.
    private static func comparable(_ given: ValueMap) -> ValueMap {
        var object: ValueMap = given
        object["status"] = nil
        object.remove(["creationTimestamp", "generation"], from: "metadata")
        guard ObjectIdentity(object).qualifiedKind == "Secret" else { return object }
        for entry in object.map("stringData").entries {
            guard case .string(let text) = entry.value else { continue }
            object[at: "data", entry.key] = .string(Base64.encode(Array(text.utf8)))
            object.remove([entry.key], from: "stringData")
        }
        return object
    }
}

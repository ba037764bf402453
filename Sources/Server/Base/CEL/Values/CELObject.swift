internal import Wire

/// An object that an expression creates, such as `Object.spec{replicas: 1}` or a `JSONPatch`.
public struct CELObject: Sendable {
    /// `Object.spec`
    public let type: String
    public var fields: [String: CELValue] = [:]
    var depth: Int = 1

    var celType: CELType { ObjectType(ofPatch: type).map(CELType.object) ?? .dyn }

    func equals(_ other: CELObject) throws(EvaluationError) -> Bool {
        guard type == other.type, fields.count == other.fields.count else { return false }
        for (name, value) in fields {
            guard let present = other.fields[name], try present.equals(value) else { return false }
        }
        return true
    }

    /// The objects in fields of another name than their type, with Kubernetes' messages: `Object{spec: Object.status{}}`.
    public var misplacedTypes: [String] { CELValue.object(self).misplacedTypes(type) }
}

extension CELValue {
    /// - Parameter path: The type that an object should have here.
    fileprivate func misplacedTypes(_ path: String) -> [String] {
        guard Budget.spend(steps: 4, bytes: path.utf8.count) else { return [] }
        switch self {
        case .object(let object):
            let own =
                object.type == path
                ? []
                : [
                    "unexpected type name \(object.type.quotedForCEL), expected \(path.quotedForCEL), "
                        + "which matches field name path from root Object type"
                ]
            return own
                + object.fields.sorted { $0.key < $1.key }.flatMap { $1.misplacedTypes("\(path).\($0)") }
        // Other lists and maps are data of the request, which has no such objects.
        case .list(let list): return list.created?.flatMap { $0.misplacedTypes(path) } ?? []
        case .map(let map): return map.created?.flatMap { $0.misplacedTypes(path) } ?? []
        case .optional(let value?): return value.misplacedTypes(path)
        default: return []
        }
    }
}

extension ObjectType {
    /// The types that expressions of a mutating policy can create.
    init?(ofPatch name: String) {
        if name == "JSONPatch" {
            source = .fields(["op": .string, "path": .string, "from": .string, "value": .dyn], name: name)
        } else if name == "Object" || name.hasPrefix("Object.") {
            source = .part(name: name)
        } else {
            return nil
        }
    }
}

extension CELValue {
    /// The objects in a list of objects that an expression created; nil for other values.
    public var createdObjects: [CELObject]? {
        guard case .list(let list) = self, let items = list.created else { return nil }
        let objects = items.compactMap { item in if case .object(let object) = item { object } else { nil } }
        return objects.count == items.count ? objects : nil
    }
}

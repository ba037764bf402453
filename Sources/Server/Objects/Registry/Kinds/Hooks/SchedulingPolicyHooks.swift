import APIErrors
import Kubernetes
import Wire

struct SchedulingPolicyHooks: KindHooks {
    /// Returns the operation with the rebalancing mode `Off` in place of `false`; nil if it has no such mode.
    ///
    /// Without quotes, YAML reads `Off` as a boolean, so kubectl sends `false`.
    func corrected(_ operation: Operation) -> Operation? {
        // A body that cannot be parsed is reported when it is decoded.
        guard case .encoded(let bytes, let mediaType) = operation.body,
            case .map(var policy)? = (try? Value(json: bytes)) ?? (try? Value(yaml: bytes)),
            case .map(var spec)? = policy["spec"], case .map(var rebalance)? = spec["rebalance"],
            rebalance["mode"] == .bool(false)
        else { return nil }
        rebalance["mode"] = .string("Off")
        spec["rebalance"] = .map(rebalance)
        policy["spec"] = .map(spec)
        var operation = operation
        operation.body = .encoded(Value.map(policy).json, mediaType: mediaType)
        return operation
    }

    /// Rejects the addition of a field that another member does not know, since any update there would erase it.
    func errors(
        in object: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> [FieldError] {
        guard let members = registry.environment.otherMembers else { return [] }
        var errors: [FieldError] = []
        for path in PolicyFields.set(in: object).subtracting(old.map(PolicyFields.set) ?? []).sorted() {
            let names = members.names(lacking: path)
            guard !names.isEmpty, !errors.contains(where: { path.hasPrefix($0.field + ".") }) else { continue }
            let detail =
                "an older member could erase this field: upgrade \(names.joined(separator: ", ")) first "
                + "(martlet store status shows the versions)"
            errors.append(FieldError(.forbidden, field: path, detail: detail))
        }
        return errors
    }
}

/// The paths of the fields in a SchedulingPolicy's spec, without indexes and keys. They are derived from the schema.
package enum PolicyFields {
    /// The fields of this build.
    package static let known: Set<String> = Set(
        MartletSchedulingV1.SchedulingPolicy.messageType.field("spec").map { paths(of: $0, at: "spec") } ?? [])

    /// The fields of every release. A member that does not publish its fields counts as knowing only these.
    package static let original: Set<String> = ["spec", "spec.strategy", "spec.config", "spec.shadow"]

    /// Returns the fields that have a value.
    static func set(in policy: Message) -> Set<String> {
        Set(policy["spec"].map { paths(in: $0, at: "spec") } ?? [])
    }

    private static func paths(of field: Field, at path: String) -> [String] {
        guard field.kind == .message, let type = field.type else { return [path] }
        return [path] + type.fields.flatMap { paths(of: $0, at: "\(path).\($0.name)") }
    }

    private static func paths(in value: Value, at path: String) -> [String] {
        guard known.contains(path) else { return [] }
        switch value {
        case .message(let message):
            let nested: [String] = message.type.fields.flatMap { field in
                message[field.number].map { paths(in: $0, at: "\(path).\(field.name)") } ?? []
            }
            return [path] + nested
        case .list(let items): return [path] + items.flatMap { paths(in: $0, at: path) }
        case .map(let map): return [path] + map.entries.flatMap { paths(in: $0.value, at: path) }
        default: return [path]
        }
    }
}

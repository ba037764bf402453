/// A Strategic Merge Patch: like a merge patch, but lists whose elements have a key in the schema are merged by it,
/// and directives request other changes.
///
/// - Source: Kubernetes, "Update API objects in place using kubectl patch", and
///   k8s.io/apimachinery, `util/strategicpatch`.
public struct StrategicMergePatch: Sendable {
    public let document: ValueMap

    public init(_ document: ValueMap) { self.document = document }

    /// `target`, an object of `type` in free form, with the patch's changes.
    public func apply(to target: Value, _ type: MessageType) throws(PatchError) -> Value {
        var original = ValueMap()
        if case .map(let map) = target { original = map }
        return .map(try Self.merge(document, into: original, PatchSchema(type)))
    }
}

/// Keys in a patch that are directives, not fields.
enum PatchDirective {
    /// In a map: `delete`, `replace` or `merge`.
    static let marker = "$patch"
    /// In a map: the only keys to keep.
    static let retainKeys = "$retainKeys"
    /// Before a list's name: plain values to remove from it.
    static let deleteFromPrimitiveList = "$deleteFromPrimitiveList"
    /// Before a list's name: the order of its elements.
    static let setElementOrder = "$setElementOrder"

    /// The list's name in `$directive/name`; nil if `key` is something else.
    static func list(_ directive: String, in key: String) throws(PatchError) -> String? {
        guard key.utf8.first == UInt8(ascii: "$"), key.hasPrefix(directive) else { return nil }
        let rest = key.dropFirst(directive.count)
        guard rest.first == "/" else {
            let list = directive == setElementOrder ? "setElementOrder" : "primitive"
            throw .malformed(
                list == "primitive"
                    ? "invalid patch format of primitive list"
                    : "invalid patch format of setElementOrder list")
        }
        return String(rest.dropFirst())
    }
}

extension StrategicMergePatch {
    /// The depth is at most that of the patch, which the reader limits.
    static func merge(
        _ patch: ValueMap, into original: ValueMap, _ schema: PatchSchema
    ) throws(PatchError) -> ValueMap {
        try PatchError.charge(steps: 4 * patch.count + original.count)
        var (patch, result) = (patch, original)
        // Directives are ordered before all letters.
        if let first = patch.entries.first, first.key.utf8.first ?? 0 <= UInt8(ascii: "$") {
            if let directive = patch[PatchDirective.marker] { return try follow(directive, patch) }
            try retainKeys(&patch, &result)
            try ListOrder.apply(&patch, &result, schema)
        }
        var changes: [(key: String, value: Value?)] = []
        changes.reserveCapacity(patch.count)
        for entry in patch.entries {
            if let list = try PatchDirective.list(PatchDirective.deleteFromPrimitiveList, in: entry.key) {
                result[list] = try merged(list, entry.value, into: result[list], isDeletion: true, schema)
                try PatchError.charge(steps: 1)
            } else {
                changes.append(
                    (entry.key, try merged(entry.key, entry.value, into: result[entry.key], isDeletion: false, schema)))
            }
        }
        result.update(changes)
        return result
    }

    /// `$patch` in a map.
    private static func follow(
        _ directive: Value, _ patch: ValueMap
    ) throws(PatchError) -> ValueMap {
        switch directive {
        case .string("replace"):
            var patch = patch
            patch[PatchDirective.marker] = nil
            return patch
        case .string("delete"): return ValueMap()
        default: throw unknownDirective(directive, patch)
        }
    }

    static func unknownDirective(_ directive: Value, _ patch: ValueMap) -> PatchError {
        .failed("unknown patch type: \(directive.goText) in map: \(patch.goText)")
    }

    /// `$retainKeys`: removes all other keys.
    private static func retainKeys(
        _ patch: inout ValueMap, _ result: inout ValueMap
    ) throws(PatchError) {
        guard let directive = patch[PatchDirective.retainKeys] else { return }
        patch[PatchDirective.retainKeys] = nil
        guard case .list(let list) = directive else { throw malformedRetainKeys }
        let retained = Set(list)
        for entry in patch.entries where entry.value != .null {
            if entry.key.hasPrefix(PatchDirective.deleteFromPrimitiveList)
                || entry.key.hasPrefix(PatchDirective.setElementOrder)
            {
                continue
            }
            guard retained.contains(.string(entry.key)) else { throw malformedRetainKeys }
        }
        result.updateEach { key, _ in retained.contains(.string(key)) }
    }

    private static let malformedRetainKeys =
        PatchError.malformed("invalid patch format of retainKeys")

    /// Merges one member of the patch. Returns nil if the member is removed.
    private static func merged(
        _ key: String, _ value: Value, into original: Value?, isDeletion: Bool, _ schema: PatchSchema
    ) throws(PatchError) -> Value? {
        if value.isNull { return nil }
        switch (value.isCollection ? original?.opened : nil, value) {
        case (.map(let there)?, .map(let patch)):
            let (inner, strategy) = try schema.lookup(key)
            return .map(strategy.replaces ? patch : try merge(patch, into: there, inner))
        case (.list(let there)?, .list(let patch)):
            let (inner, strategy) = try schema.lookup(key)
            guard isDeletion || strategy.merges else { return .list(patch) }
            let merge = ListMerge(schema: inner, mergeKey: strategy.mergeKey)
            try merge.charge(for: patch)
            let opened = try merge.opened(there)
            return .list(try isDeletion ? merge.delete(patch, from: opened) : merge.merge(patch, into: opened))
        default: return isDeletion ? original : withoutDirectives(value)
        }
    }

    /// The part of a patch that is kept if there is nothing to merge it with: without nulls in maps and without
    /// values that contain directives. Nil if nothing is kept.
    static func withoutDirectives(_ value: Value) -> Value? {
        switch value {
        case .map(let map):
            guard map[PatchDirective.marker] == nil else { return nil }
            var result = map
            result.updateEach { _, value in
                guard !value.isNull, let kept = withoutDirectives(value) else { return false }
                value = kept
                return true
            }
            return .map(result)
        case .list(let list): return .list(list.compactMap(withoutDirectives))
        default: return value
        }
    }
}

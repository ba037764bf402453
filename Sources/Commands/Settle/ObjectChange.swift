import APIClient
import CommandSupport
import Glibc
import Kubernetes
import Wire

/// The creation of an object, or the difference between two of its versions.
struct ObjectChange {
    let isCreation: Bool
    /// By path: the old and the new value as JSON; `null` if absent.
    private(set) var fields: [String: [String]] = [:]
    /// Those that own a changed field afterwards. The API does not record who removes a field.
    let managers: Set<String>
    let isHeartbeat: Bool

    private static let bookkeeping: Set<String> = [
        ".metadata.resourceVersion", ".metadata.generation", ".metadata.managedFields",
    ]
    /// Older components hold their leases in this annotation of a ConfigMap or of Endpoints.
    private static let leasePath: String = #".metadata.annotations["control-plane.alpha.kubernetes.io/leader"]"#

    private struct Leaf {
        let json: String
        let owners: [String]
    }

    /// A field manager, and the part of its `fieldsV1` that is about a value, and the number of steps to that part.
    private typealias Owner = (name: String, fields: ValueMap, depth: Int)

    init(from old: Message?, to new: Message) {
        isCreation = old == nil
        let after: [String: Leaf] = Self.leaves(of: new)
        guard let before = old.map(Self.leaves) else {
            (managers, isHeartbeat) = (Set(new.objectMeta.managedFields.map(\.manager)), false)
            return
        }
        let paths: [String] = Set(before.keys).union(after.keys).filter { before[$0]?.json != after[$0]?.json }
        let isNode: Bool = new.type === CoreV1.Node.messageType
        for path in paths where path != Self.leasePath && !(isNode && path.hasSuffix(".lastHeartbeatTime")) {
            fields[path] = [before[path]?.json ?? "null", after[path]?.json ?? "null"]
        }
        managers = Set(fields.keys.flatMap { after[$0]?.owners ?? [] })
        isHeartbeat = !paths.isEmpty && fields.isEmpty
    }

    /// Works on JSON, because a client does not know the schemas of custom kinds.
    private static func leaves(of object: Message) -> [String: Leaf] {
        var found: [String: Leaf] = [:]
        func visit(_ value: Value, at path: String, _ owners: [Owner]) {
            func below(_ part: (ValueMap) -> Value?) -> [Owner] {
                // Without parts, it owns the whole value.
                owners.compactMap { owner in
                    owner.fields.isEmpty ? owner : part(owner.fields)?.asMap.map { (owner.name, $0, owner.depth + 1) }
                }
            }
            switch value {
            case _ where bookkeeping.contains(path): return
            case .map(let map):
                for entry in map.entries {
                    visit(entry.value, at: path + step(to: entry.key), below { $0["f:" + entry.key] })
                }
            case .list(let items) where items.contains { $0.asMap != nil }:
                for (item, step) in zip(items, steps(to: items)) {
                    visit(item, at: path + step, below { $0.entries.first { item.hasKey($0.key) }?.value })
                }
            default:
                // The owner of a map does not own the keys that others have taken.
                let depth: Int? = owners.map(\.depth).max()
                found[path] = Leaf(
                    json: String(decoding: value.json, as: UTF8.self),
                    owners: owners.filter { $0.depth == depth }.map(\.name))
            }
        }
        // What this program has written as JSON, it can read.
        let root: Value = (try? Value(json: Value.message(object).json)) ?? .null
        guard case .list(let entries) = root.asMap?["metadata"]?.asMap?["managedFields"] ?? .list([]) else {
            return [:]
        }
        let owners: [Owner] = entries.compactMap {
            guard case .string(let name)? = $0.asMap?["manager"], let fields = $0.asMap?["fieldsV1"]?.asMap else {
                return nil
            }
            return fields.isEmpty ? nil : (name, fields, 0)
        }
        visit(root, at: "", owners)
        return found
    }

    private static func step(to key: String) -> String {
        let isPlain: Bool = key.utf8.allSatisfy { isalnum(Int32($0)) != 0 || $0 == UInt8(ascii: "-") }
        return isPlain ? ".\(key)" : "[\(JSONFields.quoted(key))]"
    }

    /// Items are known by their names or types if those differ, and otherwise by their positions.
    private static func steps(to items: [Value]) -> [String] {
        for key in ["name", "type"] {
            let steps: [String] = items.compactMap {
                guard case .string(let text)? = $0.asMap?[key] else { return nil }
                return "[\(key)=\(JSONFields.quoted(text))]"
            }
            if Set(steps).count == items.count { return steps }
        }
        return items.indices.map { "[\($0)]" }
    }
}

extension Value {
    /// Whether a step of `fieldsV1`, such as `k:{"name":"main"}`, leads to this item.
    fileprivate func hasKey(_ step: String) -> Bool {
        guard step.hasPrefix("k:"), let key = (try? Value(json: Array(step.utf8.dropFirst(2))))?.asMap else {
            return false
        }
        return key.entries.allSatisfy { asMap?[$0.key] == $0.value }
    }
}

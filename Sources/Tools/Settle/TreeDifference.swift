import CommandSupport
import Glibc
import Wire

/// The deepest nodes in which two JSON objects differ. It is empty only for equal objects.
struct TreeDifference {
    struct Node {
        let path: String
        /// The old and the new value as JSON; `null` if absent. For an order, the names of the items if they have any.
        let values: [String]
        let isOrder: Bool
        /// The field managers that own it afterwards.
        let owners: [String]
    }

    /// A field manager, the part of its `fieldsV1` that is about a value, and the number of steps to that part.
    private typealias Owner = (name: String, fields: ValueMap, depth: Int)

    private(set) var nodes: [Node] = []

    init(from old: Value, to new: Value, managedFields: [Value]) {
        let owners: [Owner] = managedFields.compactMap { entry in
            guard let name = entry.text("manager"), let fields = entry.asMap?["fieldsV1"]?.asMap, !fields.isEmpty else {
                return nil
            }
            return (name, fields, 0)
        }
        compare(old, new, at: "", owners)
    }

    private mutating func compare(_ old: Value?, _ new: Value?, at path: String, _ owners: [Owner]) {
        guard old != new else { return }
        let count: Int = nodes.count
        if let before = (old ?? .map(ValueMap())).asMap, let after = (new ?? .map(ValueMap())).asMap {
            for key in Set(before.entries.map(\.key) + after.entries.map(\.key)) where before[key] != after[key] {
                compare(before[key], after[key], at: path + Self.step(to: key), Self.below(owners) { $0["f:" + key] })
            }
        } else if let before = (old ?? .list([])).asList, let after = (new ?? .list([])).asList {
            compare(items: before, after, at: path, owners)
        }
        if nodes.count == count { add(old, new, at: path, owners, isOrder: false) }
    }

    /// Items are known by their names or types if those differ, and otherwise by their positions.
    private mutating func compare(items old: [Value], _ new: [Value], at path: String, _ owners: [Owner]) {
        var pairs: [(step: String, old: Value?, new: Value?)] = []
        if let key = ["name", "type"].first(where: { Self.isKey($0, of: old) && Self.isKey($0, of: new) }) {
            let names: [[String]] = [old, new].map { $0.compactMap { $0.text(key) } }
            let before: [String: Value] = Dictionary(zip(names[0], old)) { $1 }
            let after: [String: Value] = Dictionary(zip(names[1], new)) { $1 }
            let kept: [Value] = names.map {
                .list($0.filter { before[$0] != nil && after[$0] != nil }.map(Value.string))
            }
            if kept[0] != kept[1] { add(kept[0], kept[1], at: path, owners, isOrder: true) }
            pairs = Set(names[0] + names[1]).map { ("[\(key)=\(JSONFields.quoted($0))]", before[$0], after[$0]) }
        } else if old.count == new.count, old.map(Self.text).sorted() == new.map(Self.text).sorted() {
            add(.list(old), .list(new), at: path, owners, isOrder: true)
        } else if (old + new).contains(where: { $0.asMap != nil }) {
            pairs = (0..<max(old.count, new.count)).map {
                ("[\($0)]", old.dropFirst($0).first, new.dropFirst($0).first)
            }
        }
        for pair in pairs where pair.old != pair.new {
            let own: [Owner] = Self.below(owners) { $0.entries.first { pair.new?.hasKey($0.key) == true }?.value }
            compare(pair.old, pair.new, at: path + pair.step, own)
        }
    }

    private mutating func add(_ old: Value?, _ new: Value?, at path: String, _ owners: [Owner], isOrder: Bool) {
        // The owner of a map does not own the keys that others have taken.
        let depth: Int? = owners.map(\.depth).max()
        let names: [String] = new == nil ? [] : owners.filter { $0.depth == depth }.map(\.name)
        nodes.append(Node(path: path, values: [old, new].map(Self.text), isOrder: isOrder, owners: names))
    }

    /// A manager without parts owns the whole value.
    private static func below(_ owners: [Owner], _ part: (ValueMap) -> Value?) -> [Owner] {
        owners.compactMap { owner in
            owner.fields.isEmpty ? owner : part(owner.fields)?.asMap.map { (owner.name, $0, owner.depth + 1) }
        }
    }

    private static func text(_ value: Value?) -> String { String(decoding: (value ?? .null).json, as: UTF8.self) }

    private static func isKey(_ key: String, of items: [Value]) -> Bool {
        Set(items.compactMap { $0.text(key) }).count == items.count
    }

    private static func step(to key: String) -> String {
        let isPlain: Bool = key.utf8.allSatisfy { isalnum(Int32($0)) != 0 || $0 == UInt8(ascii: "-") }
        return isPlain ? ".\(key)" : "[\(JSONFields.quoted(key))]"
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

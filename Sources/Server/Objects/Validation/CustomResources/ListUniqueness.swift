import APIErrors
internal import Wire

/// Finds duplicate values in lists of type `set`, and duplicate keys in lists of type `map`.
struct ListUniqueness {
    private(set) var errors: [FieldError] = []

    /// - Parameter old: Fields that have the same value in it are skipped.
    mutating func check(_ map: ValueMap, skipping old: ValueMap? = nil, _ node: SchemaNode, _ path: String = "") {
        if let others = node.additionalProperties, others.hasUniqueListsWithin {
            for entry in map.entries where Budget.spend(steps: 1 + path.utf8.count / 256) {
                check(entry.value, skipping: old?[entry.key], others, "\(path)[\(entry.key)]")
            }
        }
        guard node.hasProperties, node.hasUniqueListsWithin,
            Budget.spend(steps: map.count * (1 + path.utf8.count / 256))
        else { return }
        for entry in map.entries {
            guard let property = node.property(entry.key), property.hasUniqueListsWithin else { continue }
            check(entry.value, skipping: old?[entry.key], property, path.isEmpty ? entry.key : "\(path).\(entry.key)")
        }
    }

    private mutating func check(_ value: Value, skipping old: Value? = nil, _ node: SchemaNode, _ path: String) {
        guard old != value else { return }
        switch value {
        case .map(let map):
            let former: ValueMap? = old?.asMap
            check(map, skipping: former, node, path)
        case .list(let list):
            switch node.listType {
            case .set: report(list, path)
            case .map: checkKeys(list, node.listMapKeys, path)
            case .unset, .atomic: break
            }
            guard let items = node.items, items.hasUniqueListsWithin else { return }
            for (index, item) in list.enumerated() where Budget.spend(steps: 2 + path.utf8.count / 256) {
                check(item, items, "\(path)[\(index)]")
            }
        default: break
        }
    }

    private mutating func checkKeys(_ list: [Value], _ names: [String], _ path: String) {
        guard Budget.spend(steps: list.count * (5 + names.count)) else { return }
        var keys: [Value] = []
        for (index, item) in list.enumerated() {
            switch item {
            case .map(let map):
                keys.append(.map(ValueMap(names.compactMap { name in map[name].map { (name, $0) } })))
            case .null: keys.append(.map(ValueMap()))
            default:
                let detail = "must be an object for an array of list-type map"
                return errors.append(
                    FieldError(.invalid, field: "\(path)[\(index)]", value: JSONValue(item), detail: detail))
            }
        }
        report(keys, path)
    }

    /// Reports the second occurrence of a value, but no later one.
    private mutating func report(_ values: [Value], _ path: String) {
        guard values.count > 1 else { return }
        var times: [Value: Int] = [:]
        for (index, value) in values.enumerated() {
            times[value, default: 0] += 1
            guard times[value] == 2, Budget.spend() else { continue }
            errors.append(FieldError(.duplicate, field: "\(path)[\(index)]", value: JSONValue(value)))
        }
    }
}

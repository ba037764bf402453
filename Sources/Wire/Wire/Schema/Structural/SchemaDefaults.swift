extension StructuralSchema {
    /// Sets fields that have a default and are absent, or null where null is not allowed. Idempotent.
    ///
    /// - Parameter content: The members of the object except apiVersion, kind and metadata.
    public func applyDefaults(to content: inout ValueMap) {
        guard tables.nodes[0].flags.contains(.hasDefaultsWithin) else { return }
        tables.applyDefaults(to: &content, tables.nodes[0], depth: 1)
    }
}

extension SchemaTables {
    fileprivate func applyDefaults(to map: inout ValueMap, _ node: NodeRecord, depth: Int) {
        guard Budget.spend(steps: 1 + node.propertyRange.count / 8) else { return }
        for index in node.propertyRange where nodes[Int(properties[index].node)].flags.contains(.hasDefault) {
            let property = properties[index]
            guard let value = defaultValue(of: property.node) else { continue }
            let present = map[property.name]
            if present == nil || present == .null && !nodes[Int(property.node)].flags.contains(.nullable) {
                guard canPlace(value, at: depth), Budget.spend(bytes: 4 * property.name.utf8.count) else { return }
                map[property.name] = value
            }
        }
        map.updateEach { key, value in
            guard value.isCollection || value.isNull else { return true }
            if let property = self.property(key, of: node) {
                applyDefaults(to: &value, property, depth: depth)
            } else if node.additionalProperties != 0 {
                replaceNull(&value, node.additionalProperties, depth: depth)
                applyDefaults(to: &value, node.additionalProperties, depth: depth)
            }
            return true
        }
    }

    private func applyDefaults(to value: inout Value, _ index: Int32, depth: Int) {
        let node = nodes[Int(index)]
        guard node.flags.contains(.hasDefaultsWithin) else { return }
        switch value {
        case .map(var map):
            value = .null  // so that the map is changed in place
            applyDefaults(to: &map, node, depth: depth + 1)
            value = .map(map)
        case .list(var list) where node.items != 0:
            value = .null
            for item in list.indices {
                replaceNull(&list[item], node.items, depth: depth + 1)
                applyDefaults(to: &list[item], node.items, depth: depth + 1)
            }
            value = .list(list)
        default: break
        }
    }

    private func replaceNull(_ value: inout Value, _ index: Int32, depth: Int) {
        guard value.isNull, !nodes[Int(index)].flags.contains(.nullable),
            let replacement = defaultValue(of: index), canPlace(replacement, at: depth)
        else { return }
        value = replacement
    }

    /// If not, the current budget has the reason.
    private func canPlace(_ value: Value, at depth: Int) -> Bool {
        Budget.spend() && (try? value.chargeGraft(atDepth: depth)) != nil
    }

    private func defaultValue(of index: Int32) -> Value? {
        let node = nodes[Int(index)]
        guard node.flags.contains(.hasDefault) else { return nil }
        for case .defaultValue(let value) in keywords[node.keywordRange] { return value }
        return nil
    }
}

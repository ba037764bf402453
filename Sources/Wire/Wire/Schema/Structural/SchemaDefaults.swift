extension StructuralSchema {
    /// Sets fields that have a default and are absent, or null where null is not allowed. Idempotent.
    ///
    /// - Parameter content: The members of the object except apiVersion, kind and metadata.
    public func applyDefaults(to content: inout ValueMap) {
        guard tables.nodes[0].flags.contains(.hasDefaultsWithin) else { return }
        tables.applyDefaults(to: &content, tables.nodes[0])
    }
}

extension SchemaTables {
    fileprivate func applyDefaults(to map: inout ValueMap, _ node: NodeRecord) {
        for property in properties[node.propertyRange] {
            guard let value = defaultValue(of: property.node) else { continue }
            let present = map[property.name]
            if present == nil || present == .null && !nodes[Int(property.node)].flags.contains(.nullable) {
                map[property.name] = value
            }
        }
        map.updateEach { key, value in
            if let property = self.property(key, of: node) {
                applyDefaults(to: &value, property)
            } else if node.additionalProperties != 0 {
                replaceNull(&value, node.additionalProperties)
                applyDefaults(to: &value, node.additionalProperties)
            }
            return true
        }
    }

    private func applyDefaults(to value: inout Value, _ index: Int32) {
        let node = nodes[Int(index)]
        guard node.flags.contains(.hasDefaultsWithin) else { return }
        switch value {
        case .map(var map):
            value = .null  // so that the map is changed in place
            applyDefaults(to: &map, node)
            value = .map(map)
        case .list(var list) where node.items != 0:
            value = .null
            for item in list.indices {
                replaceNull(&list[item], node.items)
                applyDefaults(to: &list[item], node.items)
            }
            value = .list(list)
        default: break
        }
    }

    private func replaceNull(_ value: inout Value, _ index: Int32) {
        guard value == .null, !nodes[Int(index)].flags.contains(.nullable),
            let replacement = defaultValue(of: index)
        else { return }
        value = replacement
    }

    private func defaultValue(of index: Int32) -> Value? {
        let node = nodes[Int(index)]
        guard node.flags.contains(.hasDefault) else { return nil }
        for case .defaultValue(let value) in keywords[node.keywordRange] { return value }
        return nil
    }
}

internal import Kubernetes
internal import Wire

/// Validates embedded objects, whose schema has `x-kubernetes-embedded-resource`.
extension ErrorCollector {
    mutating func embeddedResources(in map: ValueMap, _ node: SchemaNode) {
        guard node.hasResourcesWithin else { return }
        if node.isEmbeddedResource { embeddedResource(map) }
        for entry in map.entries {
            if let property = node.property(entry.key) {
                at(entry.key) { $0.embeddedResources(in: entry.value, property) }
            } else if let others = node.additionalProperties {
                at(key: entry.key) { $0.embeddedResources(in: entry.value, others) }
            }
        }
    }

    mutating func embeddedResources(in value: Value, _ node: SchemaNode) {
        switch value {
        case .map(let map): embeddedResources(in: map, node)
        case .list(let list):
            guard let items = node.items, items.hasResourcesWithin, items.kind == .object || items.kind == .array else {
                return
            }
            for (index, item) in list.enumerated() { at(index) { $0.embeddedResources(in: item, items) } }
        default: break
        }
    }

    private mutating func embeddedResource(_ map: ValueMap) {
        for name in ["apiVersion", "kind"] where map[name] == nil { required(name) }
        if case .string(let apiVersion)? = map["apiVersion"] {
            let slashes = apiVersion.utf8.count { $0 == UInt8(ascii: "/") }
            if apiVersion.isEmpty {
                invalid("apiVersion", apiVersion, "must not be empty")
            } else if slashes > 1 {
                invalid("apiVersion", apiVersion, "unexpected GroupVersion string: \(apiVersion)")
            }
        }
        if case .string(let kind)? = map["kind"] {
            if kind.isEmpty {
                invalid("kind", kind, "must not be empty")
            } else {
                let problems = Syntax.dns1035Label(kind.lowercased())
                if !problems.isEmpty {
                    invalid(
                        "kind", kind,
                        "may have mixed case, but should otherwise match: "
                            + problems.joined(separator: ","))
                }
            }
        }
        guard case .map(let metadata)? = map["metadata"] else { return }
        at("metadata") { $0.embeddedMetadata(metadata) }
    }

    private mutating func embeddedMetadata(_ metadata: ValueMap) {
        if case .string(let name)? = metadata["name"], !name.isEmpty {
            invalid("name", name, Syntax.pathSegment(name))
        }
        if case .string(let name)? = metadata["generateName"], !name.isEmpty {
            invalid("generateName", name, Syntax.pathSegmentPrefix(name))
        }
        if case .string(let name)? = metadata["namespace"], !name.isEmpty {
            invalid("namespace", name, Syntax.dnsLabel(name))
        }
        if case .map(let entries)? = metadata["labels"] { labels("labels", entries) }
        if case .map(let entries)? = metadata["annotations"] { MetadataChecks.annotations(entries, &self) }
    }
}

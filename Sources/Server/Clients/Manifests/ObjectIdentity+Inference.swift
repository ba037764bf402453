import Wire

extension ObjectIdentity {
    /// The stable built-in kinds by the names that bundles give to their files and directories.
    private static let typesByName: [String: MessageType] = {
        var types: [String: MessageType] = [:]
        // The core group wins, and within a group the newest version.
        let sorted = Schema.resourceTypes.sorted { ($1.group, $0.apiVersion) < ($0.group, $1.apiVersion) }
        for type in sorted where !type.apiVersion.contains("alpha") && !type.apiVersion.contains("beta") {
            guard let resource = type.resource else { continue }
            let short = resource.shortNames.flatMap { [$0, $0 + "s"] }
            for name in [resource.name, type.kind.lowercased()] + short { types[name] = type }
        }
        return types
    }()

    /// Sets the apiVersion and the kind of a stored object that a Go client has saved without them, as the collectors
    /// of support bundles do. They follow from its `selfLink`, or else from the path of its file.
    mutating func inferType(metadata: Outline, file: String) {
        guard !name.isEmpty, metadata["uid"] != nil else { return }
        if let link = metadata["selfLink"]?.text, !link.isEmpty { return inferType(selfLink: link) }
        // RESOURCE.json, RESOURCE/NAMESPACE.json or RESOURCE/NAMESPACE/NAME.json.
        var names = file[..<(file.lastIndex(of: ".") ?? file.endIndex)].split(separator: "/")
        for own in [name, namespace] where names.last == own[...] { names.removeLast() }
        guard let last = names.last, let type = Self.typesByName[last.lowercased().filter(\.isLetter)],
            type.resource?.isNamespaced == !namespace.isEmpty
        else { return }
        apiVersion = type.apiVersion
        kind = type.kind
    }

    private mutating func inferType(selfLink: String) {
        let names = selfLink.split(separator: "/")
        let versionEnd = names.first == "api" ? 2 : 3
        let version = names.prefix(versionEnd).dropFirst().joined(separator: "/")
        guard let resource = names.dropFirst(versionEnd + (namespace.isEmpty ? 0 : 2)).first,
            let type = Self.typesByName[String(resource)], !ObjectIdentity(apiVersion: version, kind: "").isCustom
        else { return }
        apiVersion = version
        kind = type.kind
    }
}

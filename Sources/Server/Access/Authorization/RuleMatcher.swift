/// A rule prepared for matching, so that a request joins and splits no strings.
struct RuleMatcher: Sendable {
    private let verbs: [String]?
    private let apiGroups: [String]?
    private let resources: [ResourcePattern]
    /// Empty for all names.
    private let names: [String]
    private let paths: [PathPattern]

    /// A pattern in the `resources` of a rule.
    private enum ResourcePattern: Sendable {
        case everything
        /// `*/scale`: a subresource of any resource.
        case anySubresource(String)
        case exact(resource: String, subresource: String)
    }

    /// A pattern in the `nonResourceURLs` of a rule.
    private enum PathPattern: Sendable {
        case exact(String)
        case prefix(String)
    }

    init(_ rule: PolicyRule) {
        verbs = rule.verbs.contains("*") ? nil : rule.verbs
        apiGroups = rule.apiGroups.contains("*") ? nil : rule.apiGroups
        resources = rule.resources.map { text in
            guard text != "*" else { return .everything }
            let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            let subresource = parts.count > 1 ? String(parts[1]) : ""
            return parts[0] == "*" && !subresource.isEmpty
                ? .anySubresource(subresource)
                : .exact(resource: String(parts[0]), subresource: subresource)
        }
        names = rule.resourceNames
        paths = rule.nonResourceURLs.map { text in
            text.hasSuffix("*")
                ? .prefix(
                    String(
                        text[
                            ..<(text.lastIndex { $0 != "*" }.map(text.index(after:))
                                ?? text.startIndex)]))
                : .exact(text)
        }
    }

    /// Whether the rule allows the request.
    func allows(_ asked: borrowing Attributes) -> Bool {
        guard contains(verbs, asked.verb) else { return false }
        guard asked.isResourceRequest else { return allows(path: asked.path) }
        return contains(apiGroups, asked.apiGroup)
            && allows(resource: asked.resource, subresource: asked.subresource)
            && (names.isEmpty || names.contains(asked.name))
    }

    /// Nil stands for `*`.
    private func contains(_ list: [String]?, _ wanted: String) -> Bool {
        guard let list else { return true }
        return list.contains(wanted)
    }

    private func allows(resource: String, subresource: String) -> Bool {
        // A review may name both in its resource: `pods/exec`.
        if subresource.isEmpty, let slash = resource.utf8.firstIndex(of: UInt8(ascii: "/")) {
            let (main, rest) = (String(resource[..<slash]), String(resource[slash...].dropFirst()))
            return resources.contains { pattern in
                switch pattern {
                case .everything: true
                case .anySubresource: false
                case .exact(let one, let other): one == main && other == rest && !rest.isEmpty
                }
            }
        }
        return resources.contains { pattern in
            switch pattern {
            case .everything: true
            case .anySubresource(let wanted): wanted == subresource
            case .exact(let one, let other): one == resource && other == subresource
            }
        }
    }

    private func allows(path: String) -> Bool {
        paths.contains { pattern in
            switch pattern {
            case .exact(let exact): exact == path
            case .prefix(let prefix): path.utf8.starts(with: prefix.utf8)
            }
        }
    }
}

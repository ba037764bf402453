import APIErrors

/// Impersonation for certain requests only. The caller must have the verb `impersonate-on:MODE:VERB` for what it requests,
/// and `impersonate:MODE` for the user.
///
/// - Source: apiserver/pkg/endpoints/filters/impersonation/mode.go.
extension Impersonation {
    public struct Mode: Hashable, Sendable {
        /// `associated-node`, `arbitrary-node`, `serviceaccount` or `user-info`.
        public let name: String
        public let checks: [Check]
        /// Why nobody may impersonate the user in this mode; nil if those may who have the rights.
        public let refusal: Refusal?
        /// The user that the request is executed as.
        public let user: UserInfo

        /// The verb of the checks.
        public var verb: String { "impersonate:\(name)" }
    }

    public struct Refusal: Hashable, Sendable {
        public let check: Check
        public let reason: String
    }

    private static let group = "authentication.k8s.io"
    private static let nodeOfAccount = "authentication.kubernetes.io/node-name"

    /// Returns the modes for the wanted user, in the order in which they are tried.
    public func constrainedModes(for caller: UserInfo) -> [Mode] {
        let hasNameOnly = wanted.uid.isEmpty && wanted.groups.isEmpty && wanted.extra.isEmpty
        if let node = wanted.nodeName {
            guard hasNameOnly else { return [] }
            let isOwn = caller.serviceAccount != nil && caller.extra[Self.nodeOfAccount] == [node]
            return (isOwn ? [nodeMode("associated-node", "*")] : []) + [nodeMode("arbitrary-node", node)]
        }
        if let account = wanted.serviceAccount {
            guard hasNameOnly else { return [] }
            let check = Check(
                verb: "impersonate:serviceaccount", apiGroup: Self.group, resource: "serviceaccounts",
                namespace: account.namespace, name: account.name)
            return [Mode(name: "serviceaccount", checks: [check], refusal: nil, user: user)]
        }
        return [userMode]
    }

    /// - Parameter name: Of the node that the caller needs the right for; `*` for all.
    private func nodeMode(_ mode: String, _ name: String) -> Mode {
        var node = wanted
        node.groups = [UserInfo.Group.nodes]
        let check = Check(verb: "impersonate:\(mode)", apiGroup: Self.group, resource: "nodes", name: name)
        return Mode(name: mode, checks: [check], refusal: nil, user: node.authenticated)
    }

    private var userMode: Mode {
        let verb = "impersonate:user-info"
        func check(_ resource: String, _ name: String = "", key: String = "") -> Check {
            Check(verb: verb, apiGroup: Self.group, resource: resource, subresource: key, name: name)
        }
        var checks = [check("users", wanted.name)]
        if !wanted.uid.isEmpty { checks.append(check("uids", wanted.uid)) }
        checks += wanted.groups.map { check("groups", $0) }
        let extra = wanted.extra.sorted { $0.key < $1.key }
        for (key, values) in extra { checks += values.map { check("userextras", $0, key: key) } }
        var refusal: Refusal?
        if wanted.groups.contains("") {
            refusal = Refusal(check: check("groups"), reason: "impersonating the empty string group is not allowed")
        } else if wanted.groups.contains(UserInfo.Group.masters) {
            refusal = Refusal(
                check: check("groups", UserInfo.Group.masters),
                reason: "impersonating the system:masters group is not allowed")
        } else if let problem = extra.lazy.compactMap({ Self.problem(ofKey: $0.key, $0.value) }).first {
            refusal = Refusal(check: check("userextras"), reason: problem)
        }
        return Mode(name: "user-info", checks: checks, refusal: refusal, user: user)
    }

    private static func problem(ofKey key: String, _ values: [String]) -> String? {
        if key.isEmpty { return "impersonating the empty string key in extra is not allowed" }
        let parts = key.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0].isDNSName(dots: true), !parts[1].isEmpty else {
            return "impersonating an invalid key in extra is not allowed: extra.key: Invalid value: \(key.quoted): "
                + "must be a domain-prefixed path (such as \"acme.io/foo\")"
        }
        return values.contains("") ? "impersonating the empty string value in extra is not allowed" : nil
    }
}

extension UserInfo {
    /// The name of the node that the user is; nil for others.
    fileprivate var nodeName: String? {
        guard name.hasPrefix(Name.nodePrefix) else { return nil }
        let node = name.dropFirst(Name.nodePrefix.utf8.count)
        return node.isDNSName(dots: true) ? String(node) : nil
    }
}

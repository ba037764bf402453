import APIErrors
public import Authentication

/// An authorizer's decision.
public struct Verdict: Hashable, Sendable {
    public enum Decision: Hashable, Sendable { case allow, deny, noOpinion }
    public let decision: Decision
    /// Text for reviews and for the 403 of a denied request. May be empty.
    public let reason: String
    /// Why an authorizer could not decide; empty if all could.
    public let error: String

    public init(_ decision: Decision, reason: String = "", error: String = "") {
        self.decision = decision
        self.reason = reason
        self.error = error
    }
}

extension RBACPolicy {
    /// Calls `body` for each grant of `user` in `namespace`, until it returns false. May skip the grants of a role
    /// that it has visited.
    func forEachGrant(
        of user: borrowing UserInfo, in namespace: String, _ body: (Grant) -> Bool
    ) {
        if !forEachGrant(of: user, among: clusterGrants, body) { return }
        guard !namespace.isEmpty, let grants = namespaceGrants[namespace] else { return }
        _ = forEachGrant(of: user, among: grants, body)
    }

    private func forEachGrant(
        of user: borrowing UserInfo, among grants: Grants, _ body: (Grant) -> Bool
    ) -> Bool {
        var roles = Repetitions<RoleKey>()
        var groups = Repetitions<String>()
        if let own = grants[.user(user.name)] {
            for grant in own where !roles.isRepeated(grant.role) && !body(grant) { return false }
        }
        for group in user.groups {
            guard let own = grants[.group(group)], !groups.isRepeated(group) else { continue }
            for grant in own where !roles.isRepeated(grant.role) && !body(grant) { return false }
        }
        return true
    }

    /// Whether a role of the user allows the request. O(rules of the user).
    public func allows(_ asked: borrowing Attributes) -> Bool { deciding(asked).grant != nil }

    /// Returns the decision with its reason: the binding that allows the request, or the roles that do not exist.
    public func verdict(on asked: borrowing Attributes) -> Verdict {
        let (grant, missing) = deciding(asked)
        if let grant { return Verdict(.allow, reason: grant.reasonStart + grant.subjectDescription) }
        guard !missing.isEmpty else { return Verdict(.noOpinion) }
        var seen: Set<RoleKey> = []
        let messages = missing.filter { seen.insert($0).inserted }.map(\.notFound.message)
        return Verdict(.noOpinion, reason: "RBAC: \(Self.list(messages))")
    }

    private func deciding(_ asked: borrowing Attributes) -> (grant: Grant?, missing: [RoleKey]) {
        var allowing: Grant?
        var missing: [RoleKey] = []
        let request = copy asked
        forEachGrant(of: request.user, in: request.namespace) { grant in
            guard let role = roles[grant.role] else {
                missing.append(grant.role)
                return true
            }
            guard role.matchers.contains(where: { $0.allows(request) }) else { return true }
            allowing = grant
            return false
        }
        return (allowing, missing)
    }

    /// Returns all rules of `user` in `namespace`, and the bound roles that do not exist.
    public func rules(
        of user: UserInfo, in namespace: String
    ) -> (rules: [PolicyRule], faults: [String]) {
        var rules: [PolicyRule] = []
        var faults: [String] = []
        forEachGrant(of: user, in: namespace) { grant in
            if let role = roles[grant.role] {
                rules += role.rules
            } else {
                faults.append(grant.role.notFound.message)
            }
            return true
        }
        return (rules, faults)
    }

    /// Joins several errors as Go does.
    static func list(_ faults: [String]) -> String {
        faults.count == 1 ? faults[0] : "[\(faults.joined(separator: ", "))]"
    }
}

extension RBACPolicy.RoleKey {
    var notFound: APIError {
        let resource = namespace.isEmpty ? "clusterrole" : "role"
        return .notFound(
            GroupResource(group: "rbac.authorization.k8s.io", resource: resource), name)
    }
}

extension RBACPolicy.BindingKey {
    func reasonStart(granting role: RBACPolicy.RoleKey) -> String {
        let binding =
            namespace.isEmpty ? "ClusterRoleBinding \(name.quoted)" : "RoleBinding \("\(name)/\(namespace)".quoted)"
        let kind = role.namespace.isEmpty ? "ClusterRole" : "Role"
        return "RBAC: allowed by \(binding) of \(kind) \(role.name.quoted) to "
    }
}

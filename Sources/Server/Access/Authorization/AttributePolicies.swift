import Authentication
public import Wire

/// The policies of `--authorization-policy-file`, for the mode ABAC. Each permits something to a user or a group.
///
/// - Source: pkg/auth/authorizer/abac and pkg/apis/abac.
public struct AttributePolicies: Sendable {
    fileprivate struct Policy {
        var user = ""
        var group = ""
        var isReadOnly = false
        var apiGroup = ""
        var resource = ""
        var namespace = ""
        var path = ""
    }

    private let policies: [Policy]
    /// Of equal keys in a policy, only the last one has an effect.
    public private(set) var repeatedKeys: [ConfigurationFile.Problem] = []

    /// Reads a file with one policy as JSON in each line, and comments.
    public init(_ text: String) throws(ConfigurationError) {
        var policies: [Policy] = []
        for (index, line) in text.lines.enumerated() {
            let line = line.drop(while: \.isWhitespace)
            guard !line.isEmpty, !line.hasPrefix("#") else { continue }
            do {
                let json = Array(line.utf8)
                policies.append(try Policy(try Value(json: json)))
                repeatedKeys += try ConfigurationFile(json).repeatedKeys.map {
                    .init(line: index + 1, message: $0.message)
                }
            } catch { throw ConfigurationError("line \(index + 1): \(error)") }
        }
        self.policies = policies
    }

    func allows(_ asked: Attributes) -> Bool { policies.contains { $0.matches(asked) } }

    func verdict(on asked: Attributes) -> Verdict {
        allows(asked) ? Verdict(.allow) : Verdict(.noOpinion, reason: "No policy matched.")
    }
}

extension AttributePolicies.Policy {
    private static let everybody = "system:authenticated"
    private static let readingVerbs = ["get", "list", "watch"]

    fileprivate init(_ value: Value) throws(ConfigurationError) {
        guard case .map(let map) = value, map["kind"] != nil || map["apiVersion"] != nil else {
            try self.init(unversioned: value)
            return
        }
        if map["kind"] == .string("Policy"), map["apiVersion"] == .string("abac.authorization.kubernetes.io/v0") {
            var fields: ValueMap = map
            fields["kind"] = nil
            fields["apiVersion"] = nil
            try self.init(unversioned: .map(fields))
            return
        }
        self.init()
        let file = try ConfigurationMap(
            file: value, kind: "Policy", group: "abac.authorization.kubernetes.io", versions: ["v1beta1"],
            fields: ["spec"])
        let fields = ["user", "group", "readonly", "apiGroup", "resource", "namespace", "nonResourcePath"]
        guard let spec = try file.map("spec", fields: fields) else { return }
        (user, group) = (try spec.text("user") ?? "", try spec.text("group") ?? "")
        isReadOnly = try spec.flag("readonly") ?? false
        (apiGroup, resource) = (try spec.text("apiGroup") ?? "", try spec.text("resource") ?? "")
        (namespace, path) = (try spec.text("namespace") ?? "", try spec.text("nonResourcePath") ?? "")
        if user == "*" || group == "*" { (user, group) = ("", Self.everybody) }
    }

    /// The first form of policies, in which a missing field means everything.
    private init(unversioned value: Value) throws(ConfigurationError) {
        guard case .map(let map) = value else { throw ConfigurationError("is no policy") }
        let wrapped = Value.map(
            ValueMap([
                ("kind", .string("Policy")), ("apiVersion", .string("abac.authorization.kubernetes.io/v0")),
                ("spec", .map(map)),
            ]))
        let file = try ConfigurationMap(
            file: wrapped, kind: "Policy", group: "abac.authorization.kubernetes.io", versions: ["v0"],
            fields: ["spec"])
        guard
            let spec = try file.map("spec", fields: ["user", "group", "readonly", "resource", "namespace"])
        else { return }
        (user, group) = (try spec.text("user") ?? "", try spec.text("group") ?? "")
        if user.isEmpty && group.isEmpty || user == "*" || group == "*" { (user, group) = ("", Self.everybody) }
        isReadOnly = try spec.flag("readonly") ?? false
        let (named, space) = (try spec.text("resource") ?? "", try spec.text("namespace") ?? "")
        (resource, namespace, apiGroup) = (named.isEmpty ? "*" : named, space.isEmpty ? "*" : space, "*")
        if named.isEmpty, space.isEmpty { path = "*" }
    }

    fileprivate func matches(_ asked: Attributes) -> Bool {
        guard !user.isEmpty || !group.isEmpty, user.isEmpty || user == asked.user.name,
            group.isEmpty || asked.user.groups.contains(group),
            !isReadOnly || Self.readingVerbs.contains(asked.verb)
        else { return false }
        guard asked.isResourceRequest else {
            return path == asked.path || path.hasSuffix("*") && asked.path.hasPrefix(String(path.prefix { $0 != "*" }))
        }
        return Self.matches(namespace, asked.namespace) && Self.matches(resource, asked.resource)
            && Self.matches(apiGroup, asked.apiGroup)
    }

    private static func matches(_ pattern: String, _ value: String) -> Bool { pattern == "*" || pattern == value }
}

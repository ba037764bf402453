import APIErrors
import CEL
import PKI
import Wire

/// Reads one element of `jwt` in an AuthenticationConfiguration.
struct IssuerReader {
    private let map: ConfigurationMap
    private let ownIssuers: [String]
    private(set) var errors: [FieldError] = []
    private var expressions = ClaimExpressions()

    init(_ map: ConfigurationMap, ownIssuers: [String]) { (self.map, self.ownIssuers) = (map, ownIssuers) }

    /// Returns the issuer, which is only usable if there are no ``errors``.
    mutating func issuer() throws(ConfigurationError) -> OpenIDIssuer {
        var issuer = try address()
        // All algorithms are accepted, as by kube-apiserver with this file.
        issuer.algorithms = TokenAlgorithm.allCases
        try readClaimRules(&issuer)
        try readMappings(&issuer)
        try readUserRules()
        issuer.expressions = expressions
        return issuer
    }

    // MARK: Issuer

    private mutating func address() throws(ConfigurationError) -> OpenIDIssuer {
        let fields = [
            "url", "discoveryURL", "certificateAuthority", "audiences", "audienceMatchPolicy", "egressSelectorType",
        ]
        guard let map = try map.map("issuer", fields: fields) else {
            errors.append(FieldError(.required, field: self.map.path("issuer.url")))
            return OpenIDIssuer(url: "", clientID: "")
        }
        let url = try map.text("url") ?? ""
        var issuer = OpenIDIssuer(url: url, clientID: "")
        if url.isEmpty {
            errors.append(FieldError(.required, field: map.path("url")))
        } else {
            if ownIssuers.contains(url) {
                let list = ownIssuers.sorted().joined(separator: " ")
                invalid(map.path("url"), url, "URL must not overlap with disallowed issuers: [\(list)]")
            }
            check(url: url, at: map.path("url"))
        }
        if let discovery = try map.text("discoveryURL"), !discovery.isEmpty {
            if !url.isEmpty, url.withoutLastSlashes == discovery.withoutLastSlashes {
                invalid(map.path("discoveryURL"), discovery, "discoveryURL must be different from URL")
            }
            check(url: discovery, at: map.path("discoveryURL"))
            issuer.discoveryURL = discovery
        }
        issuer.audiences = try audiences(map)
        if let pem = try map.text("certificateAuthority"), !pem.isEmpty {
            issuer.authoritiesPEM = Array(pem.utf8)
            do throws(PKIError) {
                // There must be at least one certificate, and each valid PEM block must parse.
                _ = try Certificate(pem: issuer.authoritiesPEM)
            } catch { invalid(map.path("certificateAuthority"), "<omitted>", "\(error)") }
        }
        if let selector = try map.text("egressSelectorType"), !selector.isEmpty {
            invalid(map.path("egressSelectorType"), selector, "egress selectors are not supported: leave the field out")
        }
        return issuer
    }

    private mutating func check(url: String, at path: String) {
        for problem in OpenIDIssuer.problems(ofURL: url) { invalid(path, url, problem) }
    }

    private mutating func audiences(_ map: ConfigurationMap) throws(ConfigurationError) -> [String] {
        let path = map.path("audiences")
        let audiences = try map.texts("audiences")
        if audiences.isEmpty {
            errors.append(FieldError(.required, field: path, detail: "at least one \(path) is required"))
            return []
        }
        for (index, audience) in audiences.enumerated() {
            if audience.isEmpty { errors.append(FieldError(.required, field: "\(path)[\(index)]")) }
            if audiences.prefix(index).contains(audience) {
                errors.append(FieldError(.duplicate, field: "\(path)[\(index)]", value: audience))
            }
        }
        let policy = try map.text("audienceMatchPolicy") ?? ""
        if audiences.count > 1, policy != "MatchAny" {
            invalid(
                map.path("audienceMatchPolicy"), policy, "audienceMatchPolicy must be MatchAny for multiple audiences")
        } else if !["", "MatchAny"].contains(policy) {
            invalid(
                map.path("audienceMatchPolicy"), policy,
                "audienceMatchPolicy must be empty or MatchAny for single audience")
        }
        return audiences
    }

    // MARK: Mappings

    private mutating func readMappings(_ issuer: inout OpenIDIssuer) throws(ConfigurationError) {
        guard let mappings = try map.map("claimMappings", fields: ["username", "groups", "uid", "extra"]) else {
            let field = map.path("claimMappings.username")
            errors.append(FieldError(.required, field: field, detail: "claim or expression is required"))
            return
        }
        let username = try mapping("username", of: mappings)
        if username.claim == nil, username.expression == nil, !username.hasErrors {
            let field = mappings.path("username")
            errors.append(FieldError(.required, field: field, detail: "claim or expression is required"))
        }
        issuer.usernameClaim = username.claim ?? ""
        issuer.usernamePrefix = username.prefix
        expressions.username = username.expression
        let groups = try mapping("groups", of: mappings)
        (issuer.groupsClaim, issuer.groupsPrefix, expressions.groups) = (groups.claim, groups.prefix, groups.expression)
        let uid = try mapping("uid", of: mappings, hasPrefix: false)
        (issuer.uidClaim, expressions.uid) = (uid.claim, uid.expression)
        try readExtra(mappings)
        checkEmail(mappings)
    }

    private struct Mapping {
        var claim: String?
        var prefix = ""
        var expression: AuthenticationExpression?
        var hasErrors = false
    }

    private mutating func mapping(
        _ field: String, of mappings: ConfigurationMap, hasPrefix: Bool = true
    ) throws(ConfigurationError) -> Mapping {
        let fields = ["claim", "expression"] + (hasPrefix ? ["prefix"] : [])
        var mapping = Mapping()
        guard let map = try mappings.map(field, fields: fields) else { return mapping }
        let (claim, source) = (try map.text("claim") ?? "", try map.text("expression") ?? "")
        let prefix = try hasPrefix ? map.text("prefix") : ""
        let errorsBefore = errors.count
        if !claim.isEmpty, !source.isEmpty {
            invalid(map.path, "", "claim and expression can't both be set")
        } else if !source.isEmpty {
            if hasPrefix, let prefix {
                invalid(map.path("prefix"), prefix, "may not be specified when expression is set")
            }
            mapping.expression = compile(source, at: map.path("expression"))
        } else if !claim.isEmpty {
            if prefix == nil {
                errors.append(
                    FieldError(
                        .required, field: map.path("prefix"),
                        detail: "prefix is required when claim is set. It can be set to an empty string to disable "
                            + "prefixing"))
            }
            (mapping.claim, mapping.prefix) = (claim, prefix ?? "")
        }
        mapping.hasErrors = errors.count > errorsBefore
        return mapping
    }

    private mutating func readExtra(_ mappings: ConfigurationMap) throws(ConfigurationError) {
        var keys: Set<String> = []
        for map in try mappings.maps("extra", fields: ["key", "valueExpression"]) {
            let (key, source) = (try map.text("key") ?? "", try map.text("valueExpression") ?? "")
            errors += FieldError.problems(ofDomainPath: key, at: map.path("key"))
            if key.lowercased() != key { invalid(map.path("key"), key, "must be lowercase") }
            let domain = key.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).first ?? ""
            if key.contains("/"), ["kubernetes.io", "k8s.io"].contains(where: { ".\(domain)".hasSuffix(".\($0)") }) {
                invalid(
                    map.path("key"), key,
                    "k8s.io, kubernetes.io and their subdomains are reserved for Kubernetes use")
            }
            guard keys.insert(key).inserted else {
                errors.append(FieldError(.duplicate, field: map.path("key"), value: key))
                continue
            }
            guard !source.isEmpty else {
                errors.append(FieldError(.required, field: map.path("valueExpression")))
                continue
            }
            if let value = compile(source, at: map.path("valueExpression")) { expressions.extra.append((key, value)) }
        }
    }

    /// An address that is not verified could be anybody's.
    private mutating func checkEmail(_ mappings: ConfigurationMap) {
        guard let username = expressions.username, username.reads(claim: "email") else { return }
        let others = [username] + expressions.extra.map(\.value) + expressions.claimRules.map(\.condition)
        guard !others.contains(where: { $0.reads(claim: "email_verified") }) else { return }
        invalid(
            mappings.path("username.expression"), username.source,
            "claims.email_verified must be used in claimMappings.username.expression or "
                + "claimMappings.extra[*].valueExpression or claimValidationRules[*].expression when claims.email is "
                + "used in claimMappings.username.expression")
    }

    // MARK: Rules

    private mutating func readClaimRules(_ issuer: inout OpenIDIssuer) throws(ConfigurationError) {
        var sources: Set<String> = []
        let fields = ["claim", "requiredValue", "expression", "message"]
        for map in try map.maps("claimValidationRules", fields: fields) {
            let (claim, source) = (try map.text("claim") ?? "", try map.text("expression") ?? "")
            let (wanted, message) = (try map.text("requiredValue") ?? "", try map.text("message") ?? "")
            if !claim.isEmpty, !source.isEmpty {
                invalid(map.path, claim, "claim and expression can't both be set")
            } else if !claim.isEmpty {
                if !message.isEmpty { invalid(map.path("message"), message, "may not be specified when claim is set") }
                if issuer.requiredClaims.updateValue(wanted, forKey: claim) != nil {
                    errors.append(FieldError(.duplicate, field: map.path("claim"), value: claim))
                }
            } else if !source.isEmpty {
                if !wanted.isEmpty {
                    invalid(map.path("requiredValue"), wanted, "may not be specified when expression is set")
                }
                if let new = rule(source, message, of: .claims, &sources, at: map.path("expression")) {
                    expressions.claimRules.append(new)
                }
            } else {
                errors.append(FieldError(.required, field: map.path, detail: "claim or expression is required"))
            }
        }
    }

    private mutating func readUserRules() throws(ConfigurationError) {
        var sources: Set<String> = []
        for map in try map.maps("userValidationRules", fields: ["expression", "message"]) {
            let (source, message) = (try map.text("expression") ?? "", try map.text("message") ?? "")
            guard !source.isEmpty else {
                errors.append(FieldError(.required, field: map.path("expression")))
                continue
            }
            if let new = rule(source, message, of: .user, &sources, at: map.path("expression")) {
                expressions.userRules.append(new)
            }
        }
    }

    private mutating func rule(
        _ source: String, _ message: String, of variable: AuthenticationExpression.Variable,
        _ sources: inout Set<String>, at path: String
    ) -> ClaimExpressions.Rule? {
        guard sources.insert(source).inserted else {
            errors.append(FieldError(.duplicate, field: path, value: source))
            return nil
        }
        return compile(source, of: variable, isCondition: true, at: path)
            .map { ClaimExpressions.Rule(condition: $0, message: message) }
    }

    // MARK: Errors

    private mutating func compile(
        _ source: String, of variable: AuthenticationExpression.Variable = .claims, isCondition: Bool = false,
        at path: String
    ) -> AuthenticationExpression? {
        do throws(AuthenticationExpression.Problem) {
            return try AuthenticationExpression(source, of: variable, isCondition: isCondition)
        } catch {
            invalid(path, source, error.description)
            return nil
        }
    }

    private mutating func invalid(_ path: String, _ value: String, _ problem: String) {
        errors.append(FieldError(.invalid, field: path, value: value, detail: problem))
    }
}

extension String {
    fileprivate var withoutLastSlashes: Substring { self[...(lastIndex { $0 != "/" } ?? startIndex)] }
}

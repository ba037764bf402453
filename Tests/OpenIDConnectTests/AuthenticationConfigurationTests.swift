import Authentication
import Testing
import Wire

@testable import OpenIDConnect

@Suite("Authentication configuration") struct AuthenticationConfigurationTests {
    private static let noon = Timestamp(seconds: 12 * 3600)
    private static let issuer = "issuer: {url: 'https://issuer.test', audiences: [martlet]}"
    private static let username = "claimMappings: {username: {claim: sub, prefix: ''}}"

    /// A file with one issuer, or what is instead of `jwt`.
    private static func configuration(
        _ jwt: String, anonymous: String = "null", version: String = "v1"
    ) throws -> AuthenticationConfiguration {
        let text = """
            {apiVersion: apiserver.config.k8s.io/\(version), kind: AuthenticationConfiguration, jwt: [{\(jwt)}],
             anonymous: \(anonymous)}
            """
        return try AuthenticationConfiguration(Value(yaml: Array(text.utf8)), ownIssuers: ["https://own.test"])
    }

    private func user(_ jwt: String, _ claims: String) throws -> String {
        let issuer = try #require(try Self.configuration(jwt).issuers.first)
        var all = ValueMap([
            ("iss", .string(issuer.url)), ("aud", .string("martlet")), ("exp", .int(Self.noon.seconds)),
        ])
        guard case .map(let own) = try Value(json: Array(claims.utf8)) else { throw CancellationError() }
        for entry in own.entries { all[entry.key] = entry.value }
        do throws(Authenticator.Refusal) {
            let user = try issuer.user(of: all, now: Self.noon)
            let extra = user.extra.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.joined(separator: ","))" }
            return ([user.name, user.uid] + user.groups + extra).filter { !$0.isEmpty }.joined(separator: " ")
        } catch { return error.message }
    }

    @Test(
        "claims become a user by name or by expression",
        arguments: [
            ("username: {claim: sub, prefix: 'a:'}, groups: {claim: roles, prefix: 'b:'}", "a:jane b:dev b:ops"),
            ("username: {claim: sub, prefix: ''}, uid: {claim: id}", "jane u1"),
            ("username: {expression: 'claims.sub + \"@x\"'}, uid: {expression: claims.id}", "jane@x u1"),
            (
                "username: {expression: claims.sub}, groups: {expression: 'claims.roles.filter(r, r != \"ops\")'}",
                "jane dev"
            ),
            ("username: {expression: claims.sub}, groups: {expression: claims.org.name}", "jane blue"),
            ("username: {expression: claims.sub}, groups: {expression: 'claims.?none.orValue(\"\")'}", "jane"),
            ("username: {expression: claims.org.a__dot__b}", "c"),
            (
                "username: {expression: claims.sub}, extra: [{key: example.com/org, valueExpression: claims.org.name}]",
                "jane example.com/org=blue"
            ),
            (
                "username: {expression: claims.level}",
                "oidc: error evaluating username claim expression: username claim expression must return a string"
            ),
            ("username: {expression: '\"\"'}", "oidc: empty username via CEL expression is not allowed"),
            (
                "username: {expression: claims.none}",
                "oidc: error evaluating username claim expression: expression 'claims.none' resulted in error: "
                    + "no such key: none"
            ),
            (
                "username: {expression: claims.sub}, groups: {expression: claims.level}",
                "oidc: error evaluating group claim expression: expression must return a string or a list of strings"
            ),
        ])
    func mappings(mappings: String, expected: String) throws {
        let claims = #"""
            {"sub": "jane", "id": "u1", "roles": ["dev", "ops"], "level": 3, "org": {"name": "blue", "a.b": "c"}}
            """#
        #expect(try user("\(Self.issuer), claimMappings: {\(mappings)}", claims) == expected)
    }

    @Test(
        "rules are about claims and about the user",
        arguments: [
            ("claimValidationRules: [{claim: hd, requiredValue: x.test}]", "jane"),
            (
                "claimValidationRules: [{claim: hd, requiredValue: y.test}]",
                "oidc: required claim hd value does not match. Got = x.test, want = y.test"
            ),
            ("claimValidationRules: [{expression: 'claims.exp - claims.iat <= 86400.0', message: too long}]", "jane"),
            (
                "claimValidationRules: [{expression: 'claims.hd == \"y\"', message: not of y}]",
                "oidc: error evaluating claim validation expression: validation expression 'claims.hd == \"y\"' "
                    + "failed: not of y"
            ),
            (
                "userValidationRules: [{expression: '!user.username.startsWith(\"jan\")', message: no jan}]",
                "oidc: error evaluating user info validation rule: validation expression "
                    + "'!user.username.startsWith(\"jan\")' failed: no jan"
            ),
            ("userValidationRules: [{expression: 'user.groups.size() == 0 && user.extra.size() == 0'}]", "jane"),
        ])
    func rules(rules: String, expected: String) throws {
        let claims = #"{"sub": "jane", "hd": "x.test", "iat": 40000}"#
        #expect(try user("\(Self.issuer), \(Self.username), \(rules)", claims) == expected)
    }

    @Test("a token needs one of the audiences")
    func audiences() throws {
        let issuer = "issuer: {url: 'https://issuer.test', audiences: [a, martlet], audienceMatchPolicy: MatchAny}"
        let jwt = "\(issuer), \(Self.username)"
        #expect(try user(jwt, #"{"sub": "jane"}"#) == "jane")
        #expect(
            try user(jwt, #"{"sub": "jane", "aud": ["b"]}"#) == #"oidc: expected audience in ["a" "martlet"] got ["b"]"#
        )
    }

    @Test(
        "refuses with Kubernetes' texts",
        arguments: [
            ("\(username)", "jwt[0].issuer.url: Required value"),
            ("issuer: {url: 'http://x.test', audiences: [a]}, \(username)", "URL scheme must be https"),
            ("issuer: {url: 'https://own.test', audiences: [a]}, \(username)", "overlap with disallowed issuers"),
            ("issuer: {url: 'https://x.test'}, \(username)", "at least one jwt[0].issuer.audiences is required"),
            ("issuer: {url: 'https://x.test', audiences: [a, b]}, \(username)", "must be MatchAny for multiple"),
            (
                "issuer: {url: 'https://x.test', discoveryURL: 'https://x.test/', audiences: [a]}, \(username)",
                "discoveryURL must be different from URL"
            ),
            (
                "issuer: {url: 'https://x.test', certificateAuthority: x, audiences: [a]}, \(username)",
                #"jwt[0].issuer.certificateAuthority: Invalid value: "<omitted>""#
            ),
            ("\(issuer)", "jwt[0].claimMappings.username: Required value: claim or expression is required"),
            (
                "\(issuer), claimMappings: {username: {claim: sub}}",
                "username.prefix: Required value: prefix is required"
            ),
            (
                "\(issuer), claimMappings: {username: {claim: a, expression: claims.b}}",
                #"jwt[0].claimMappings.username: Invalid value: "": claim and expression can't both be set"#
            ),
            (
                "\(issuer), claimMappings: {username: {expression: clams.sub}}",
                #"username.expression: Invalid value: "clams.sub": compilation failed: ERROR: <input>:1:1: undeclared"#
            ),
            (
                "\(issuer), claimMappings: {username: {expression: claims.email}}",
                "claims.email_verified must be used in claimMappings.username.expression"
            ),
            (
                "\(issuer), claimMappings: {username: {expression: claims.a}, extra: [{key: k8s.io/a, valueExpression: '1'}]}",
                "k8s.io, kubernetes.io and their subdomains are reserved for Kubernetes use"
            ),
            ("\(issuer), \(username), userValidationRules: [{expression: '1'}]", "must evaluate to bool"),
            ("\(issuer), \(username), claimValidationRules: [{}]", "claim or expression is required"),
            ("\(issuer), \(username), rules: []", #"unknown field "jwt[0].rules""#),
        ])
    func refusals(jwt: String, expected: String) throws {
        let error = #expect(throws: ConfigurationError.self) { try Self.configuration(jwt) }
        #expect(error?.description.contains(expected) == true, "\(String(describing: error))")
    }

    @Test("anonymous requests can be limited to paths")
    func anonymous() throws {
        let jwt = "\(Self.issuer), \(Self.username)"
        #expect(try Self.configuration(jwt, version: "v1beta1").anonymous == nil)
        let open = try Self.configuration(jwt, anonymous: "{enabled: true, conditions: [{path: /livez}]}").anonymous
        #expect(open?.isAllowed == true && open?.paths == ["/livez"])
        let error = #expect(throws: ConfigurationError.self) {
            try Self.configuration(jwt, anonymous: "{enabled: false, conditions: [{path: /livez}]}")
        }
        #expect(error?.description.contains("enabled should be set to true when conditions are defined") == true)
    }
}

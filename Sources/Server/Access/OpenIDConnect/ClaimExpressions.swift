import Authentication
import CEL

/// The expressions of an ``AuthenticationConfiguration`` for one issuer. A nil one is a claim's name instead.
struct ClaimExpressions: Sendable {
    /// A condition, and the text for those who do not meet it.
    struct Rule: Sendable {
        let condition: AuthenticationExpression
        let message: String
    }

    var username: AuthenticationExpression?
    var groups: AuthenticationExpression?
    var uid: AuthenticationExpression?
    var extra: [(key: String, value: AuthenticationExpression)] = []
    /// About the claims.
    var claimRules: [Rule] = []
    /// About the user whom the claims name.
    var userRules: [Rule] = []

    /// Whether nothing has to be evaluated.
    var isEmpty: Bool {
        username == nil && groups == nil && uid == nil && extra.isEmpty && claimRules.isEmpty && userRules.isEmpty
    }

    func addExtra(to user: inout UserInfo, _ claims: AuthenticationInput) throws(Authenticator.Refusal) {
        for (key, expression) in extra {
            let values = try expression.evaluate("extra claim expression", claims, AuthenticationExpression.texts)
            if !values.isEmpty { user.extra[key] = values }
        }
    }

    /// Checks the rules, first those about the claims.
    func check(_ claims: AuthenticationInput, _ user: UserInfo) throws(Authenticator.Refusal) {
        try Self.check(claimRules, "claim validation expression", claims)
        guard !userRules.isEmpty else { return }
        let input = AuthenticationInput(
            userNamed: user.name, uid: user.uid, groups: user.groups, extra: user.extra)
        try Self.check(userRules, "user info validation rule", input)
    }

    private static func check(
        _ rules: [Rule], _ what: String, _ input: AuthenticationInput
    ) throws(Authenticator.Refusal) {
        for rule in rules where try !rule.condition.evaluate(what, input, AuthenticationExpression.isTrue) {
            throw Authenticator.Refusal(
                "error evaluating \(what): validation expression '\(rule.condition.source)' failed: \(rule.message)")
        }
    }
}

extension AuthenticationExpression {
    /// Converts an error to the refusal of a token.
    ///
    /// - Parameters:
    ///   - what: What the expression is, in Kubernetes' words.
    ///   - read: The wanted type of the value, such as ``text(_:)``.
    func evaluate<Result>(
        _ what: String, _ input: AuthenticationInput,
        _ read: (AuthenticationExpression) -> (AuthenticationInput) throws(Problem) -> Result
    ) throws(Authenticator.Refusal) -> Result {
        do throws(Problem) { return try read(self)(input) } catch {
            throw Authenticator.Refusal("error evaluating \(what): \(error)")
        }
    }
}

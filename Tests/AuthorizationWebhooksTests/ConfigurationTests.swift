import Authentication
import Authorization
import Testing
import Wire

@testable import AuthorizationWebhooks

@Suite("The file of --authorization-config")
struct ConfigurationTests {
    private static let webhook = """
        timeout: 3s, failurePolicy: NoOpinion, subjectAccessReviewVersion: v1,
        connectionInfo: {type: KubeConfigFile, kubeConfigFile: /desk.yaml}
        """

    private func read(_ authorizers: String, required: Set<String> = []) throws -> AuthorizationConfiguration {
        let text = """
            {apiVersion: apiserver.config.k8s.io/v1, kind: AuthorizationConfiguration, authorizers: [\(authorizers)]}
            """
        return try AuthorizationConfiguration(Value(yaml: Array(text.utf8)), required: required) { $0 == "/desk.yaml" }
    }

    @Test("has Kubernetes' defaults")
    func defaults() throws {
        let found = try read("{type: Webhook, name: desk, webhook: {\(Self.webhook)}}, {type: Node, name: node}")
        #expect(found.entries.map(\.name) == ["desk", "node"] && found.types == ["Node"])
        guard case .webhook(let webhook) = found.entries[0].kind else { throw ConfigurationError("no webhook") }
        #expect(webhook.timeout == .seconds(3) && !webhook.refusesWithoutAnswer && webhook.version == "v1")
        #expect(webhook.allowedLifetime == .seconds(300) && webhook.refusedLifetime == .seconds(30))
        let uncached = try read(
            "{type: Webhook, name: desk, webhook: {cacheAuthorizedRequests: false, unauthorizedTTL: 1s, \(Self.webhook)}}"
        )
        guard case .webhook(let other) = uncached.entries[0].kind else { throw ConfigurationError("no webhook") }
        #expect(other.allowedLifetime == .zero && other.refusedLifetime == .seconds(1))
    }

    @Test(
        "refuses what kube-apiserver refuses",
        arguments: [
            ("", "authorizers: Required value: at least one authorization mode must be defined"),
            (
                "{type: Nodes, name: nodes}",
                #"authorizers[0].type: Unsupported value: "Nodes": supported values: "ABAC""#
            ),
            ("{type: Node, name: nodes}", "expected name node for authorizer Node"),
            ("{type: Node, name: node}, {type: Node, name: b}", #"authorizers[1].type: Duplicate value: "Node""#),
            ("{type: Node, name: node, webhook: {}}", "may only be specified when type=Webhook"),
            ("{type: Webhook, name: a}", "authorizers[0].webhook: Required value: required when type=Webhook"),
            ("{type: Webhook, name: a, webhook: {timeout: 31s}}", #""31s": must be > 0s and <= 30s"#),
            ("{type: Webhook, name: a, webhook: {}}", "authorizers[0].failurePolicy: Required value"),
            (
                "{type: Webhook, name: a, webhook: {connectionInfo: {type: KubeConfigFile, kubeConfigFile: desk.yaml}}}",
                #"connectionInfo.kubeConfigFile: Invalid value: "desk.yaml": must be an absolute path"#
            ),
            (
                "{type: Webhook, name: a, webhook: {matchConditions: [{expression: request.usr == 'a'}], \(webhook)}}",
                "matchConditionSubjectAccessReviewVersion: Required value: required if match conditions are specified"
            ),
            (
                "{type: Webhook, name: a, webhook: {matchConditions: [{expression: request.usr == 'a'}], \(webhook)}}",
                "authorizers[0].matchConditions[0].expression: Invalid value: \"request.usr == 'a'\": compilation failed"
            ),
            (
                "{type: Webhook, name: a, webhook: {matchConditions: [{expression: request.user}], \(webhook)}}",
                "must evaluate to bool but got string"
            ),
        ])
    func refusals(authorizers: String, expected: String) {
        let error = #expect(throws: ConfigurationError.self) { try read(authorizers) }
        #expect(error?.description.contains(expected) == true, "\(String(describing: error))")
    }

    @Test("a changed file has the authorizers with which the server began")
    func changes() {
        let error = #expect(throws: ConfigurationError.self) {
            try read("{type: Node, name: node}", required: ["Node", "RBAC"])
        }
        #expect(error?.description == "missing required types: [RBAC]")
    }
}

@Suite("A question to a webhook")
struct AccessQuestionTests {
    private var asked: Attributes {
        let alice = UserInfo(name: "alice", groups: ["devs"], extra: ["k": ["v"]])
        var asked = Attributes(user: alice, verb: "list", apiGroup: "apps", resource: "deployments", namespace: "a")
        (asked.fieldSelector, asked.labelSelector) = ("metadata.name!=b", "tier in (x,y),!old")
        return asked
    }

    @Test("is what kube-apiserver sends")
    func body() throws {
        let attributes =
            #"{"fieldSelector":{"requirements":[{"key":"metadata.name","operator":"NotIn","values":["b"]}]},"#
            + #""group":"apps","labelSelector":{"requirements":[{"key":"old","operator":"DoesNotExist"},"#
            + #"{"key":"tier","operator":"In","values":["x","y"]}]},"namespace":"a","resource":"deployments","#
            + #""verb":"list","version":"v1"}"#
        let expected =
            #"{"apiVersion":"authorization.k8s.io/v1","kind":"SubjectAccessReview","metadata":{},"spec":"#
            + #"{"extra":{"k":["v"]},"groups":["devs"],"resourceAttributes":\#(attributes),"user":"alice"},"#
            + #""status":{"allowed":false}}"#
        #expect(String(decoding: AccessQuestion(asked).body(version: "v1"), as: UTF8.self) == expected)
        let older = String(decoding: AccessQuestion(asked).body(version: "v1beta1"), as: UTF8.self)
        #expect(older.contains(#""group":["devs"]"#) && older.contains("authorization.k8s.io/v1beta1"))
        let path = Attributes(user: UserInfo(name: "alice"), verb: "get", path: "/version")
        #expect(
            String(decoding: AccessQuestion(path).body(version: "v1"), as: UTF8.self)
                .contains(#""spec":{"nonResourceAttributes":{"path":"/version","verb":"get"},"user":"alice"}"#))
    }

    @Test("answers are used again until they are too old, and the least used are given up")
    func cache() {
        var cache = AnswerCache()
        cache.add(Verdict(.allow), on: asked, questionBytes: 500, until: .seconds(5))
        let found1 = cache.verdict(on: asked, now: .seconds(4))
        #expect(found1?.decision == .allow)
        let found2 = cache.verdict(on: asked, now: .seconds(5))
        #expect(found2 == nil)
        var other = asked
        other.user.name = "bob"
        let found3 = cache.verdict(on: other, now: .zero)
        #expect(found3 == nil)
        let count = 2 * AnswerCache.bytesMax / 10_000
        for number in 0...count {
            other.name = "\(number)"
            cache.add(Verdict(.allow), on: other, questionBytes: 10_000, until: .seconds(100))
        }
        other.name = "0"
        let found4 = cache.verdict(on: other, now: .seconds(9))
        #expect(found4 == nil)
        other.name = "\(count)"
        let found5 = cache.verdict(on: other, now: .seconds(9))
        #expect(found5 != nil)
    }
}

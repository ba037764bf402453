import Audit
import Authentication
import Authorization
import CaseFiles
import Testing
import Wire

@Suite("Audit policies") struct AuditPolicyTests {
    /// A policy, and requests: `request get pods/log.apps user=alice groups=a,b in=NAMESPACE name=NAME`, or with a path
    /// for the resource.
    @Test("say how much of a request is logged", arguments: try Case.load("decisions"))
    func decisions(_ example: Case) throws {
        let script = example.script
        let policy = try Self.policy(script.filter { $0.verb != "request" })
        let decisions = script.filter { $0.verb == "request" }.map { policy.decision(on: Self.request($0)) }
        #expect(decisions.map(\.text) == example.expected)
    }

    @Test("are refused with all that is wrong", arguments: try Case.load("problems"))
    func problems(_ example: Case) throws {
        let error = try #require(throws: AuditPolicyError.self) { try Self.policy(example.script) }
        #expect(error.description == example.expected.joined(separator: "\n"))
    }

    @Test("name the fields that they do not have")
    func unknownFields() throws {
        let policy = try AuditPolicy(
            Value(yaml: Array("{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None, user: [a]}]}".utf8)))
        #expect(policy.unknownFields == ["rules[0].user"])
    }

    @Test("must be policies")
    func otherKinds() {
        for text in ["[]", "{}", "{apiVersion: audit.k8s.io/v1beta1, kind: Policy}", "{apiVersion: v1, kind: Pod}"] {
            #expect(throws: AuditPolicyError.self) { try AuditPolicy(Value(yaml: Array(text.utf8))) }
        }
    }

    private static func policy(_ lines: [Line]) throws -> AuditPolicy {
        let text = ["apiVersion: audit.k8s.io/v1", "kind: Policy"] + lines.map(\.text)
        return try AuditPolicy(Value(yaml: Array(text.joined(separator: "\n").utf8)))
    }

    private static func request(_ line: Line) -> Attributes {
        let user = UserInfo(name: line["user"] ?? "admin", groups: line.list("groups"))
        let what = line.words[2]
        if what.hasPrefix("/") { return Attributes(user: user, verb: line.name, path: what) }
        let parts = what.split(separator: "/").map(String.init)
        return Attributes(
            user: user, verb: line.name, apiGroup: line["group"] ?? "", resource: parts[0],
            subresource: parts.count > 1 ? parts[1] : "", namespace: line["in"] ?? "", name: line["name"] ?? "")
    }
}

extension AuditPolicy.Decision {
    fileprivate var text: String {
        let stages = omittedStages.map(\.rawValue).sorted().map { " without \($0)" }.joined()
        return level.rawValue + stages + (omitsManagedFields ? " without managed fields" : "")
    }
}

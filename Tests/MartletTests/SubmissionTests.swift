import CaseFiles
import CommandSupport
import Manifests
import OfflineValidation
import Testing
import Wire
@testable import WireProgram

@Suite("martlet-wire submit")
struct SubmissionTests {
    private static let codes = [
        "ok": 201, "busy": 500, "full": 500, "webhook-down": 500, "webhook-404": 404, "denied": 403, "exists": 409,
        "conflict": 409,
    ]

    @Test(
        "repeats what the others repeat",
        arguments: try RetryCase.all().filter { ["create", "apply"].contains($0.operation) })
    func retries(_ example: RetryCase) async throws {
        let text = "{apiVersion: v1, kind: Secret, metadata: {name: a}}"
        let manifests = try ManifestReader.read(Array(text.utf8), file: "a.yaml").map { try $0.get() }
        let settings = WriteSettings(
            namespace: "default", action: example.operation == "apply" ? .apply(force: true) : .create,
            isAtomic: example.isAtomic, dryRun: example.isDryRun ? .server : .none)
        var submission = Submission(manifests, settings)
        var attempts = example.attempts[...]
        await submission.send { writes, receive in
            let attempt = attempts.popFirst() ?? "none is left"
            if attempt == "lost" {
                throw LostConnection(failure: CommandError(.unavailable, attempt), sentIDs: writes.map(\.id))
            }
            let code = try #require(Self.codes[attempt])
            receive([WriteOutcome(id: 0, code: code, message: attempt, retryAfterSeconds: attempt == "busy" ? 1 : 0)])
        }
        #expect(attempts.isEmpty)
        #expect(
            (submission.unknownCount > 0 ? "unknown" : submission.hasRejections ? "rejected" : "done")
                == example.outcome)
    }

    @Test(
        "sends what admission looks up before what depends on it",
        arguments: [
            ("v1", "Namespace"), ("v1", "Node"), ("v1", "ServiceAccount"), ("v1", "LimitRange"), ("v1", "ConfigMap"),
            ("v1", "ResourceQuota"), ("node.k8s.io/v1", "RuntimeClass"),
            ("rbac.authorization.k8s.io/v1", "RoleBinding"),
            ("scheduling.k8s.io/v1", "PriorityClass"), ("storage.k8s.io/v1", "StorageClass"),
            ("admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy"),
        ])
    func prerequisites(apiVersion: String, kind: String) async throws {
        let text = [(apiVersion, kind), ("v1", "Pod"), ("batch/v1", "Job")].map {
            "{apiVersion: \($0), kind: \($1), metadata: {name: new}}"
        }
        #expect(try await rounds(of: text.joined(separator: "\n---\n")) == [1, 2, 2])
    }

    private static func webhook(service: String = "running", for resource: String, metadata: String = "") -> String {
        """
        {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: w, \(metadata)},
         webhooks: [{clientConfig: {service: {namespace: default, name: \(service)}}, rules: [{resources: [\(resource)]}]}]}
        """
    }

    private static let quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}}"

    /// The rule is listed before a Secret, a Service and a Job.
    @Test(
        "lets nothing overtake a rule, unless it is exported or its server is new",
        arguments: [
            (webhook(for: "jobs"), true), (webhook(service: "new", for: "pods"), true), (quota, true),
            (webhook(service: "new", for: "jobs"), false), (webhook(for: "jobs", metadata: "uid: u"), false),
        ])
    func rules(rule: String, isFirst: Bool) async throws {
        let others = [("v1", "Secret"), ("v1", "Service"), ("batch/v1", "Job")].map {
            "{apiVersion: \($0), kind: \($1), metadata: {name: new}}"
        }
        let rounds = try await rounds(of: ([rule] + others).joined(separator: "\n---\n"))
        #expect(rounds.dropFirst().allSatisfy { isFirst ? $0 > rounds[0] : $0 < rounds[0] })
    }

    @Test("lets no rule overtake an object", arguments: [webhook(for: "jobs"), quota])
    func lateRules(rule: String) async throws {
        let job = "{apiVersion: batch/v1, kind: Job, metadata: {generateName: j}}"
        #expect(try await rounds(of: [job, rule, job].joined(separator: "\n---\n")) == [1, 2, 3])
    }

    @Test(
        "lets nothing overtake a rule that follows a workload",
        arguments: [webhook(for: "jobs"), quota], ["PersistentVolumeClaim", "Secret", "ServiceAccount"])
    func ruleAfterWorkload(rule: String, kind: String) async throws {
        let text = ["{apiVersion: v1, kind: Pod, metadata: {name: p}}", rule, Self.object(kind)]
        #expect(try await rounds(of: text.joined(separator: "\n---\n")) == [1, 2, 3])
    }

    @Test("moves a namespace ahead of a rule only for an object that needs it")
    func namespaces() async throws {
        let text = [
            Self.quota, Self.webhook(for: "namespaces"), Self.object("Secret", "namespace: b"),
            Self.object("Namespace", name: "b"), Self.object("Namespace", name: "default"),
        ]
        #expect(try await rounds(of: text.joined(separator: "\n---\n")) == [2, 3, 5, 4, 1])
    }

    private static func object(_ kind: String, _ metadata: String = "", name: String = "new") -> String {
        "{apiVersion: v1, kind: \(kind), metadata: {name: \(name), \(metadata)}}"
    }

    /// Returns the number of the request in which each object is sent.
    private func rounds(of text: String) async throws -> [Int] {
        let manifests = try ManifestReader.read(Array(text.utf8), file: "a.yaml").map { try $0.get() }
        let settings = WriteSettings(namespace: "default", action: .create)
        var submission = Submission(manifests, settings)
        var rounds = manifests.map { _ in 0 }
        await submission.send { writes, receive in
            let round = rounds.reduce(0, max) + 1
            for write in writes { rounds[write.id] = round }
            receive(writes.map { WriteOutcome(id: $0.id, code: 201) })
        }
        return rounds
    }
}

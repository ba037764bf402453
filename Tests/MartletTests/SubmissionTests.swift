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
            namespace: "default", applies: example.operation == "apply", isAtomic: example.isAtomic,
            isDryRun: example.isDryRun, fieldValidation: .strict)
        var submission = Submission(manifests, settings, isNamespaceNamed: false)
        var attempts = example.attempts[...]
        try await submission.send { writes, receive in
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
}

import API
import APIErrors
import Authentication
import CaseFiles
import Kubernetes
import StoreCore
import Testing
import Wire
@testable import Bulk
@testable import Registry

@Suite("An interrupted operation")
struct RepetitionTests {
    /// The commands of a script:
    ///
    ///     OPERATION... [atomic] [dry-run]   begins an operation, or an atomic batch
    ///     gets RESULT [late]                an attempt ends; `late` if there is no time for another one
    @Test(arguments: try Case.load("repetitions"))
    func isRepeatedIfThatIsSafe(_ example: Case) throws {
        var repetition = Repetition(.never)
        var output: [String] = []
        for line in example.script {
            guard line.verb == "gets" else {
                let parts: [Repetition] = try line.words.filter { $0 != "atomic" && $0 != "dry-run" }.map {
                    try Self.plan($0, isDryRun: line.says("dry-run")).repetition
                }
                repetition = line.says("atomic") ? Repetition(atomic: parts, isDryRun: line.says("dry-run")) : parts[0]
                continue
            }
            let error: APIError? = line.name == "success" ? nil : try #require(Self.errors[line.name] as APIError?)
            output.append(Self.show(repetition.verdict(after: error) { !line.says("late") }))
        }
        #expect(output == example.expected)
    }

    @Test("is repeated as the clients would", arguments: try RetryCase.all())
    func sharedCases(_ example: RetryCase) throws {
        let single = try Self.plan(example.operation, isDryRun: example.isDryRun).repetition
        var repetition = example.isAtomic ? Repetition(atomic: [single], isDryRun: example.isDryRun) : single
        let verdicts: [String] = try example.attempts.map { attempt in
            let error: APIError? = attempt == "ok" ? nil : try #require(Self.errors[attempt] as APIError?)
            return switch repetition.verdict(after: error, mayWait: { true }) {
            case .again: "again"
            case .asResponded: error == nil ? "done" : "rejected"
            case .deleted: "done"
            case .notDone: "rejected"
            case .unknown: "unknown"
            }
        }
        #expect(verdicts == example.attempts.dropLast().map { _ in "again" } + [example.outcome])
    }

    @Test("has a mark of its own although its client has set no IDs", arguments: ["update", "apply", "merge-patch"])
    func isMarked(_ word: String) throws {
        let object: [UInt8] = Array("{}".utf8)
        let actions: [String: BulkOperation.Action] = [
            "update": .update(object: object), "apply": .apply(object: object, isForced: false),
            "merge-patch": .patch(.merge, object),
        ]
        let action: BulkOperation.Action = try #require(actions[word])
        let operation = BulkOperation(target: Target(), action)
        var batch = Batch()
        batch.operations = [operation, operation]
        let ids = RequestIDs(of: batch)
        #expect((0..<2).map { ids.id(ofChange: operation, at: $0)?.rejection?.index } == [0, 1])
    }

    private static let errors: [String: APIError] = [
        "timeout": APIError(store: .outcomeUnknown),
        "closed": APIError(store: .closed),
        "no-leader": APIError(store: .noLeader),
        "busy": APIError(store: .overloaded),
        "full": APIError(store: .noSpace),
        "etcd-down": APIError(store: .upstreamUnavailable(reason: "etcdserver: unavailable: connection refused")),
        "etcd-denies": APIError(store: .upstream(reason: "etcdserver: permission denied")),
        "webhook-down": .internalError("failed calling webhook"),
        "throttled": .tooManyRequests("Too many requests, please try again later.", retryAfterSeconds: 1),
        "exists": .alreadyExists(GroupResource(resource: "pods"), "a"),
        "conflict": .conflict(GroupResource(resource: "pods"), "a"),
        "missing": .notFound(GroupResource(resource: "pods"), "a"),
        "webhook-denies": .badRequest(#"admission webhook "a" denied the request"#),
        "webhook-404": APIError(code: 404, reason: .notFound, message: "no").triggered(by: .webhook),
        "denied": .forbidden(GroupResource(resource: "pods"), "a", because: "no"),
        "lost": APIError(store: .outcomeUnknown),
        "policy-denies": APIError(code: 422, reason: .invalid, message: "ValidatingAdmissionPolicy 'a' denied request"),
        "quota": .forbidden(GroupResource(resource: "pods"), "a", because: "exceeded quota"),
    ]

    private static func plan(_ word: String, isDryRun: Bool = false, at index: Int = 0) throws -> PlannedOperation {
        let object: [UInt8] = Array(#"{"metadata":{"name":"a"}}"#.utf8)
        let actions: [String: BulkOperation.Action] = [
            "create": .create(object: object, requestID: "1"),
            "create-without-id": .create(object: object, requestID: ""),
            "evict": .create(object: object, requestID: "1"),
            "update": .update(object: object),
            "apply": .apply(object: object, isForced: false),
            "merge-patch": .patch(.merge, object),
            "json-patch": .patch(.json, Array("[]".utf8)),
            "delete": .delete(BulkOperation.Deletion()),
            "delete-unseen": .delete(BulkOperation.Deletion()),
            "delete-by-uid": .delete(BulkOperation.Deletion(uid: "given")),
            "delete-pod": .delete(BulkOperation.Deletion(uid: "given")),
        ]
        var target = Target()
        target.apiVersion = "v1"
        target.resource = word == "evict" || word == "delete-pod" ? "pods" : "secrets"
        target.namespace = "default"
        target.name = "a"
        target.subresource = word == "evict" ? "eviction" : ""
        var batch = Batch()
        batch.isDryRun = isDryRun
        let planner = OperationPlanner(batch, from: RequestSender(ofOperationsBy: UserInfo(name: "alice"))) { _, _, _ in
            nil
        }
        let action: BulkOperation.Action = try #require(actions[word])
        var planned: PlannedOperation = try planner.plan(BulkOperation(target: target, action), at: index)
        planned.limitRepetitions { _ in word == "delete-unseen" ? nil : "found" }
        return planned
    }

    private static func show(_ verdict: Repetition.Verdict) -> String {
        func show(_ error: APIError) -> String {
            "\(error.code)\(error.details?.retryAfterSeconds == 1 ? ", may be sent again" : "")"
        }
        return switch verdict {
        case .again: "again"
        case .asResponded: "as responded"
        case .deleted: "deleted"
        case .notDone(let error): "not done: \(show(error))"
        case .unknown(let error): "unknown: \(show(error))"
        }
    }

    @Test("deletes no later object of the same name")
    func deletion() throws {
        let body: [UInt8] = try #require(try Self.plan("delete").repeatedBody)
        #expect(String(decoding: body, as: UTF8.self).contains("found"))
        #expect(try Self.plan("delete-by-uid").repeatedBody == nil)
    }

    @Test("gets a request ID that no other create has")
    func requestIDs() throws {
        let ids: [String] = try [0, 0, 1].map {
            try Self.plan("create-without-id", at: $0).request.requestID?.text ?? ""
        }
        #expect(Set(ids + [""]).count == 4)
    }

    @Test("is repeated for a time that its batch shares")
    func deadline() {
        let deadline = RepetitionDeadline()
        let start: ContinuousClock.Instant = .now
        #expect([0, 29, 30].map { deadline.hasTimeLeft(now: start + .seconds($0)) } == [true, true, false])
    }
}

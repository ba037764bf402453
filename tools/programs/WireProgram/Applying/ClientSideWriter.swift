import APIClient
import APIErrors
import CommandSupport
import Manifests
import OfflineValidation
import Wire

/// Applies objects as kubectl does without `--server-side`: it creates or patches each, and records its file in an annotation.
struct ClientSideWriter {
    private enum Step {
        case send(Cluster.Write)
        case done(WriteOutcome)
    }

    static let manager: String = "kubectl-client-side-apply"
    /// Another client can create, change or delete an object between its read and its write.
    private static let roundsMax: Int = 5

    let cluster: Cluster
    let settings: WriteSettings
    /// How an object is deleted if a patch cannot change it; nil without `--force`.
    let replacement: DeletionFlags?
    /// Objects that are already read, by their keys. Each serves one attempt.
    var unusedReads: [[String]: WriteOutcome]

    /// As ``Cluster/write(_:_:receive:)``.
    mutating func write(_ writes: [Cluster.Write], receive: ([WriteOutcome]) -> Void) async throws {
        var waiting: [Cluster.Write] = writes
        for round in 1...Self.roundsMax where !waiting.isEmpty {
            var sent: [Cluster.Write] = []
            var held: [WriteOutcome] = []
            for step in try await steps(for: waiting) {
                switch step {
                case .send(let write): sent.append(write)
                case .done(let outcome): held.append(outcome)
                }
            }
            var outdated: Set<Int> = []
            var invalid: [Int: WriteOutcome] = [:]
            let mayReplace: Bool = replacement != nil && round < Self.roundsMax
            let isAtomic: Bool = settings.isAtomic
            if !isAtomic { receive(exchange(&held, with: [])) }
            if !sent.isEmpty, held.allSatisfy(\.isSuccess) {
                let patched: Set<Int> = Set(sent.filter { $0.action != .create }.map(\.id))
                try await cluster.write(sent, settings) { outcomes in
                    for outcome in outcomes.map(Self.explained) {
                        let isGone: Bool = outcome.isMissing && patched.contains(outcome.id)
                        if round < Self.roundsMax, outcome.code == 409 || isGone {
                            outdated.insert(outcome.id)
                        } else if mayReplace, outcome.code == 422, patched.contains(outcome.id) {
                            invalid[outcome.id] = outcome
                        } else if isAtomic {
                            held.append(outcome)
                        } else {
                            receive([outcome])
                        }
                    }
                }
            }
            for write in waiting {
                guard let replacement, let rejection = invalid[write.id] else { continue }
                if let outcome = try await remove(write, after: rejection, replacement) {
                    receive([outcome])
                } else {
                    outdated.insert(write.id)
                }
            }
            if !isAtomic {
                waiting = waiting.filter { outdated.contains($0.id) }
            } else if outdated.isEmpty {
                let failures = Dictionary(held.filter { !$0.isSuccess }.map { ($0.id, $0) }) { $1 }
                return receive(
                    failures.isEmpty ? held : writes.map { failures[$0.id] ?? WriteOutcome(id: $0.id, code: 424) })
            }
        }
    }

    /// Deletes an object so that it can be created again, if a dry run shows that only its name prevents that.
    ///
    /// - Returns: Nil if the object is gone.
    private func remove(_ write: Cluster.Write, after rejection: WriteOutcome, _ flags: DeletionFlags) async throws
        -> WriteOutcome?
    {
        let wanted: ValueMap? = Self.annotated(try write.manifest.tree())
        guard case .send(let create) = step(for: write, wanted, WriteOutcome(code: 404)) else { return rejection }
        var trial: WriteSettings = settings
        trial.dryRun = .server
        var check = WriteOutcome()
        try await cluster.request([create], trial) { check = $0.first ?? check }
        guard check.isSuccess || check.reason == "AlreadyExists" else {
            var outcome: WriteOutcome = check
            outcome.message = "not replaced, because the new object is rejected: \(check.message)"
            return outcome
        }
        if settings.isDryRun { return WriteOutcome(id: write.id, code: 200, object: write.manifest.bytes) }
        var deletion: Deletion = flags.deletion
        deletion.ignoresMissing = true
        let deleting = WriteSettings(namespace: settings.namespace, action: .delete(deletion))
        var submission = Submission([write.manifest], deleting)
        await submission.send { [cluster] in try await cluster.write($0, deleting, receive: $1) }
        guard submission.hasSucceeded else {
            var outcome: WriteOutcome = rejection
            outcome.message += "; --force could not delete it: \(submission.messages.joined(separator: "; "))"
            return outcome
        }
        try await flags.wait(for: submission, in: cluster)
        return nil
    }

    private mutating func steps(for writes: [Cluster.Write]) async throws -> [Step] {
        let unread: [Manifest] = writes.map(\.manifest).filter { unusedReads[$0.identity.key] == nil }
        do {
            for (manifest, read) in zip(unread, unread.isEmpty ? [] : try await cluster.current(unread)) {
                unusedReads[manifest.identity.key] = read
            }
        } catch let failure as CommandError where failure.status == .unavailable {
            throw LostConnection(failure: failure, sentIDs: [])
        }
        defer { for write in writes { unusedReads[write.manifest.identity.key] = nil } }
        var steps: [Step] = []
        for write in writes {
            let key: [String] = write.manifest.identity.key
            guard var read = unusedReads[key] else { preconditionFailure("each object is read") }
            read.id = write.id
            let wanted: ValueMap? = Self.annotated(try write.manifest.tree())
            steps.append(step(for: write, wanted, read))
            // An atomic batch can have a later version of the object.
            guard settings.isAtomic, let wanted else { continue }
            unusedReads[key] = WriteOutcome(code: 200, object: Value.map(wanted).json)
        }
        return steps
    }

    private func step(for write: Cluster.Write, _ wanted: ValueMap?, _ read: WriteOutcome) -> Step {
        func failure(_ message: String) -> Step { .done(WriteOutcome(id: write.id, code: 400, message: message)) }
        func sending(_ manifest: Manifest, _ action: Cluster.Write.Action) -> Step {
            .send(Cluster.Write(id: write.id, manifest: manifest, action: action, mayOverlap: write.mayOverlap))
        }
        guard var wanted else { return failure("metadata.annotations must be a map") }
        guard read.code != 404 else {
            var manifest: Manifest = write.manifest
            wanted[at: "metadata", "resourceVersion"] = nil
            manifest.bytes = Value.map(wanted).json
            return sending(manifest, .create)
        }
        guard read.isSuccess else {
            var outcome: WriteOutcome = read
            outcome.isUnknown = false
            if [429, 503, 504].contains(read.code) { outcome.retryAfterSeconds = 1 }
            return .done(outcome)
        }
        guard let current = read.object.jsonObject else { return failure("the stored object cannot be read") }
        let record: String = current.text("metadata", "annotations", FieldTakeover.annotation)
        guard let last = record.isEmpty ? ValueMap() : Array(record.utf8).jsonObject else {
            return failure("its annotation \(FieldTakeover.annotation) is not JSON: remove it")
        }
        let patch: Patch? = ThreeWayPatch(for: write.manifest.identity).patch(from: last, to: wanted, of: current)
        return patch.map { sending(write.manifest, .patch($0)) } ?? .done(Self.explained(read))
    }

    /// Returns the object with a copy of itself in the annotation, or nil if its annotations are not a map.
    private static func annotated(_ given: ValueMap) -> ValueMap? {
        let value: Value = given[at: "metadata", "annotations"] ?? .null
        guard var annotations = value == .null ? ValueMap() : value.asMap else { return nil }
        var object: ValueMap = given
        annotations[FieldTakeover.annotation] = nil
        object[at: "metadata", "annotations"] = .map(annotations)
        annotations[FieldTakeover.annotation] = .string(String(decoding: Value.map(object).json, as: UTF8.self) + "\n")
        object[at: "metadata", "annotations"] = .map(annotations)
        return object
    }

    private static func explained(_ given: WriteOutcome) -> WriteOutcome {
        var outcome: WriteOutcome = given
        if outcome.metadata["deletionTimestamp"] != nil {
            outcome.warnings.append("\"\(outcome.metadata.text("name"))\" is being deleted")
        }
        if outcome.causes.contains(where: { $0.field == "metadata.annotations" && $0.reason == "FieldValueTooLong" }) {
            outcome.message += " (use --server-side, which keeps no copy of the file there)"
        }
        // A patch that cannot be decoded is quoted with the whole object, which may be a Secret.
        guard let cause = outcome.causes.first(where: { $0.field == "patch" }) else { return outcome }
        return WriteOutcome(id: outcome.id, code: 400, message: afterQuotation(in: cause.message))
    }

    /// Returns the reason in `Invalid value: "...": reason`.
    private static func afterQuotation(in message: String) -> String {
        // The value is a JSON object or a Go map, and not every server escapes its quotes.
        let bytes: [UInt8] = Array(message.utf8)
        let ends: [[UInt8]] = [Array("}\": ".utf8), Array("]\": ".utf8)]
        let last: Int? = bytes.indices.last { index in ends.contains { bytes[index...].starts(with: $0) } }
        return last.map { String(decoding: bytes[($0 + ends[0].count)...], as: UTF8.self) } ?? message
    }
}

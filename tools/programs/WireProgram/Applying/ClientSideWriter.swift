import APIClient
import APIErrors
import CommandSupport
import Manifests
import OfflineValidation
import Wire

/// Applies objects without `--server-side`: it reads each, and sends what an ``ApplyRule`` decides.
struct ClientSideWriter {
    private enum Step {
        case send(Cluster.Write)
        case done(WriteOutcome)
    }

    /// Another client can create, change or delete an object between its read and its write.
    private static let roundsMax: Int = 5

    /// Sends the writes, and completes those that the rule leaves to the server.
    let writer: ApplyWriter
    let rule: ApplyRule
    /// How an object is deleted if a patch cannot change it; nil without `--force`.
    let replacement: DeletionFlags?
    /// Objects that are already read, by their keys. Each serves one attempt.
    var unusedReads: [[String]: WriteOutcome]
    /// The objects whose last write was a server-side apply.
    var serverSideIDs: Set<Int> = []
    /// The objects that `--force` has deleted.
    var removedIDs: Set<Int> = []

    private var cluster: Cluster { writer.cluster }
    private var settings: WriteSettings { writer.settings }

    /// As ``Cluster/write(_:_:receive:)``.
    mutating func write(_ writes: [Cluster.Write], receive: ([WriteOutcome]) -> Void) async throws {
        var waiting: [Cluster.Write] = writes
        for round in 1...Self.roundsMax where !waiting.isEmpty {
            var sent: [Cluster.Write] = []
            var existing: Set<Int> = []
            let reads: [WriteOutcome] = try await self.reads(for: waiting)
            for (write, read) in zip(waiting, reads) {
                serverSideIDs.remove(write.id)
                if read.isSuccess { existing.insert(write.id) }
                switch try step(for: write, after: read) {
                case .done(let outcome): receive([outcome])
                case .send(let next):
                    sent.append(next)
                    if case .apply = next.action { serverSideIDs.insert(write.id) }
                }
            }
            guard !sent.isEmpty else { return }
            var outdated: Set<Int> = []
            var invalid: [Int: WriteOutcome] = [:]
            let mayRepeat: Bool = round < Self.roundsMax
            let mayReplace: Bool = mayRepeat && replacement != nil
            try await writer.write(sent) { outcomes in
                for outcome in outcomes.map(Self.explained) {
                    let isGone: Bool = outcome.isMissing && existing.contains(outcome.id)
                    if mayRepeat, outcome.code == 409 && outcome.conflicts.isEmpty || isGone {
                        outdated.insert(outcome.id)
                    } else if mayReplace, outcome.code == 422, existing.contains(outcome.id) {
                        invalid[outcome.id] = outcome
                    } else {
                        receive([outcome])
                    }
                }
            }
            for write in waiting {
                guard let replacement, let rejection = invalid[write.id] else { continue }
                if let outcome = try await remove(write, after: rejection, replacement) {
                    receive([outcome])
                } else {
                    removedIDs.insert(write.id)
                    outdated.insert(write.id)
                }
            }
            waiting = waiting.filter { outdated.contains($0.id) }
        }
    }

    /// Deletes an object so that it can be created again, if a dry run shows that only its name prevents that.
    ///
    /// - Returns: Nil if the object is gone.
    private func remove(_ write: Cluster.Write, after rejection: WriteOutcome, _ flags: DeletionFlags) async throws
        -> WriteOutcome?
    {
        guard case .send(let next) = try step(for: write, after: WriteOutcome(code: 404)) else { return rejection }
        let create = Cluster.Write(
            id: write.id, manifest: next.manifest.removingMetadata("resourceVersion"), action: .create)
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
            outcome.isUnknown = submission.unknownCount > 0
            outcome.message += "; --force could not delete it: \(submission.messages.joined(separator: "; "))"
            return outcome
        }
        try await flags.wait(for: submission, in: cluster)
        return nil
    }

    private mutating func reads(for writes: [Cluster.Write]) async throws -> [WriteOutcome] {
        var reads: [WriteOutcome?] = writes.map { unusedReads.removeValue(forKey: $0.manifest.identity.key) }
        let unread: [Int] = reads.indices.filter { reads[$0] == nil }
        do {
            let manifests: [Manifest] = unread.map { writes[$0].manifest }
            for (index, read) in zip(unread, unread.isEmpty ? [] : try await cluster.current(manifests)) {
                reads[index] = read
            }
        } catch let failure as CommandError where failure.status == .unavailable {
            throw LostConnection(failure: failure, sentIDs: [])
        }
        return reads.compactMap { $0 }
    }

    private func step(for write: Cluster.Write, after read: WriteOutcome) throws -> Step {
        func sending(_ json: [UInt8], _ action: Cluster.Write.Action, as manager: String?) -> Step {
            var manifest: Manifest = write.manifest
            manifest.bytes = json
            return .send(
                Cluster.Write(
                    id: write.id, manifest: manifest, action: action, mayOverlap: write.mayOverlap,
                    fieldManager: manager))
        }
        switch try rule.step(for: write.manifest, after: read) {
        case .create(let json): return sending(json, .create, as: rule.clientManager)
        case .patch(let patch): return sending(write.manifest.bytes, .patch(patch), as: rule.clientManager)
        case .applyOnServer(let json): return sending(json, .apply(force: false), as: nil)
        case .reject(let message): return .done(WriteOutcome(id: write.id, code: 400, message: message))
        case .keep:
            var outcome: WriteOutcome = read
            outcome.id = write.id
            outcome.isUnknown = false
            if [429, 503, 504].contains(read.code) { outcome.retryAfterSeconds = 1 }
            return .done(Self.explained(outcome))
        }
    }

    private static func explained(_ given: WriteOutcome) -> WriteOutcome {
        var outcome: WriteOutcome = given
        if outcome.metadata["deletionTimestamp"] != nil {
            outcome.warnings.append("\"\(outcome.metadata.text("name"))\" is being deleted")
        }
        if outcome.causes.contains(where: { $0.field == "metadata.annotations" && $0.reason == "FieldValueTooLong" }) {
            outcome.message += " (use --server-side, which keeps no copy of the file there, and prune with --applyset)"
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

import APIClient
import APIErrors
import Manifests
import OfflineValidation
import Wire

/// Applies objects as kubectl does with `--server-side`: an object with fields to take over is applied, handed over, and applied again.
struct ApplyWriter {
    let cluster: Cluster
    let settings: WriteSettings

    /// A takeover fails if a controller has written the object since the apply.
    private static let roundsMax: Int = 10

    private var takeover: FieldTakeover { FieldTakeover(manager: settings.fieldManager) }

    /// As ``Cluster/write(_:_:receive:)``. Creates and patches among the writes are sent as they are.
    func write(_ writes: [Cluster.Write], receive: ([WriteOutcome]) -> Void) async throws {
        let byID = Dictionary(uniqueKeysWithValues: writes.map { ($0.id, $0) })
        var firstOutcomes: [Int: WriteOutcome] = [:]
        func finish(_ outcome: WriteOutcome) -> WriteOutcome {
            var outcome = explained(outcome, byID[outcome.id]?.manifest.identity.name ?? "")
            guard var first = firstOutcomes[outcome.id] else { return outcome }
            outcome.warnings = first.warnings + outcome.warnings
            outcome.message = "applied, but the fields that its file no longer has are not removed: \(outcome.message)"
            guard !outcome.isSuccess, !outcome.isUnknown, outcome.retryAfterSeconds == 0 else { return outcome }
            // As in kubectl, only the first apply decides whether an object is rejected.
            first.warnings = outcome.warnings + [outcome.message]
            return first
        }
        guard !settings.isAtomic else { return receive(try await writeAtomically(writes).map(finish)) }
        var applies = writes
        var takenOver: Set<Int> = []
        for _ in 1...Self.roundsMax where !applies.isEmpty {
            var patches: [Cluster.Write] = []
            try await cluster.write(exchange(&applies, with: []), settings) { outcomes in
                for var outcome in outcomes {
                    guard let write = byID[outcome.id] else { continue }
                    if case .apply = write.action, !takenOver.contains(write.id),
                        let patch = settings.isDryRun ? preview(outcome, of: write.manifest) : patch(after: &outcome)
                    {
                        firstOutcomes[write.id] = outcome
                        patches.append(write.with(.patch(patch)))
                    } else {
                        receive([finish(outcome)])
                    }
                }
            }
            guard !patches.isEmpty else { continue }
            try await cluster.write(patches, settings) { outcomes in
                for outcome in outcomes {
                    guard outcome.isSuccess && !settings.isDryRun || outcome.code == 409, let write = byID[outcome.id]
                    else {
                        receive([finish(outcome)])
                        continue
                    }
                    if outcome.isSuccess { takenOver.insert(write.id) }
                    applies.append(write.withoutPrecondition)
                }
            }
        }
        let message = "other clients keep changing the object"
        receive(applies.map { finish(WriteOutcome(id: $0.id, code: 409, message: message, retryAfterSeconds: 1)) })
    }

    /// A batch cannot wait for the result of an apply, so its takeovers come first, from the objects as they are.
    private func writeAtomically(_ writes: [Cluster.Write]) async throws -> [WriteOutcome] {
        var current: [Int: WriteOutcome] = [:]
        try await cluster.request(writes.map { $0.with(.read) }, settings) { $0.forEach { current[$0.id] = $0 } }
        let patchIDs = (writes.map(\.id).max() ?? 0) + 1
        var batch: [Cluster.Write] = []
        var seen: Set<String> = []
        for write in writes {
            var read = current[write.id] ?? WriteOutcome(id: write.id)
            let patch = patch(after: &read)
            guard read.isSuccess || read.code == 404 else { return [read] + Self.dependents(of: read, among: writes) }
            guard let patch, seen.insert(read.metadata.text("uid")).inserted,
                ["", read.metadata.text("resourceVersion")].contains(write.precondition)
            else {
                batch.append(write)
                continue
            }
            batch.append(Cluster.Write(id: patchIDs + write.id, manifest: write.manifest, action: .patch(patch)))
            batch.append(write.withoutPrecondition)
        }
        var outcomes: [WriteOutcome] = []
        try await cluster.write(batch, settings) { outcomes += $0 }
        guard var failed = outcomes.first(where: { $0.id >= patchIDs && !$0.isSuccess && $0.code != 424 })
        else { return outcomes.filter { $0.id < patchIDs } }
        failed.id -= patchIDs
        if failed.code == 409 { failed.retryAfterSeconds = 1 }
        let isOfWholeBatch = outcomes.allSatisfy { $0.code != 424 }
        return isOfWholeBatch
            ? outcomes.filter { $0.id < patchIDs } : [failed] + Self.dependents(of: failed, among: writes)
    }

    private static func dependents(of failure: WriteOutcome, among writes: [Cluster.Write]) -> [WriteOutcome] {
        writes.filter { $0.id != failure.id }.map { WriteOutcome(id: $0.id, code: 424) }
    }

    /// Turns the outcome into a failure if the object's managed fields cannot be read.
    private func patch(after outcome: inout WriteOutcome) -> Patch? {
        guard outcome.isSuccess else { return nil }
        do {
            return try takeover.patch(of: outcome.metadata, at: SystemTime().now).map { Patch(.merge, body: $0) }
        } catch {
            outcome = WriteOutcome(id: outcome.id, code: 500, message: "its managed fields cannot be read: \(error)")
            return nil
        }
    }

    /// A dry run cannot store a takeover. Instead, it replaces the object with what the second apply would leave.
    private func preview(_ outcome: WriteOutcome, of manifest: Manifest) -> Patch? {
        guard FieldTakeover.hasClientSideFields(outcome.metadata),
            let object = outcome.object.jsonObject, var remainder = takeover.remainder(of: object)
        else { return nil }
        // The only field that is applied but not stored. The server copies it to `data`.
        if manifest.identity.qualifiedKind == "Secret" { remainder["stringData"] = manifest.content?["stringData"] }
        let operation: Value = .object(["op": .string("replace"), "path": .string(""), "value": .map(remainder)])
        return Patch(.json, body: Value.list([operation]).json)
    }

    private func explained(_ outcome: WriteOutcome, _ name: String) -> WriteOutcome {
        var outcome = outcome
        if outcome.metadata["deletionTimestamp"] != nil { outcome.warnings.append("\"\(name)\" is being deleted") }
        guard !outcome.conflicts.isEmpty else { return outcome }
        let managers = Dictionary(grouping: outcome.conflicts, by: \.message).sorted { $0.key < $1.key }
        let fields = managers.map { "\($0): \($1.map(\.field).joined(separator: ", "))" }.joined(separator: "; ")
        outcome.message = "\"\(name)\" has a \(fields) (remove the fields from the file, or use --force-conflicts)"
        return outcome
    }
}

extension Cluster.Write {
    fileprivate func with(_ action: Action) -> Self {
        Self(id: id, manifest: manifest, action: action, mayOverlap: mayOverlap)
    }

    fileprivate var precondition: String { manifest.content?.text("metadata", "resourceVersion") ?? "" }

    /// A takeover changes the resource version.
    fileprivate var withoutPrecondition: Self {
        Self(id: id, manifest: manifest.removingMetadata("resourceVersion"), action: action, mayOverlap: mayOverlap)
    }
}

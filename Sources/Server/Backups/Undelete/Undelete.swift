import KubeClient
import Registry
import Store
import StoreCore
import Wire

/// Brings objects back from a snapshot into a running cluster: executes an ``UndeletePlan``.
package struct Undelete {
    private let client: UndeleteClient
    private let isDryRun: Bool
    private var plan: UndeletePlan
    private let values: [EntryKey: [UInt8]]
    /// The batch size for the members of families that were too large for one transaction.
    private var batchLimits: [EntryKey: Int] = [:]

    private static let requestsMax: Int = 8
    private static let establishmentMax: Duration = .seconds(30)

    package var outcomes: [EntryKey: UndeleteOutcome] { plan.outcomes }

    /// Whether nothing has failed, and all named objects exist.
    package var isComplete: Bool {
        !outcomes.contains { $1.result == .failed || $1.result == .skipped && plan.selection.named.contains($0) }
    }

    /// Reads the snapshot, and compares it with the cluster. Changes nothing.
    package init(
        _ arguments: [String], namespace: String?, from snapshot: OfflineLog, into connection: ClusterConnection,
        isDryRun: Bool
    ) async throws {
        let client = UndeleteClient(connection: connection)
        let saved = try SavedObjects(snapshot)
        let definitions = try await saved.inspect(with: client) { $0.collection == EntryKey.definitions }
        let selection = try UndeleteSelection(
            arguments, namespace: namespace, keys: saved.keys(), definitions: definitions)
        let namespaces = selection.namespaces
        let others = try await saved.inspect(with: client) { key in
            definitions[key] == nil && (key.namespace.isEmpty || namespaces?.contains(key.namespace) ?? true)
        }
        var plan = UndeletePlan(selection, objects: others.merging(definitions) { $1 })
        plan.begin(live: try await client.live(plan.related))
        values = try saved.values(of: plan.pending)
        self.plan = plan
        self.client = client
        self.isDryRun = isDryRun
    }

    /// - Parameter progress: Gets the number of objects that are left.
    package mutating func run(progress: (Int) -> Void) async throws {
        if let first = plan.unreadable.first {
            let others = plan.unreadable.count > 1 ? " and \(plan.unreadable.count - 1) more" : ""
            throw BackupError(
                "Nothing was undeleted, since \(first.text)\(others) cannot be read: add the old key to the server's "
                    + "EncryptionConfiguration or, if it is lost, create the missing objects yourself")
        }
        while case let families = plan.nextFamilies(), !families.isEmpty {
            if UndeletePlan.mayNeedEachOther(families) {
                let count: Int = plan.pending.count
                try await create(families, isRehearsal: true, progress)
                plan.settle()
                guard plan.pending.count == count else { continue }
            }
            try await create(families, isRehearsal: false, progress)
            if !isDryRun {
                try await waitForDefinitions(among: families.flatMap { $0 })
                try await waitForQuotas(among: families.flatMap { $0 })
            }
            plan.settle()
        }
        for key in plan.pending {
            plan.record(UndeleteOutcome(.failed, "its namespace or definition is owned by its own contents"), for: key)
        }
        if !isDryRun { try await checkSurvival() }
    }

    /// The objects of one request.
    private struct Batch: Sendable {
        let family: [EntryKey]
        let entries: [SnapshotEntry]
    }

    /// Sends the first batch of each family.
    ///
    /// - Parameter isRehearsal: Whether only to learn which objects would fail.
    private mutating func create(_ families: [[EntryKey]], isRehearsal: Bool, _ progress: (Int) -> Void) async throws {
        var batches: [Batch] = []
        for family in families { if let batch = firstBatch(of: family) { batches.append(batch) } }
        var rest = batches[...]
        let isDryRun: Bool = self.isDryRun || isRehearsal
        try await withThrowingTaskGroup(of: (Batch, UndeleteResult).self) { [client] group in
            var running = 0
            while true {
                while running < Self.requestsMax, let batch = rest.popFirst() {
                    group.addTask { (batch, try await client.create(batch.entries, isDryRun: isDryRun)) }
                    running += 1
                }
                guard let (batch, result) = try await group.next() else { return }
                running -= 1
                if isRehearsal, case .created = result { continue }
                try await record(result, of: batch)
                progress(plan.pending.count)
            }
        }
    }

    private mutating func firstBatch(of family: [EntryKey]) -> Batch? {
        var keys = Array(family.prefix(family.compactMap { batchLimits[$0] }.min() ?? SnapshotEntry.countMax))
        if isDryRun {
            for key in keys where key.definitionKey.map(isRestored) == true {
                let notes = plan.notes(on: key) + ["not validated, since its definition is missing"]
                plan.record(UndeleteOutcome(.restored, notes.joined(separator: "; ")), for: key)
            }
            keys = keys.filter(plan.pending.contains)
            // A dry run stores no namespace, so each batch brings its own.
            var namespaces: Set<EntryKey> = []
            keys = keys.flatMap { key in
                guard let own = key.namespaceKey, isRestored(own), namespaces.insert(own).inserted else { return [key] }
                return [own, key]
            }
        }
        guard let first = keys.firstIndex(where: plan.pending.contains) else { return nil }
        let entries = keys.map { key in
            var entry = SnapshotEntry(key, value: values[key] ?? [])
            entry.lostOwners = plan.lostOwners(of: key).compactMap { plan.objects[$0]?.saved?.uid }
            return entry
        }
        return Batch(family: family, entries: Array(entries[..<first] + UndeleteClient.fitting(entries[first...])))
    }

    private func isRestored(_ key: EntryKey) -> Bool { outcomes[key]?.result == .restored }

    /// Gives at least one object an outcome, or halves the batch. Objects without an outcome are sent again.
    private mutating func record(_ result: UndeleteResult, of batch: Batch) async throws {
        let keys = batch.entries.map(\.key)
        let count = keys.count(where: plan.pending.contains)
        switch result {
        case .created(let warnings) where warnings.count == keys.count:
            for (key, warnings) in zip(keys, warnings) where plan.pending.contains(key) {
                plan.record(
                    UndeleteOutcome(.restored, (plan.notes(on: key) + warnings).joined(separator: "; ")), for: key)
            }
        case .exists(let index) where keys.indices.contains(index):
            let live = try await client.live(keys)
            for (key, outline) in live { plan.record(live: outline, for: key) }
            if live[keys[index]] == nil {
                plan.record(
                    UndeleteOutcome(.failed, "another client has just created and deleted it"), for: keys[index])
            }
        case .rejected(let index?, let code, let message) where keys.indices.contains(index):
            plan.record(UndeleteOutcome(.failed, message), for: keys[index])
            // After a temporary failure the owner waits too, or its controller would replace this object.
            if code >= 500 || code == 429 { fail(batch.family, "it comes back together with \(keys[index].text)") }
        case .rejected(nil, let code, let message):
            let isTooLarge = code == 413 || code == 504
            guard isTooLarge, count > 1 else { return fail(batch.family, message) }
            for key in batch.family { batchLimits[key] = count / 2 }
        default: throw BackupError("the server's response does not match the request")
        }
    }

    private mutating func fail(_ keys: [EntryKey], _ reason: String) {
        for key in keys where plan.pending.contains(key) { plan.record(UndeleteOutcome(.failed, reason), for: key) }
    }

    private mutating func waitForDefinitions(among keys: [EntryKey]) async throws {
        let late = try await wait(for: keys.filter { $0.collection == EntryKey.definitions }) { _, live in
            if case .definition(_, true)? = live.detail { true } else { false }
        }
        for key in late {
            plan.record(UndeleteOutcome(.failed, "it is back, but not established: check its conditions"), for: key)
        }
    }

    private mutating func waitForQuotas(among keys: [EntryKey]) async throws {
        let late = try await wait(for: keys.filter { $0.collection == EntryKey.quotas }) { [plan] key, live in
            // Nil if the server cannot read the quota.
            live.counted?.isSuperset(of: plan.objects[key]?.saved?.counted ?? []) ?? true
        }
        for key in late {
            let notes = plan.notes(on: key) + ["its usage is not known yet, so it may be exceeded"]
            plan.record(UndeleteOutcome(.restored, notes.joined(separator: "; ")), for: key)
        }
    }

    /// Returns the restored objects among `keys` that their controller has not made ready in time.
    private func wait(
        for keys: [EntryKey], until isReady: (EntryKey, ObjectOutline) -> Bool
    ) async throws -> [EntryKey] {
        var waiting = keys.filter(isRestored)
        let deadline = ContinuousClock.now + Self.establishmentMax
        while !waiting.isEmpty, ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(50))
            for (key, live) in try await client.live(waiting) where isReady(key, live) {
                waiting.removeAll { $0 == key }
            }
        }
        return waiting
    }

    /// Kubernetes' garbage collector remembers absent owners, and deletes their dependents again. The pause also lets
    /// the second pass in which tokens that are bound to undeleted Secrets count as revoked.
    private mutating func checkSurvival() async throws {
        let restored = outcomes.keys.filter(isRestored)
        guard !restored.isEmpty else { return }
        try await Task.sleep(for: .seconds(1))
        let live = try await client.live(restored)
        for key in restored where live[key]?.isBeingDeleted ?? true {
            // Finished Jobs expire.
            let outcome =
                plan.owners(of: key).isEmpty || key.collection == "batch/jobs"
                ? UndeleteOutcome(.skipped, "a controller has deleted it again")
                : UndeleteOutcome(.failed, "it was deleted again: restart kube-controller-manager, if you run one")
            plan.record(outcome, for: key)
        }
    }
}

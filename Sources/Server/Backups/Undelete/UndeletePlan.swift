import Registry

/// What has become of one object.
package struct UndeleteOutcome: Sendable, Equatable {
    package enum Result: String, Sendable, CaseIterable {
        case restored
        case exists
        /// The cluster maintains such objects by itself.
        case transient
        /// It cannot come back from this snapshot.
        case skipped
        /// Another attempt can succeed.
        case failed
    }

    package let result: Result
    package let note: String

    init(_ result: Result, _ note: String = "") {
        self.result = result
        self.note = note
    }
}

/// Decides which objects of a snapshot come back. Pure.
struct UndeletePlan: Sendable {
    let selection: UndeleteSelection
    private(set) var objects: [EntryKey: EntryState]
    /// The selected objects that have no outcome yet.
    private(set) var pending: Set<EntryKey> = []
    private(set) var outcomes: [EntryKey: UndeleteOutcome] = [:]
    /// Missing objects that cannot be read. With any of them, nothing comes back: a workload without its Secret may
    /// generate another one, which no later undelete replaces.
    private(set) var unreadable: [EntryKey] = []
    private var keysByUID: [String: EntryKey] = [:]

    /// Selects the named objects, their contents, their dependents, and what these cannot exist without.
    init(_ selection: UndeleteSelection, objects: [EntryKey: EntryState]) {
        self.selection = selection
        self.objects = objects
        var dependents: [String: [EntryKey]] = [:]
        for (key, object) in objects {
            guard let saved = object.saved else { continue }
            keysByUID[saved.uid] = key
            for owner in saved.owners { dependents[owner, default: []].append(key) }
        }
        var found = objects.keys.filter(selection.includes)
        while let key = found.popLast() {
            guard let object = objects[key], pending.insert(key).inserted else { continue }
            found += object.saved.flatMap { dependents[$0.uid] } ?? []
        }
    }

    /// The objects whose current state the plan depends on.
    var related: Set<EntryKey> {
        let selected = pending.union(pending.flatMap(requirements) + possibleDependents)
        return selected.union(referrers.keys).union(
            selected.flatMap { $0.containers + owners(of: $0) + (account(of: $0).map { [$0] } ?? []) })
    }

    /// The cluster-scoped objects that refer to a named namespace, and the roles that they bind, with that namespace.
    private var referrers: [EntryKey: String] {
        let names = Set(selection.named.filter { $0.collection == EntryKey.namespaces }.map(\.name))
        var found: [EntryKey: String] = [:]
        for (key, object) in objects where object.saved?.exclusion == nil {
            guard let namespace = object.saved?.namespaces?.intersection(names).min() else { continue }
            found[key] = namespace
            let role = object.saved?.clusterRole.map { EntryKey("rbac.authorization.k8s.io/clusterroles", name: $0) }
            if let role, objects[role] != nil { found[role] = min(namespace, found[role] ?? namespace) }
        }
        return found
    }

    /// Objects beside the selected ones that cannot be read, so that their owners are not known.
    private var possibleDependents: [EntryKey] {
        let namespaces = Set(pending.map(\.namespace))
        let isEverywhere: Bool = selection.namespaces == nil
        return objects.filter { key, object in
            object.problem != nil && (isEverywhere || namespaces.contains(key.namespace)) && !pending.contains(key)
        }.map(\.key)
    }

    /// What comes back with an object if it is missing. A namespace comes back only for a named object.
    private func requirements(of key: EntryKey) -> [EntryKey] {
        var keys = [key.definitionKey, volume(of: key)]
        if selection.named.contains(key), let namespace = key.namespaceKey {
            keys += [namespace, EntryKey(EntryKey.accounts, namespace: key.namespace, name: "default")]
        }
        return keys.compactMap { $0 }
    }

    /// - Parameter live: The current state of those ``related`` objects that exist.
    mutating func begin(live: [EntryKey: ObjectOutline]) {
        for (key, outline) in live { objects[key, default: EntryState()].live = outline }
        let possibleDependents = possibleDependents
        let wanted = pending.filter { live[$0] == nil && objects[$0]?.saved?.exclusion == nil }
        pending.formUnion(wanted.flatMap(requirements).filter { live[$0] == nil && objects[$0] != nil })
        let missing = pending.union(possibleDependents).filter { key in
            objects[key]?.problem != nil && live[key]?.isBeingDeleted ?? true
                && !ObjectOutline.transientCollections.contains(key.collection)
        }
        for key in possibleDependents where live[key] == nil && !pending.contains(key) {
            record(UndeleteOutcome(.skipped, "it may be a dependent, but \(objects[key]?.problem ?? "")"), for: key)
        }
        for (key, namespace) in referrers where live[key] == nil && !pending.contains(key) {
            let note = "it is missing too, and the namespace \(namespace) may need it: name it to undelete it"
            record(UndeleteOutcome(.skipped, note), for: key)
        }
        for key in pending { if let outcome = ownObstacle(of: key) { record(outcome, for: key) } }
        settle()
        guard !pending.isEmpty, !missing.isEmpty else { return }
        unreadable = missing.sorted()
        pending = []
    }

    mutating func record(_ outcome: UndeleteOutcome, for key: EntryKey) {
        pending.remove(key)
        outcomes[key] = outcome
    }

    /// Records that somebody else has created an object meanwhile.
    mutating func record(live: ObjectOutline, for key: EntryKey) {
        objects[key]?.live = live
        if let outcome = ownObstacle(of: key) { record(outcome, for: key) }
    }

    /// Gives up the objects that need one that is not coming back.
    mutating func settle() {
        while true {
            let failed: [String: EntryKey] = failedConfiguration
            let blocked = pending.compactMap { key in
                (obstacle(of: key) ?? configurationObstacle(of: key, among: failed)).map { (key, $0) }
            }
            if blocked.isEmpty { return }
            for (key, outcome) in blocked { record(outcome, for: key) }
        }
    }

    // MARK: Relations

    /// Owners that the snapshot lacks, such as objects of an extension API server, are left to the garbage collector.
    func owners(of key: EntryKey) -> [EntryKey] { objects[key]?.saved?.owners.compactMap { keysByUID[$0] } ?? [] }

    func volume(of key: EntryKey) -> EntryKey? {
        guard case .claim(let name)? = objects[key]?.saved?.detail else { return nil }
        return EntryKey(EntryKey.volumes, name: name)
    }

    /// The ServiceAccount of a token Secret.
    func account(of key: EntryKey) -> EntryKey? {
        guard case .token(let name)? = objects[key]?.saved?.detail, !name.isEmpty else { return nil }
        return EntryKey(EntryKey.accounts, namespace: key.namespace, name: name)
    }

    private func isComing(_ key: EntryKey) -> Bool { pending.contains(key) || outcomes[key]?.result == .restored }
    private func getsNewUID(_ key: EntryKey) -> Bool { key.collection == EntryKey.accounts || account(of: key) != nil }
    private func isOriginal(_ key: EntryKey) -> Bool { objects[key]?.live?.uid == objects[key]?.saved?.uid }

    /// The owners that neither exist nor come back.
    func lostOwners(of key: EntryKey) -> [EntryKey] {
        owners(of: key).filter { owner in
            guard let live = objects[owner]?.live else { return !isComing(owner) }
            return live.isBeingDeleted || !(isOriginal(owner) || getsNewUID(owner))
        }
    }

    // MARK: Obstacles

    private func ownObstacle(of key: EntryKey) -> UndeleteOutcome? {
        guard let object = objects[key] else { return nil }
        if object.saved?.exclusion == .transient {
            return selection.named.contains(key)
                ? UndeleteOutcome(.skipped, "the cluster maintains this object by itself") : UndeleteOutcome(.transient)
        }
        if let live = object.live {
            if live.isBeingDeleted {
                return UndeleteOutcome(.failed, "it is still being deleted: wait until it is gone")
            }
            let isOther = object.saved != nil && !isOriginal(key) && !getsNewUID(key)
            return UndeleteOutcome(.exists, isOther ? "another object has this name now, and is left unchanged" : "")
        }
        if let problem = object.problem { return UndeleteOutcome(.failed, problem) }
        if case .lost(let reason)? = object.saved?.exclusion { return UndeleteOutcome(.skipped, reason) }
        return nil
    }

    private func obstacle(of key: EntryKey) -> UndeleteOutcome? {
        for needed in key.containers + (account(of: key).map { [$0] } ?? []) where !isComing(needed) {
            guard let live = objects[needed]?.live else { return missing(needed) }
            if live.isBeingDeleted {
                return UndeleteOutcome(.failed, "\(needed.text) is still being deleted: wait until it is gone")
            }
        }
        if let account = account(of: key), isOriginal(account) {
            return UndeleteOutcome(.skipped, "its deletion has revoked this token: create a Secret with another name")
        }
        return ownerObstacle(of: key) ?? volumeObstacle(of: key)
    }

    /// The first object of each namespace that workloads may use, and that another attempt can bring back.
    private var failedConfiguration: [String: EntryKey] {
        let failed: [EntryKey] = outcomes.keys.filter { key in
            outcomes[key]?.result == .failed && Self.isConfiguration(key) && objects[key]?.saved?.exclusion == nil
                && !ObjectOutline.transientCollections.contains(key.collection)
        }
        return Dictionary(failed.map { ($0.namespace, $0) }) { min($0, $1) }
    }

    /// No field tells what a program reads from the API, and it may replace what is missing: an operator generates a new
    /// Secret, and a StatefulSet an empty claim. Cluster-scoped objects belong to every namespace.
    private func configurationObstacle(of key: EntryKey, among failed: [String: EntryKey]) -> UndeleteOutcome? {
        let needed: EntryKey? = key.namespace.isEmpty ? failed.values.min() : failed[key.namespace] ?? failed[""]
        guard let needed, Self.usesConfiguration(key) else { return nil }
        return UndeleteOutcome(.failed, "held back, since it may need \(needed.text)")
    }

    private func missing(_ needed: EntryKey) -> UndeleteOutcome {
        UndeleteOutcome(outcomes[needed]?.result == .failed ? .failed : .skipped, "it needs \(needed.text)")
    }

    private func ownerObstacle(of key: EntryKey) -> UndeleteOutcome? {
        let lost = lostOwners(of: key)
        if let failed = lost.first(where: { outcomes[$0]?.result == .failed }) { return missing(failed) }
        guard !selection.named.contains(key), let saved = objects[key]?.saved else { return nil }
        if let first = lost.first, lost.count == saved.owners.count {
            return UndeleteOutcome(.skipped, "its owner \(first.text) is gone: name this object to undelete it alone")
        }
        // Its owner has moved on, so its pods would be outdated or run twice.
        let startsPods = key.collection == "apps/replicasets" || saved.detail == .unfinishedJob
        guard startsPods, let owner = owners(of: key).first(where: { !isComing($0) }) else { return nil }
        return UndeleteOutcome(.skipped, "its owner \(owner.text) exists, and creates what it needs")
    }

    private func volumeObstacle(of key: EntryKey) -> UndeleteOutcome? {
        guard let volume = volume(of: key), !isComing(volume), let object = objects[volume] else { return nil }
        guard let live = object.live else {
            guard case .volume(_, _, isRetained: false)? = object.saved?.detail else { return missing(volume) }
            return UndeleteOutcome(
                .skipped,
                "the data may be gone with \(volume.text), whose reclaim policy was not Retain: create a new claim")
        }
        if live.isBeingDeleted { return UndeleteOutcome(.failed, "\(volume.text) is being deleted") }
        guard case .volume(let claim, let uid, _)? = live.detail, !claim.isEmpty, uid != objects[key]?.saved?.uid else {
            return nil
        }
        if uid.isEmpty, claim == "\(key.namespace)/\(key.name)", case .volume(_, "", _)? = object.saved?.detail {
            return nil
        }
        return UndeleteOutcome(.failed, "\(volume.text) now refers to another claim (\(claim)): check its claimRef")
    }

    /// What the administrator should know about a restored object.
    func notes(on key: EntryKey) -> [String] {
        var notes = lostOwners(of: key).map { "without its owner \($0.text), which is gone" }
        if getsNewUID(key) { notes.append("has a new UID, so earlier tokens stay invalid") }
        if objects[key]?.saved?.detail == .unfinishedJob { notes.append("had not finished, so it runs again") }
        if key.collection.hasSuffix("rolebindings") { notes.append("grants its role again") }
        if key.collection == EntryKey.namespaces, !selection.named.contains(key) {
            notes.append("without its other objects, such as quotas and network policies")
        }
        if let volume = volume(of: key), case .volume(_, _, isRetained: false)? = objects[volume]?.live?.detail {
            notes.append("\(volume.text) is not retained, so its data may be gone")
        }
        return notes
    }
}

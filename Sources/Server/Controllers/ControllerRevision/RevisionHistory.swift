import APIClient
import APIErrors
import Kubernetes
import Wire

/// The revisions of a workload's pod template, as ControllerRevisions that it owns.
struct RevisionHistory: Sendable {
    /// Oldest first.
    let revisions: [AppsV1.ControllerRevision]
    /// Adoptions of revisions that have no controller, and releases.
    let writes: [Write]

    init(
        of owner: Message, selector: LabelSelector, controlled: [AppsV1.ControllerRevision],
        orphans: [AppsV1.ControllerRevision]
    ) {
        let claim = Claim(of: owner, selector: selector, controlled: controlled, orphans: orphans)
        writes = claim.writes
        revisions = claim.owned.sorted(by: Self.isOlder)
    }

    private static func isOlder(_ a: AppsV1.ControllerRevision, _ b: AppsV1.ControllerRevision) -> Bool {
        if a.revision != b.revision { return a.revision < b.revision }
        let zero = Timestamp(seconds: 0)
        let (ageOfA, ageOfB) = (a.metadata.creationTimestamp ?? zero, b.metadata.creationTimestamp ?? zero)
        return ageOfA == ageOfB ? a.metadata.name < b.metadata.name : ageOfA < ageOfB
    }

    /// How the current template relates to the history.
    enum Step: Sendable {
        /// The template is that of the newest revision.
        case current(AppsV1.ControllerRevision)
        /// The template is that of an older revision, which becomes the newest.
        case raise(AppsV1.ControllerRevision)
        /// The template has no revision yet. The new revision gets this number.
        case add(number: Int)
    }

    func step(to patch: TemplatePatch) -> Step {
        // Any client can write a revision number, so the largest must leave space for one more.
        let next = min(revisions.last?.revision ?? 0, Int.max - 1) + 1
        guard var known = revisions.last(where: patch.matches) else {
            return .add(number: next)
        }
        if known.metadata.name == revisions.last?.metadata.name { return .current(known) }
        known.revision = next
        return .raise(known)
    }

    /// Deletes the oldest revisions that are not in use.
    func deletions(of count: Int, unless isLive: (AppsV1.ControllerRevision) -> Bool) -> [Write] {
        revisions.filter { !isLive($0) }.prefix(max(0, count)).map { Write.delete($0.tree, DeleteOptions()) }
    }
}

extension Writer {
    /// Returns the revision of a workload's template. Creates it if it is new.
    ///
    /// - Parameters:
    ///   - make: Returns a new revision with a number.
    ///   - collided: The workload with a higher collisionCount, which gives the revision another name.
    /// - Throws: 409 if another template has the name of the new revision.
    func revision(
        of patch: TemplatePatch, in history: RevisionHistory, make: (_ number: Int) -> AppsV1.ControllerRevision,
        collided: () -> Message
    ) async throws(APIError) -> AppsV1.ControllerRevision {
        switch history.step(to: patch) {
        case .current(let revision): return revision
        case .raise(let revision):
            try await perform([.update(revision.tree)])
            return revision
        case .add(let number):
            let revision = make(number)
            guard try await add(revision, of: patch) else { return revision }
            try await perform([.updatePart(collided(), "status")])
            throw .conflict(GroupResource(revision.tree.type), revision.metadata.name)
        }
    }

    /// Creates a revision, unless one with its name exists.
    ///
    /// - Returns: Whether the existing revision has another template, so that the new one needs another name.
    private func add(_ revision: AppsV1.ControllerRevision, of patch: TemplatePatch) async throws(APIError) -> Bool {
        do throws(APIError) {
            try await perform([.create(revision.tree)])
            return false
        } catch {
            guard error.isAlreadyExists else { throw error }
            let there = try await client.get(
                AppsV1.ControllerRevision.self, namespace: revision.metadata.namespace,
                name: revision.metadata.name)
            return !patch.matches(there)
        }
    }
}

extension AppsV1.ControllerRevision {
    /// A revision of a workload's template, which the workload owns.
    ///
    /// - Parameter hashLabel: The label that has the template's hash.
    init(
        named name: String, of owner: Message, _ template: CoreV1.PodTemplateSpec, _ patch: TemplatePatch,
        number: Int, hashLabel: (key: String, hash: String)
    ) {
        self.init {
            $0.metadata.name = name
            $0.metadata.namespace = owner.objectMeta.namespace
            $0.metadata.labels = template.metadata.labels
            $0.metadata.labels[hashLabel.key] = hashLabel.hash
            $0.metadata.annotations = owner.objectMeta.annotations
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner)]
            $0.data = RawJSON(bytes: patch.bytes)
            $0.revision = number
        }
    }
}

extension MetaV1.ObjectMeta {
    /// Whether two states of an object have the same spec.
    func isSameSpec(as other: Self) -> Bool { uid == other.uid && generation == other.generation }
}

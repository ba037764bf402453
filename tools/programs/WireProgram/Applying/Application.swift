import CommandSupport
import Manifests

/// An apply that has been sent, with what it has done to each object.
struct Application {
    private(set) var submission: Submission
    /// The objects that have not failed, in the order of the files.
    private(set) var objects: [AppliedObject] = []
    /// Nil unless it prunes.
    private(set) var applySet: ApplySet?

    /// - Parameters:
    ///   - compares: Whether the objects are read first, to tell what changes.
    ///   - revise: Is applied to each outcome, with its manifest.
    init(
        of given: PlacedObjects, applySet reference: String, _ settings: WriteSettings, compares: Bool,
        revise: (WriteOutcome, Manifest) -> WriteOutcome = { outcome, _ in outcome }
    ) async throws {
        var placed: PlacedObjects = given
        var settings: WriteSettings = settings
        var applySet: ApplySet?
        if !reference.isEmpty {
            let set = try await ApplySet(reference, of: placed)
            placed.manifests = try placed.manifests.map(set.labeled)
            if !settings.isDryRun { try await set.record(keepingFormer: true) }
            applySet = set
        }
        let manifests: [Manifest] = placed.manifests
        var submission: Submission = placed.submission(settings)
        var origins: [[String]: Manifest.Origin] = [:]
        for (index, manifest) in manifests.enumerated() {
            if let earlier = origins.updateValue(manifest.origin, forKey: manifest.identity.key),
                earlier.file != manifest.origin.file
            {
                submission.warn(["replaces \"\(manifest.identity.name)\" of \(earlier.place)"], about: index)
            }
            submission.warn(manifest.duplicateIssues, about: index)
        }
        let read: [Manifest] = compares ? submission.unsent.map { manifests[$0] } : []
        let outcomes: [WriteOutcome] = try await placed.cluster.current(read)
        var current: [[String]: WriteOutcome] = Dictionary(zip(read.map(\.identity.key), outcomes)) { $1 }
        // Large objects are expensive to send, and a new one is not compared.
        if settings.isDryRun || current.count < read.count || outcomes.contains(where: \.isSuccess) {
            settings.returnsObjects = true
        }
        let writer = ApplyWriter(cluster: placed.cluster, settings: settings)
        await submission.send { writes, receive in
            try await writer.write(writes) { outcomes in receive(outcomes.map { revise($0, manifests[$0.id]) }) }
        }
        self.submission = submission
        self.applySet = applySet
        for (index, outcome) in submission.accepted {
            let key: [String] = manifests[index].identity.key
            objects.append(
                AppliedObject(
                    manifest: manifests[index], before: current[key], after: outcome, manager: settings.fieldManager))
            if !settings.isDryRun { current[key] = outcome }
        }
    }

    /// Returns the objects to prune. There are none if an object has failed.
    func obsolete() async throws -> [Manifest] {
        guard let applySet, submission.hasSucceeded else { return [] }
        return try await applySet.obsolete(after: objects)
    }
}

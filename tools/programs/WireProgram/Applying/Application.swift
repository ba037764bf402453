import CommandSupport
import Manifests
import Wire

/// An apply that has been sent, with what it has done to each object.
struct Application {
    private(set) var submission: Submission
    /// The objects that have not failed, in the order of the files.
    private(set) var objects: [AppliedObject] = []
    /// Nil without `--applyset`.
    private(set) var applySet: ApplySet?
    private let given: PlacedObjects
    private let flags: ApplyFlags

    /// - Parameters:
    ///   - compares: Whether the objects are read first, to tell what changes.
    ///   - replacement: How objects are deleted for `--force`.
    ///   - revise: Is applied to each outcome, with its manifest.
    init(
        of given: PlacedObjects, _ flags: ApplyFlags, _ settings: WriteSettings, compares: Bool,
        replacement: DeletionFlags? = nil,
        revise: (WriteOutcome, Manifest) -> WriteOutcome = { outcome, _ in outcome }
    ) async throws {
        self.given = given
        self.flags = flags
        var placed: PlacedObjects = given
        var settings: WriteSettings = settings
        var applySet: ApplySet?
        if !flags.applyset.isEmpty {
            let set = try await ApplySet(flags.applyset, of: placed)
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
        let serverSide = ApplyWriter(cluster: placed.cluster, settings: settings)
        var rule: ApplyRule = flags.rule
        // A client-side dry run compares the files, and sends nothing.
        if settings.dryRun == .client { rule.mayUseServer = false }
        var clientSide = ClientSideWriter(
            writer: serverSide, rule: rule, replacement: replacement, unusedReads: current)
        // If it prints objects, it prints those of the files.
        let isClientSide: Bool = !flags.isServerSide && !settings.isAtomic && (compares || settings.dryRun != .client)
        await submission.send { writes, receive in
            func finish(_ outcomes: [WriteOutcome]) { receive(outcomes.map { revise($0, manifests[$0.id]) }) }
            if isClientSide {
                try await clientSide.write(writes, receive: finish)
            } else {
                try await serverSide.write(writes, receive: finish)
            }
        }
        for index in clientSide.removedIDs.subtracting(submission.accepted.map(\.index)) {
            submission.warn(["--force has deleted \"\(manifests[index].identity.name)\""], about: index)
        }
        for (index, _) in submission.accepted where isClientSide && !clientSide.serverSideIDs.contains(index) {
            let identity: ObjectIdentity = manifests[index].identity
            guard let before = current[identity.key], rule.isAppliedOnServer(before.metadata) else { continue }
            let warning: String =
                "\"\(identity.name)\" was applied server-side, so it keeps the fields that its file lacks: "
                + "use --server-side to remove them"
            submission.warn([warning], about: index)
        }
        self.submission = submission
        self.applySet = applySet
        for (index, outcome) in submission.accepted {
            let key: [String] = manifests[index].identity.key
            objects.append(
                AppliedObject(
                    manifest: manifests[index], before: current[key], after: outcome,
                    manager: isClientSide && !clientSide.serverSideIDs.contains(index) ? nil : settings.fieldManager))
            if !settings.isDryRun { current[key] = outcome }
        }
    }

    /// The objects without those that a later document defines again.
    var lastVersions: [AppliedObject] {
        var seen: Set<[String]> = []
        return objects.reversed().filter { seen.insert($0.manifest.identity.key).inserted }.reversed()
    }

    /// Returns the objects to prune, and why the search has ended early. There are none if an object or a document has failed.
    func obsolete() async throws -> (objects: [Manifest], denial: String?) {
        guard flags.prune, submission.hasSucceeded, !given.hasForeignDocuments, !objects.isEmpty
        else { return ([], nil) }
        if let applySet { return (try await applySet.obsolete(after: objects), nil) }
        let (candidates, denial) = try await Pruning.candidates(
            of: flags.prunedKinds, matching: flags.objects.selector, near: given)
        let mark: String = "annotation \(FieldTakeover.annotation)"
        return (try Pruning.obsolete(among: candidates, after: objects, mark: mark), denial)
    }
}

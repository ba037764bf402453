import ArgumentParser
import CommandSupport
import Manifests
import OfflineValidation
import Posix
import Wire

/// Sends objects to a cluster in the order of their dependencies, and keeps what became of each.
struct Submission {
    private enum Result: Equatable {
        case unsent, written
        /// The cluster has the new object by itself, or lacks the one to delete.
        case skipped
        /// The dry run of a diff cannot check it, since it has not stored what the object needs.
        case unchecked
        /// The message is empty for the other objects of a rejected atomic batch.
        case rejected(String)
        /// It may have been written.
        case unknown(String)

        var isRejection: Bool { if case .rejected = self { true } else { false } }
    }

    let manifests: [Manifest]
    private let settings: WriteSettings
    private var results: [Result]
    private var successes: [Int: WriteOutcome] = [:]
    /// Why the sending has ended early.
    private var interruption: (any Error)?
    private var warnings: [Int: [String]] = [:]
    /// The line of the first field that the server has rejected.
    private var faultLines: [Int: Int] = [:]
    /// The namespaces and the versions of custom kinds that this submission has created.
    private var newNamespaces: Set<String> = []
    private var newKinds: Set<ObjectIdentity> = []

    /// Sends the objects as they are.
    init(_ manifests: [Manifest], _ settings: WriteSettings) {
        self.manifests = manifests
        self.settings = settings
        results = manifests.map { Self.problem(of: $0, settings.action).map(Result.rejected) ?? .unsent }
    }

    /// Loads objects that may come from another cluster: repairs them for a ``LoadWriter``.
    init(loading manifests: [Manifest], _ settings: WriteSettings) {
        var manifests = manifests
        let repairs = ExportRepair.all(for: manifests)
        for repair in repairs { manifests[repair.index].bytes = Value.map(repair.object).json }
        self.init(manifests, settings)
        for repair in repairs { warnings[repair.index] = repair.warning.map { [$0] } }
        guard settings.fieldValidation != .ignore else { return }
        for index in unsent { warn(manifests[index].duplicateIssues, about: index) }
    }

    private static func problem(of manifest: Manifest, _ action: Cluster.Write.Action) -> String? {
        if action != .create {
            // The request would otherwise be about a collection, or about another object.
            guard !manifest.identity.name.isEmpty else { return "metadata.name is required, and must be a string" }
            for name in [manifest.identity.namespace, manifest.identity.name]
            where name == "." || name == ".." || name.contains("/") {
                return "\"\(name)\" cannot be the name of an object or a namespace"
            }
        }
        if case .delete = action { return nil }
        if manifest.isEncrypted { return Manifest.encryptionProblem }
        guard manifest.bytes.count > Cluster.objectBytesMax else { return nil }
        return "Request entity too large: the object has \(manifest.bytes.count) bytes, and the limit is "
            + "\(Cluster.objectBytesMax)"
    }

    mutating func reject(_ index: Int, _ message: String) { results[index] = .rejected(message) }

    /// Rejects the objects of other namespaces than the one that the user has named.
    mutating func confine(to namespace: String, _ scopes: Scopes) {
        for index in unsent {
            let identity: ObjectIdentity = manifests[index].identity
            guard !["", namespace].contains(identity.namespace), scopes.isNamespaced(identity) != false else {
                continue
            }
            reject(index, manifests[index].namespaceMismatch(namespace))
        }
    }

    var unsent: [Int] { manifests.indices.filter { results[$0] == .unsent } }

    // MARK: Sending

    /// ``report(withSummary:)`` throws the error that has ended it, if any.
    mutating func send(by write: Delivery.Writer) async {
        guard !settings.isAtomic || !hasRejections else { return }
        let unsent: [Int] = unsent
        var stages: [[Int]] = CreationOrder.stages(of: unsent, in: manifests, settings)
        if case .delete = settings.action {
            stages = stages.reversed().map { $0.reversed() }
        } else if settings.isAtomic {
            stages = [CreationOrder.placingOwnersFirst(stages.flatMap { $0 }, in: manifests, settings)]
        }
        let order: [Int] = stages.flatMap { $0 }
        let progress = ProgressBar(total: unsent.count, unit: "objects")
        defer { progress.clear() }
        do {
            for step in settings.isAtomic ? [order] : stages.flatMap(steps(of:)) where !step.isEmpty {
                try await send(step, by: write, progress)
            }
            if case .apply = settings.action { try await repeatRejected(among: order, by: write) }
        } catch let failure as CommandError where failure.status == .unavailable {
            let done: Int = unsent.count { results[$0] != .unsent }
            let text: String = done == 0 ? "\(failure)" : "after \(done) of \(unsent.count) objects: \(failure)"
            interruption = CommandError(.unavailable, text)
        } catch { interruption = error }
    }

    /// Gives the rejected objects one more attempt, one at a time, since what they need may have been written since.
    private mutating func repeatRejected(among order: [Int], by write: Delivery.Writer) async throws {
        guard !settings.isAtomic, !settings.isDryRun, hasRejections, results.contains(.written) else { return }
        // An earlier version of an object must not replace a later one.
        let latest: Set<Int> = Set(Dictionary(order.map { (key(of: $0), $0) }) { max($0, $1) }.values)
        let rejected: [Int] = order.filter { results[$0].isRejection && latest.contains($0) }
        guard !rejected.isEmpty else { return }
        let first: (results: [Result], lines: [Int: Int]) = (results, faultLines)
        for index in rejected { results[index] = .unsent }
        // A webhook that was sent last and does not run yet would hide the reason.
        defer {
            for index in rejected where results[index].isRejection || results[index] == .unsent {
                results[index] = first.results[index]
                faultLines[index] = first.lines[index]
            }
        }
        try await send(rejected, mayOverlap: false, by: write, nil)
    }

    private func key(of index: Int) -> [String] { settings.place(of: manifests[index]).key }

    /// Divides objects so that no retry overtakes a later version of its object, and so that no other kind is sent together
    /// with a namespace, a definition, a quota, a policy or a webhook configuration.
    private func steps(of indices: [Int]) -> [[Int]] {
        func rule(_ index: Int) -> String? {
            let identity: ObjectIdentity = manifests[index].identity
            let isRule = identity.qualifiedKind == "ResourceQuota" || identity.group == "admissionregistration.k8s.io"
            return isRule || CreationOrder(of: identity) <= .definitions ? identity.kind : nil
        }
        var steps: [[Int]] = []
        var keys: Set<[String]> = []
        for index in indices {
            let key: [String] = key(of: index)
            if steps.last?.last.map({ rule($0) == rule(index) }) != true || keys.contains(key) {
                steps.append([])
                keys = []
            }
            if !manifests[index].identity.name.isEmpty { keys.insert(key) }
            steps[steps.count - 1].append(index)
        }
        return steps
    }

    private mutating func send(
        _ indices: [Int], mayOverlap: Bool = true, by write: Delivery.Writer, _ progress: ProgressBar?
    ) async throws {
        let writes: [Cluster.Write] = indices.map {
            Cluster.Write(id: $0, manifest: manifests[$0], action: settings.action, mayOverlap: mayOverlap)
        }
        // What an atomic batch or a dry run defines is not served.
        let soon: Set<ObjectIdentity> = settings.isAtomic || settings.isDryRun ? [] : newKinds
        let earlyIDs: [Int] = indices.filter { soon.contains(manifests[$0].identity.ofKind) }
        var delivery = Delivery(writes, settings, earlyIDs: Set(earlyIDs))
        try await delivery.send(by: write) { outcomes in
            for outcome in outcomes { record(outcome) }
            progress?.advance(by: outcomes.count)
        }
    }

    private mutating func record(_ outcome: WriteOutcome) {
        let index: Int = outcome.id
        let manifest: Manifest = manifests[index]
        warn(outcome.warnings, about: index)
        guard outcome.isSuccess else {
            faultLines[index] = manifest.faultLine(outcome)
            results[index] = result(ofFailure: outcome)
            return
        }
        results[index] = .written
        if settings.returnsMetadata { successes[index] = outcome }
        if case .delete = settings.action { return }
        if CreationOrder(of: manifest.identity) == .namespaces { newNamespaces.insert(manifest.identity.name) }
        if let definition = manifest.definition { newKinds.formUnion(definition.served) }
    }

    private func result(ofFailure outcome: WriteOutcome) -> Result {
        if outcome.isUnknown { return .unknown(outcome.message) }
        if outcome.isSkipped { return .skipped }
        let manifest: Manifest = manifests[outcome.id]
        let advice = manifest.undeclaredField(outcome)?.suggestion.map { " (\($0))" } ?? ""
        let rejection = Result.rejected(outcome.message + advice)
        guard !settings.isAtomic else { return outcome.code == 424 ? .rejected("") : rejection }
        if case .delete(let deletion) = settings.action, outcome.isMissing, deletion.ignoresMissing { return .skipped }
        let lacksNewObject: Bool =
            outcome.lacksNamespace
            ? newNamespaces.contains(settings.namespace(of: manifest)) : newKinds.contains(manifest.identity.ofKind)
        guard settings.isDryRun, outcome.code == 404, lacksNewObject else { return rejection }
        if settings.acceptsUnchecked { return .unchecked }
        return .rejected(
            "not checked, because a dry run does not create its \(outcome.lacksNamespace ? "namespace" : "definition"): "
                + "create that first, or use `martlet-wire validate`")
    }

    mutating func warn(_ texts: [String], about index: Int) {
        for text in texts where warnings[index]?.contains(text) != true { warnings[index, default: []].append(text) }
    }

    // MARK: Results

    /// The objects that are written, or that a diff cannot check, in the order of the files.
    var accepted: [(index: Int, outcome: WriteOutcome?)] {
        manifests.indices.filter { results[$0] == .written || results[$0] == .unchecked }.map { ($0, successes[$0]) }
    }

    var hasSucceeded: Bool { interruption == nil && !hasRejections && unknownCount == 0 }

    /// Prints the warnings and the rejections.
    ///
    /// - Parameter withSummary: If false, the summary is printed only if an object has failed or is not checked.
    /// - Throws: What has ended the sending, or `ExitCode.failure` if an object was rejected or its outcome is unknown.
    func report(withSummary: Bool = false) throws {
        for line in messages { LogOutput.writeLine(line) }
        if let interruption { throw interruption }
        if withSummary || !hasSucceeded || results.contains(.unchecked) { LogOutput.writeLine(summary) }
        guard hasSucceeded else { throw ExitCode.failure }
    }

    var hasRejections: Bool { results.contains(where: \.isRejection) }
    var unknownCount: Int { results.count { if case .unknown = $0 { true } else { false } } }

    /// The warnings and the rejections, in the order of the files.
    var messages: [String] {
        manifests.indices.flatMap { index in
            let manifest: Manifest = manifests[index]
            var origin: Manifest.Origin = manifest.origin
            let texts: [String] = warnings[index, default: []].map {
                "\(origin.place): \(manifest.identity.kind): warning: \(manifest.located($0))"
            }
            if case .unknown(let message) = results[index] {
                let remedy: String = "check the object before you send it again"
                return texts + ["\(origin.place): \(manifest.identity.kind): unknown outcome: \(message) (\(remedy))"]
            }
            guard case .rejected(let message) = results[index], !message.isEmpty else { return texts }
            origin.line = faultLines[index] ?? origin.line
            return texts + ["\(origin.place): \(manifest.identity.kind): \(message)"]
        }
    }

    var summary: String {
        func count(_ result: Result) -> Int { results.count { $0 == result } }
        let verb: String =
            switch settings.action {
            case .create: "created"
            case .delete: "deleted"
            case .apply, .patch, .read: "applied"
            }
        var text = "\(count(.written)) of \(results.count) objects \(verb)"
        if settings.isDryRun { text += " (dry run)" }
        if unknownCount > 0 { text += "; \(unknownCount) may have been written" }
        if count(.skipped) > 0 {
            text +=
                "; \(count(.skipped)) "
                + (settings.action == .create ? "skipped, which every cluster has" : "not found")
        }
        if count(.unchecked) > 0 {
            text += "; \(count(.unchecked)) not checked, since a dry run does not create their namespace or definition"
            text += " (`validate` checks them)"
        }
        return text
    }
}

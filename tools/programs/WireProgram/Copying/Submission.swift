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
        /// The cluster has the object by itself.
        case present
        /// A dry run cannot check it, since it has not stored what the object needs.
        case unchecked
        /// The message is empty for the other objects of a rejected atomic batch.
        case rejected(String)
        /// It may have been written.
        case unknown(String)
    }

    private var manifests: [Manifest]
    private let settings: WriteSettings
    private var results: [Result]
    private var warnings: [Int: [String]] = [:]
    /// The line of the first field that the server has rejected.
    private var faultLines: [Int: Int] = [:]
    /// The namespaces and the qualified custom kinds that this submission has created.
    private var newNamespaces: Set<String> = []
    private var newKinds: Set<String> = []
    /// The objects of which an attempt may have taken effect.
    private var doubtful: Set<Int> = []
    private var skipsStandardObjects: Bool = false

    /// A new definition is served after a moment, a busy server asks for a retry, and a server restarts. This is how long
    /// the objects are sent again while none of them gets its result.
    private static let retryDurationMax: Duration = .seconds(60)
    private static let firstPause: Duration = .milliseconds(100)
    private static let pauseMax: Duration = .seconds(1)

    /// Sends the objects as they are.
    init(_ manifests: [Manifest], _ settings: WriteSettings) {
        self.manifests = manifests
        self.settings = settings
        results = manifests.map { manifest in
            if manifest.isEncrypted { return .rejected(Manifest.encryptionProblem) }
            guard manifest.bytes.count > Cluster.objectBytesMax else { return .unsent }
            return .rejected(
                "Request entity too large: the object has \(manifest.bytes.count) bytes, and the limit is "
                    + "\(Cluster.objectBytesMax)")
        }
    }

    /// Loads objects that may come from another cluster: repairs them, and skips what every cluster has.
    ///
    /// - Parameter isNamespaceNamed: Whether the user has named the namespace of the settings, so that an object of
    ///   another one is an issue like a duplicate field.
    init(_ manifests: [Manifest], _ settings: WriteSettings, isNamespaceNamed: Bool) {
        var manifests = manifests
        let repairs = ExportRepair.all(for: manifests)
        for repair in repairs { manifests[repair.index].bytes = Value.map(repair.object).json }
        self.init(manifests, settings)
        skipsStandardObjects = true
        for repair in repairs { warnings[repair.index] = repair.warning.map { [$0] } }
        for (index, manifest) in manifests.enumerated() where results[index] == .unsent {
            let identity: ObjectIdentity = manifest.identity
            var issues: [String] = manifest.duplicateIssues
            if isNamespaceNamed, !identity.namespace.isEmpty, identity.namespace != settings.namespace,
                Schema.kind(identity.apiVersion, identity.kind)?.resource?.isNamespaced != false
            {
                issues.append(manifest.namespaceMismatch(settings.namespace))
            }
            if !issues.isEmpty, settings.fieldValidation == .strict {
                reject(index, issues.map(manifest.located).joined(separator: ", "))
            } else if settings.fieldValidation == .warn {
                warn(issues, about: index)
            }
        }
    }

    mutating func reject(_ index: Int, _ message: String) { results[index] = .rejected(message) }

    // MARK: Sending

    /// As ``Cluster/write(_:_:receive:)``.
    typealias Writer = ([Cluster.Write], _ receive: ([WriteOutcome]) -> Void) async throws -> Void

    /// Also prints the messages and the summary.
    ///
    /// - Throws: `ExitCode.failure` if an object was rejected, or its outcome is unknown.
    mutating func sendAndReport(by write: Writer) async throws {
        do {
            defer { for line in messages { LogOutput.writeLine(line) } }
            try await send(by: write)
        }
        LogOutput.writeLine(summary)
        if hasRejections || unknownCount > 0 { throw ExitCode.failure }
    }

    mutating func send(by write: Writer) async throws {
        guard !settings.isAtomic || !hasRejections else { return }
        let unsent: [Int] = manifests.indices.filter { results[$0] == .unsent }
        let stages = CreationOrder.stages(of: unsent, in: manifests, settings)
        let progress = ProgressBar(total: unsent.count, unit: "objects")
        defer { progress.clear() }
        do {
            for stage in settings.isAtomic ? [stages.flatMap { $0 }] : stages.flatMap(steps(of:)).flatMap(rounds(of:)) {
                try await send(stage, by: write, progress)
            }
        } catch let failure as CommandError where failure.status == .unavailable {
            let done: Int = unsent.count { results[$0] != .unsent }
            let unknown: Int = doubtful.count { results[$0] == .unsent }
            var text: String = done == 0 ? "\(failure)" : "after \(done) of \(unsent.count) objects: \(failure)"
            if unknown > 0 { text += "; \(unknown) objects without a result may have been written" }
            throw CommandError(.unavailable, text)
        }
    }

    /// Divides objects so that no other kind is sent together with a quota, a policy or a webhook configuration.
    private func steps(of indices: [Int]) -> [[Int]] {
        func rule(_ index: Int) -> String? {
            let identity: ObjectIdentity = manifests[index].identity
            let isRule = identity.qualifiedKind == "ResourceQuota" || identity.group == "admissionregistration.k8s.io"
            return isRule ? identity.kind : nil
        }
        var steps: [[Int]] = []
        for index in indices {
            if steps.last?.last.map({ rule($0) == rule(index) }) != true { steps.append([]) }
            steps[steps.count - 1].append(index)
        }
        return steps
    }

    /// Divides objects so that each round has only one version of each. A retry then cannot overtake a later version.
    private func rounds(of indices: [Int]) -> [[Int]] {
        var rounds: [[Int]] = []
        var counts: [[String]: Int] = [:]
        for index in indices {
            let identity: ObjectIdentity = manifests[index].identity
            var round: Int = 0
            if !identity.name.isEmpty {
                let isNamespaced: Bool =
                    Schema.kind(identity.apiVersion, identity.kind)?.resource?.isNamespaced != false
                let namespace: String = settings.namespace(of: manifests[index])
                let key: [String] = [identity.qualifiedKind, isNamespaced ? namespace : "", identity.name]
                round = counts[key, default: 0]
                counts[key] = round + 1
            }
            if round == rounds.count { rounds.append([]) }
            rounds[round].append(index)
        }
        return rounds
    }

    private mutating func send(_ indices: [Int], by write: Writer, _ progress: ProgressBar) async throws {
        var waiting: [Int] = indices
        var pause: Duration = Self.firstPause
        var deadline: ContinuousClock.Instant?
        while true {
            let isLast: Bool = deadline.map { $0 <= .now } ?? false
            var asked: Duration = .zero
            var later: [Int: WriteOutcome] = [:]
            var lost: LostConnection?
            let writes = waiting.map {
                Cluster.Write(
                    id: $0, manifest: manifests[$0], action: settings.action, isDoubtful: doubtful.contains($0))
            }
            do {
                try await write(writes) { outcomes in
                    let isPostponed: Bool = settings.isAtomic && outcomes.contains(where: isTemporary)
                    for outcome in outcomes where manifests.indices.contains(outcome.id) {
                        if outcome.isUnknown, !settings.isDryRun { doubtful.insert(outcome.id) }
                        if isPostponed || isTemporary(outcome) {
                            later[outcome.id] = outcome
                            asked = max(asked, .seconds(min(outcome.retryAfterSeconds, 60)))
                        } else {
                            record(outcome)
                            progress.advance(by: 1)
                        }
                    }
                }
            } catch let error as LostConnection { lost = error }
            if let lost, !settings.isDryRun {
                for id in lost.sentIDs where results[id] == .unsent && later[id] == nil {
                    doubtful.insert(id)
                    if !lost.areCreatesRecorded { results[id] = .unknown("\(lost.failure)") }
                }
            }
            let left: [Int] = waiting.filter { results[$0] == .unsent }
            guard !left.isEmpty else { return }
            if left.count < waiting.count || deadline == nil {
                deadline = .now + Self.retryDurationMax
                pause = Self.firstPause
            } else if isLast {
                if let lost { throw lost.failure }
                guard later.count == left.count else {
                    throw CommandError(.unavailable, "the server has left objects without a result")
                }
                for outcome in later.values { record(outcome) }
                return
            }
            if !settings.isAtomic { waiting = left }
            try await Task.sleep(for: max(pause, asked))
            pause = min(pause * 2, Self.pauseMax)
        }
    }

    private func isTemporary(_ outcome: WriteOutcome) -> Bool {
        guard !outcome.isSuccess else { return false }
        let isOfNewKind: Bool = newKinds.contains(manifests[outcome.id].identity.qualifiedKind)
        // What an atomic batch or a dry run defines is not served.
        let isServedSoon: Bool = isOfNewKind && !settings.isAtomic && !settings.isDryRun
        return outcome.retryAfterSeconds > 0
            || isServedSoon && outcome.code == 404 && !outcome.lacksNamespace
    }

    private mutating func record(_ outcome: WriteOutcome) {
        let index: Int = outcome.id
        let manifest: Manifest = manifests[index]
        warn(outcome.warnings, about: index)
        guard outcome.isSuccess else {
            faultLines[index] = manifest.faultLine(outcome)
            let last: Result = result(ofFailure: outcome)
            // No rejection proves that an earlier attempt had no effect: its object may be deleted by now.
            results[index] = doubtful.contains(index) && last != .present ? .unknown(outcome.message) : last
            return
        }
        results[index] = .written
        switch CreationOrder(of: manifest.identity) {
        case .namespaces: newNamespaces.insert(manifest.identity.name)
        case .definitions:
            guard let spec = manifest.content?.map("spec") else { break }
            newKinds.insert("\(spec.text("names", "kind")).\(spec.text("group"))")
        default: break
        }
    }

    private mutating func result(ofFailure outcome: WriteOutcome) -> Result {
        let manifest: Manifest = manifests[outcome.id]
        let advice = manifest.undeclaredField(outcome)?.suggestion.map { " (\($0))" } ?? ""
        let rejection = Result.rejected(outcome.message + advice)
        guard !settings.isAtomic else { return outcome.code == 424 ? .rejected("") : rejection }
        let namespace: String = settings.namespace(of: manifest)
        if settings.isDryRun, outcome.code == 404 {
            if outcome.lacksNamespace
                ? newNamespaces.contains(namespace) : newKinds.contains(manifest.identity.qualifiedKind)
            {
                return .unchecked
            }
        }
        // Kubernetes allocates the address of a Service before it checks the name.
        // The Service `kubernetes` exists even if its address is outside the Service CIDR.
        let hasAddressInUse: Bool =
            outcome.message.contains("failed to allocate IP")
            && (manifest.identity.name == "kubernetes" || outcome.message.contains("already allocated"))
        let isTaken: Bool = outcome.reason == "AlreadyExists" || hasAddressInUse
        guard skipsStandardObjects, isTaken, let object = manifest.content else { return rejection }
        switch StandardObjects.match(object, in: namespace) {
        case nil: return rejection
        case .unchanged: return .present
        case .customized:
            warn(
                [
                    "the cluster keeps its own \"\(manifest.identity.name)\": use `apply --field-manager export --force-conflicts` to change it"
                ], about: outcome.id
            )
            return .present
        }
    }

    mutating func warn(_ texts: [String], about index: Int) {
        for text in texts where warnings[index]?.contains(text) != true { warnings[index, default: []].append(text) }
    }

    // MARK: Results

    var hasRejections: Bool { results.contains { if case .rejected = $0 { true } else { false } } }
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
                return texts + ["\(origin.place): \(manifest.identity.kind): unknown outcome: \(message)"]
            }
            guard case .rejected(let message) = results[index], !message.isEmpty else { return texts }
            origin.line = faultLines[index] ?? origin.line
            return texts + ["\(origin.place): \(manifest.identity.kind): \(message)"]
        }
    }

    var summary: String {
        func count(_ result: Result) -> Int { results.count { $0 == result } }
        var text = "\(count(.written)) of \(results.count) objects \(settings.applies ? "applied" : "created")"
        if settings.isDryRun { text += " (dry run)" }
        if unknownCount > 0 { text += "; \(unknownCount) may have been written" }
        if count(.present) > 0 { text += "; \(count(.present)) skipped, which every cluster has" }
        if count(.unchecked) > 0 {
            text += "; \(count(.unchecked)) not checked, since a dry run does not create their namespace or definition"
            text += " (`validate` checks them)"
        }
        return text
    }
}

import Crashes
internal import Glibc
public import SchedulerEngine

/// Finds strategies in a directory. The file of strategy ID is `libmartlet-ID.so`.
public struct PluginLoader: Sendable {
    /// The strategies that come with Martlet.
    static let included: Set = ["spread", "bin-packing", "affinity"]

    public let directory: String
    /// Has the included strategies that `directory` lacks.
    private let includedDirectory: String?
    private let worker: WorkerProgram?

    /// - Parameter worker: For strategies that did not come with Martlet; nil to run all in this process.
    public init(directory: String, includedDirectory: String? = nil, worker: WorkerProgram? = nil) {
        self.directory = directory
        self.includedDirectory = includedDirectory
        self.worker = worker
    }

    /// Loads a strategy. One that did not come with Martlet gets a confined process of its own.
    ///
    /// - Parameter prepare: Called before any code of the library runs in this process.
    public func loadContained(
        _ id: String, config: [UInt8]? = nil,
        prepare: (_ sha256: String) throws(PluginRefusal) -> Void = { _ in }
    ) throws(PluginRefusal) -> any PluginStrategy {
        guard let worker, !Self.included.contains(id) else { return try load(id, config: config, prepare: prepare) }
        return try WorkerStrategy(id, directory: directory, config: config ?? Array("{}".utf8), program: worker)
    }

    /// Loads, validates and tests a strategy in this process. Takes milliseconds, and may be called on any thread.
    ///
    /// - Parameters:
    ///   - config: JSON for the strategy; nil for `{}`.
    ///   - prepare: Called with the SHA-256 of the library's file, before any code of the library runs.
    public func load(
        _ id: String, config: [UInt8]? = nil,
        prepare: (_ sha256: String) throws(PluginRefusal) -> Void = { _ in }
    ) throws(PluginRefusal) -> LoadedStrategy {
        try Activity.run(strategy: id) {
            Result { () throws(PluginRefusal) in
                let file = try file(of: id)
                try prepare(file.sha256)
                return try LoadedStrategy(try PluginImage.load(file, as: id), config: config ?? Array("{}".utf8))
            }
        }.get()
    }

    /// Whether ``tryContained(_:config:on:clock:)`` runs a strategy.
    public static func needsTrial(_ id: String) -> Bool { !included.contains(id) }

    /// Runs a strategy in a process of its own, if it did not come with Martlet: on generated clusters, and on a copy
    /// of the real one.
    ///
    /// - Parameter clock: Time since any fixed moment.
    /// - Throws: If it crashes, does not answer or places no pod. Other faults are those of ``load(_:config:prepare:)``.
    public func tryContained(
        _ id: String, config: [UInt8]? = nil, on cluster: ClusterContents? = nil, clock: @escaping () -> Duration
    ) throws(PluginRefusal) {
        guard worker != nil, Self.needsTrial(id) else { return }
        let strategy = try loadContained(id, config: config)
        let trial = StrategyTrial(strategy, clock: clock)
        let placed: Int? = cluster.map(trial.run(on:))
        let report: StrategyTrial.Report = trial.run()
        if let fault = strategy.fault {
            throw PluginRefusal(
                id: id,
                reason: "strategy \(id) \(fault) when it is tried, so it is not used; "
                    + "choose another strategy, or install a library that works", triedDigest: strategy.sha256)
        }
        // It may be made for nodes or pods that only one of the two clusters has, or for details, which both may lack.
        guard report.placesNothing, placed ?? 0 == 0, !strategy.readsDetails else { return }
        var refusal: PluginRefusal = .placesNothing(id)
        refusal.triedDigest = strategy.sha256
        throw refusal
    }

    /// Returns the SHA-256 of a strategy's library, without loading it.
    public func digest(of id: String) throws(PluginRefusal) -> String { try file(of: id).sha256 }

    func path(of id: String) -> String {
        let own = "\(directory)/libmartlet-\(id).so"
        guard let includedDirectory, Self.included.contains(id), unsafe access(own, F_OK) != 0 else { return own }
        return "\(includedDirectory)/libmartlet-\(id).so"
    }

    func file(of id: String) throws(PluginRefusal) -> PluginFile {
        guard Self.isValid(id) else {
            throw PluginRefusal(
                id: id,
                reason: "a strategy's name is made of at most 63 "
                    + "lower-case letters, digits and hyphens")
        }
        let path = path(of: id)
        guard unsafe access(path, F_OK) == 0 else {
            let known = available().joined(separator: ", ")
            let others = Self.included.subtracting(available()).sorted().joined(separator: ", ")
            let hint = others.isEmpty || Self.included.contains(id) ? "" : "; Martlet includes \(others)"
            throw PluginRefusal(
                id: id,
                reason: "there is no strategy \(id) in \(directory)"
                    + (known.isEmpty ? ", which has none" : ", which has \(known)") + hint)
        }
        return try PluginFile(path: path, id: id)
    }

    /// Returns the sorted ids of the libraries, without loading them.
    public func available() -> [String] {
        let installed: [String] = Self.included.filter { unsafe access(path(of: $0), F_OK) == 0 }
        return Set(installed + ids(in: directory)).sorted()
    }

    private func ids(in directory: String) -> [String] {
        guard let stream = unsafe opendir(directory) else { return [] }
        defer { unsafe _ = closedir(stream) }
        var ids: [String] = []
        while let entry = unsafe readdir(stream) {
            let name = unsafe withUnsafePointer(to: entry.pointee.d_name) { name in
                unsafe name.withMemoryRebound(to: CChar.self, capacity: 256) {
                    unsafe String(cString: $0)
                }
            }
            guard name.hasPrefix("libmartlet-"), name.hasSuffix(".so") else { continue }
            let id = String(name.dropFirst(11).dropLast(3))
            if Self.isValid(id) { ids.append(id) }
        }
        return ids
    }

    /// Whether a strategy may have this name.
    public static func isValid(_ id: String) -> Bool {
        let allowed = Set("abcdefghijklmnopqrstuvwxyz0123456789-")
        return (1...63).contains(id.utf8.count) && id.allSatisfy(allowed.contains)
            && !id.hasPrefix("-") && !id.hasSuffix("-")
    }
}

internal import CSchedulerABI
internal import SchedulerEngine
internal import Threads

/// A strategy in a confined process of its own. If it crashes, hangs or leaks, only that process ends.
@safe final class WorkerStrategy: PluginStrategy, @unchecked Sendable {
    /// Time limit for starting the process, loading the library, and its self-test.
    static let startMax = Duration.seconds(5)
    /// Time limit for one call. The next pod waits for less than a second.
    static let callDurationMax = Duration.milliseconds(750)

    let id: String
    let isConfigured: Bool
    let isContained = true
    private let directory: String
    private let config: [UInt8]
    private let program: WorkerProgram
    private let facts: WorkerReport.Facts
    private let shared: SharedInput
    private let connection: WorkerConnection

    var fault: String? { connection.fault }
    var chargedTime: Duration? { connection.timer.charged }
    var version: String { facts.version }
    var sha256: String { facts.sha256 }
    var weights: ScoreWeights? { facts.weights }
    var reads: UInt64 { facts.reads }
    var narrows: Bool { facts.narrows }
    var orders: Bool { facts.orders }
    var scoresDevices: Bool { facts.scoresDevices }
    var labelKeys: LabelKeys { facts.labelKeys }

    /// Starts the process, which loads the library, creates an instance and runs its self-test.
    init(_ id: String, directory: String, config: [UInt8], program: WorkerProgram) throws(PluginRefusal) {
        self.id = id
        self.directory = directory
        self.config = config
        self.program = program
        isConfigured = config != Array("{}".utf8)
        let file = try PluginLoader(directory: directory).file(of: id)
        let connection = try WorkerConnection(id, directory: directory, program: program)
        let call = unsafe SharedMemory.Call(dataCount: config.count)
        unsafe connection.memory.write(config, bytes: config.count, at: call.data)
        connection.memory.call = call
        let response = connection.perform(.create, within: Self.startMax)
        let report = Self.report(of: response, in: connection.memory, from: id)
        guard let response, let facts = report.facts else {
            let fault: String = connection.fault ?? "can't be created"
            throw PluginRefusal(id: id, reason: report.refusal ?? "strategy \(id) \(fault), so it is not used")
        }
        guard facts.sha256 == file.sha256 else {
            throw PluginRefusal(
                id: id,
                reason: "strategy \(id) was replaced while it was loaded: select another strategy and then this one")
        }
        self.facts = facts
        shared = SharedInput(connection.memory, remoteBase: response.address)
        self.connection = connection
    }

    deinit {
        // Decisions do not wait for `destroy`. Without a thread, the process is only killed.
        _ = startThread { [connection, id] in
            let response = connection.perform(.destroy, within: WorkerStrategy.callDurationMax)
            _ = WorkerStrategy.report(of: response, in: connection.memory, from: id)
        }
    }

    func restarted() throws(PluginRefusal) -> any PluginStrategy {
        let new = try WorkerStrategy(id, directory: directory, config: config, program: program)
        // The engine has built its inputs for these facts.
        guard new.facts == facts else { throw PluginRefusal(id: id, reason: "its library has changed") }
        return new
    }

    // MARK: Calls

    func score(_ input: StrategyInput) -> Bool {
        let dirty: [UInt32]? = facts.rescores ? input.dirty : nil
        guard unsafe compute(.score, about: input, dirty: dirty, into: input.scores, count: input.nodeCount) != nil
        else {
            return false
        }
        unsafe input.pod.pointee.notes.update(from: connection.memory.array(at: shared.notes), count: input.nodeCount)
        return true
    }

    func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        unsafe compute(.narrow, about: input, into: feasible, count: input.nodeCount) != nil
    }

    func scoreDevices(
        on node: Int, count: Int, _ input: StrategyInput, into scores: UnsafeMutablePointer<Int32>
    ) -> Bool { unsafe compute(.scoreDevices, about: input, node: node, into: scores, count: count) != nil }

    func order(_ pods: WaitingPods, into order: UnsafeMutablePointer<UInt32>) -> Bool {
        let call = unsafe SharedMemory.Call(
            nodes: pods.nodes, pods: pods.pods, podCount: pods.count, dataCount: pods.count)
        return unsafe compute(.order, call, pods.changes, into: order) != nil
    }

    func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? {
        guard facts.explains else { return nil }
        return unsafe compute(.explain, about: input, node: node, into: input.scores, count: 0)?.parts
    }

    private func compute<Element: BitwiseCopyable>(
        _ function: WorkerConnection.Function, about input: StrategyInput, node: Int = 0, dirty: [UInt32]? = nil,
        into result: UnsafeMutablePointer<Element>, count: Int
    ) -> WorkerReport? {
        var pod: UnsafePointer<martlet_pod>? = unsafe input.pod
        return unsafe withUnsafePointer(to: &pod) { pods in
            unsafe (dirty ?? []).withUnsafeBufferPointer { nodes in
                let call = unsafe SharedMemory.Call(
                    nodes: input.nodes, pods: pods, podCount: 1, dirty: dirty == nil ? nil : nodes.baseAddress,
                    dirtyCount: nodes.count, node: node, dataCount: count)
                return unsafe compute(function, call, input.changes, into: result)
            }
        }
    }

    /// Returns nil if the call has failed.
    private func compute<Element: BitwiseCopyable>(
        _ function: WorkerConnection.Function, _ call: SharedMemory.Call, _ changes: NodeChanges?,
        into result: UnsafeMutablePointer<Element>
    ) -> WorkerReport? {
        let memory = connection.memory
        let bytes = call.dataCount * MemoryLayout<Element>.stride
        guard fault == nil, let output = shared.write(call, changes: changes, outputBytes: bytes) else { return nil }
        // The strategy may change only some elements.
        unsafe memory.write(result, bytes: bytes, at: output)
        let response = connection.perform(function, within: Self.callDurationMax)
        let report = Self.report(of: response, in: memory, from: id)
        guard response?.result == MARTLET_OK else { return nil }
        unsafe result.update(from: memory.array(at: output), count: call.dataCount)
        return report
    }

    /// Reads a report, and passes its log lines and counters on.
    private static func report(of response: WorkerConnection.Response?, in memory: SharedMemory, from id: String)
        -> WorkerReport
    {
        guard let response, response.textCount > 0 else { return WorkerReport() }
        let report = WorkerReport(memory.readText(count: Int(response.textCount)))
        for line in report.log { HostServices.shared.log(line.level, line.text, id) }
        for (name, amount) in report.counters {
            HostServices.shared.add(amount, to: HostServices.Counter(strategy: id, name: name))
        }
        return report
    }
}

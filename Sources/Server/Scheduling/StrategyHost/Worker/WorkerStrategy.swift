internal import CSchedulerABI
internal import Glibc
internal import SchedulerEngine

/// A started process that runs ``StrategyWorker``.
public protocol WorkerProcess: Sendable {
    /// Ends the process if it still runs, and waits for that.
    ///
    /// - Returns: Its exit status; 128 and the signal's number if a signal ended it.
    func end() -> Int32
}

/// Starts processes for strategies.
public struct WorkerProgram: Sendable {
    let start: @Sendable (_ directory: String, _ id: String, _ files: [Int32]) throws -> any WorkerProcess

    /// - Parameter start: Starts a process that calls ``StrategyWorker/run(directory:id:)`` with these arguments. The
    ///   files become its descriptors from 0 on.
    public init(
        _ start: @escaping @Sendable (_ directory: String, _ id: String, _ files: [Int32]) throws -> any WorkerProcess
    ) {
        self.start = start
    }
}

/// A strategy in a process of its own. If it crashes or hangs, only that process ends.
///
/// The input of each call is copied to shared memory, which takes some 50 microseconds for 5,000 nodes.
@safe final class WorkerStrategy: PluginStrategy, @unchecked Sendable {
    /// How long it may take to start the process and to load the library.
    static let startMax = Duration.seconds(30)
    /// Time limit for one call.
    static let callDurationMax = Duration.seconds(1)

    /// A message in either direction: a request has the function's number, a response the result.
    struct Message {
        var number: Int32
        /// Size of the text in the shared memory.
        var textCount: Int32 = 0
    }

    let id: String
    let isConfigured: Bool
    let isContained = true
    private(set) var fault: String?
    private(set) var facts = WorkerReport.Facts()
    private let memory: SharedMemory
    private let process: any WorkerProcess
    private let socket: Int32

    var version: String { facts.version }
    var sha256: String { facts.sha256 }
    var weights: ScoreWeights? { facts.weights }
    var reads: UInt64 { facts.reads }
    var narrows: Bool { facts.narrows }
    var orders: Bool { facts.orders }
    var scoresDevices: Bool { facts.scoresDevices }
    var labelKeys: LabelKeys { facts.labelKeys }

    /// Starts the process, which loads the library, creates an instance and runs its self-test.
    init(
        _ id: String, directory: String, config: [UInt8], program: WorkerProgram
    ) throws(PluginRefusal) {
        func refuse(_ why: String) -> PluginRefusal {
            PluginRefusal(id: id, reason: "strategy \(id) can't have a process of its own: \(why)")
        }
        (self.id, isConfigured) = (id, config != Array("{}".utf8))
        guard let memory = SharedMemory() else { throw refuse(PluginFile.describe(errno)) }
        var sockets: [Int32] = [-1, -1]
        let type = Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue)
        guard unsafe socketpair(AF_UNIX, type, 0, &sockets) == 0 else { throw refuse(PluginFile.describe(errno)) }
        do { process = try program.start(directory, id, [sockets[1], memory.descriptor]) } catch {
            for socket in sockets { close(socket) }
            throw refuse("\(error)")
        }
        // With it open here, the end of the process would not close the connection.
        close(sockets[1])
        (self.memory, socket) = (memory, sockets[0])
        if create(config) { return }
        throw PluginRefusal(
            id: id, reason: refusal ?? "strategy \(id) \(fault ?? "can't be created"), so it is not used")
    }

    deinit {
        close(socket)
        if fault == nil { _ = process.end() }
    }

    private var refusal: String?

    private func create(_ config: [UInt8]) -> Bool {
        memory.clear()
        guard let offset = memory.reserve(bytes: config.count) else { return false }
        unsafe memory.array(at: offset).initialize(from: config, count: config.count)
        var call = SharedMemory.Call()
        (call.data, call.dataCount) = (offset, config.count)
        memory.call = call
        return perform(.create, within: Self.startMax)
    }

    // MARK: Calls

    func score(_ input: StrategyInput) -> Bool { unsafe score(input, into: input.scores, notes: input.scores) }

    func score(
        _ input: StrategyInput, into scores: UnsafeMutablePointer<Int32>, notes: UnsafeMutablePointer<Int32>
    ) -> Bool { unsafe compute(.score, about: input, into: scores, count: input.nodeCount) }

    func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        unsafe compute(.narrow, about: input, into: feasible, count: input.nodeCount)
    }

    func scoreDevices(
        on node: Int, count: Int, _ input: StrategyInput, into scores: UnsafeMutablePointer<Int32>
    ) -> Bool { unsafe compute(.scoreDevices, about: input, node: node, into: scores, count: count) }

    func order(_ pods: WaitingPods, into order: UnsafeMutablePointer<UInt32>) -> Bool {
        let call = unsafe SharedMemory.Call(nodes: pods.nodes, pods: pods.pods, podCount: pods.count)
        return unsafe compute(.order, call, into: order, count: pods.count)
    }

    /// Explanations name the parts of a score only for strategies in this process.
    func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? { nil }

    private func compute<Element: BitwiseCopyable>(
        _ function: SharedMemory.Call.Function, about input: StrategyInput, node: Int = 0,
        into result: UnsafeMutablePointer<Element>, count: Int
    ) -> Bool {
        var pod: UnsafePointer<martlet_pod>? = unsafe input.pod
        return unsafe withUnsafePointer(to: &pod) { pods in
            let call = unsafe SharedMemory.Call(nodes: input.nodes, pods: pods, podCount: 1, node: node)
            return unsafe compute(function, call, into: result, count: count)
        }
    }

    private func compute<Element: BitwiseCopyable>(
        _ function: SharedMemory.Call.Function, _ call: SharedMemory.Call, into result: UnsafeMutablePointer<Element>,
        count: Int
    ) -> Bool {
        var call = call
        call.function = function.rawValue
        call.dataCount = count
        // Arrays over nodes have room for the stride.
        let capacity = max(count, Int(unsafe call.nodes?.pointee.node_stride ?? 0))
        guard fault == nil, let offset = memory.write(call, outputBytes: capacity * MemoryLayout<Element>.stride) else {
            return false
        }
        let output: UnsafeMutablePointer<Element> = unsafe memory.array(at: offset)
        // The strategy may change only some elements.
        unsafe output.update(from: result, count: count)
        guard perform(function, within: Self.callDurationMax) else { return false }
        unsafe result.update(from: output, count: count)
        return true
    }

    private func perform(_ function: SharedMemory.Call.Function, within limit: Duration) -> Bool {
        guard fault == nil else { return false }
        var request = Message(number: function.rawValue)
        var response = Message(number: MARTLET_FAILED)
        let size = MemoryLayout<Message>.size
        // A process that has ended has closed its socket.
        guard unsafe send(socket, &request, size, Int32(MSG_NOSIGNAL)) == size, isReadable(within: limit),
            unsafe recv(socket, &response, size, 0) == size
        else {
            end()
            return false
        }
        apply(WorkerReport(memory.readText(count: Int(response.textCount))))
        return response.number == MARTLET_OK
    }

    private func isReadable(within limit: Duration) -> Bool {
        var waiting = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        let milliseconds = Int32(limit / .milliseconds(1))
        while true {
            let count = unsafe poll(&waiting, 1, milliseconds)
            if count < 0, errno == EINTR { continue }
            if count == 0 { fault = "does not answer" }
            return count > 0
        }
    }

    private func end() {
        let status = process.end()
        fault = fault ?? (status > 128 ? "crashes with signal \(status - 128)" : "ends its process")
    }

    private func apply(_ report: WorkerReport) {
        // The engine relies on facts that never change.
        if facts.sha256.isEmpty { facts = report.facts ?? facts }
        refusal = report.refusal
        for line in report.log { HostServices.shared.log(line.level, line.text, id) }
        for (name, amount) in report.counters {
            HostServices.shared.add(amount, to: HostServices.Counter(strategy: id, name: name))
        }
    }
}

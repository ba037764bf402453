internal import CSandbox
internal import CSchedulerABI
internal import Glibc
internal import SchedulerEngine
internal import Synchronization

/// Runs one strategy for a server, which calls it through a socket and shared memory.
public struct StrategyWorker {
    /// The first arguments of a worker process. The plugin directory and the strategy's name follow.
    public static let command: [String] = ["scheduler", "worker"]

    private let sandbox: Sandbox
    private let memory: SharedMemory
    private var strategy: LoadedStrategy?

    /// Executes calls until the server closes the socket. Call this before the process has a second thread.
    ///
    /// Expects the socket as descriptor 0 and the memory as descriptor 1.
    ///
    /// - Returns: false if there is no server.
    public static func run(arguments: [String]) -> Bool {
        sandbox_prepare_streams()
        guard arguments.count == command.count + 2, let memory = SharedMemory(descriptor: 1) else { return false }
        // What a strategy reads and prints must not be mixed with requests and responses.
        let socket = fcntl(0, F_DUPFD_CLOEXEC, 3)
        let nothing = unsafe open("/dev/null", O_RDONLY | O_CLOEXEC)
        guard socket >= 0, dup2(nothing, 0) == 0, dup2(2, 1) == 1 else { return false }
        // Terminals and systemd signal all processes, while the server still schedules.
        for number in [SIGINT, SIGTERM, SIGHUP, SIGPIPE] { signal(number, SIG_IGN) }
        let sandbox = Sandbox(id: arguments[command.count + 1], directory: arguments[command.count], socket: socket)
        var worker = StrategyWorker(sandbox: sandbox, memory: memory)
        worker.serve(socket)
        return true
    }

    private mutating func serve(_ socket: Int32) {
        let lines = Mutex<[WorkerReport.Line]>([])
        HostServices.shared.setLog { level, text, _ in
            lines.withLock { $0.count < WorkerReport.linesMax ? $0.append(.init(level: level, text: text)) : () }
        }
        let size = MemoryLayout<WorkerConnection.Response>.size
        while let function = Self.nextRequest(socket) {
            var report = WorkerReport()
            let isDone = perform(function, memory.call, &report)
            report.log = lines.withLock { exchange(&$0, with: []) }
            report.counters = HostServices.shared.takeCounters()
            var response = WorkerConnection.Response(
                result: isDone ? MARTLET_OK : MARTLET_FAILED, textCount: Int32(memory.writeText(report.text)),
                address: memory.address)
            guard unsafe write(socket, &response, size) == size else { return }
        }
    }

    private static func nextRequest(_ socket: Int32) -> WorkerConnection.Function? {
        var request: UInt8 = 0
        while true {
            let count = unsafe read(socket, &request, 1)
            if count == 1 { return WorkerConnection.Function(rawValue: request) }
            guard count < 0, errno == EINTR else { return nil }
        }
    }

    private mutating func perform(
        _ function: WorkerConnection.Function, _ call: SharedMemory.Call, _ report: inout WorkerReport
    ) -> Bool {
        switch function {
        case .create:
            let bytes = unsafe UnsafeBufferPointer<UInt8>(start: memory.array(at: call.data), count: call.dataCount)
            do throws(PluginRefusal) { strategy = try sandbox.load(config: unsafe Array(bytes)) } catch {
                report.refusal = error.reason
            }
            report.facts = strategy.map {
                WorkerReport.Facts(
                    version: $0.version, sha256: $0.sha256, reads: $0.reads, narrows: $0.narrows, orders: $0.orders,
                    scoresDevices: $0.scoresDevices, rescores: $0.rescores, explains: $0.explains, weights: $0.weights,
                    labelKeys: $0.labelKeys)
            }
            return strategy != nil
        case .destroy:
            strategy = nil
            return true
        case .score, .narrow, .order, .scoreDevices, .explain: return decide(function, call, &report)
        }
    }

    private func decide(
        _ function: WorkerConnection.Function, _ call: SharedMemory.Call, _ report: inout WorkerReport
    ) -> Bool {
        guard let strategy, let nodes = unsafe call.nodes, let pods = unsafe call.pods, let pod = unsafe pods.pointee
        else { return false }
        let dirty = unsafe call.dirty.map { unsafe Array(UnsafeBufferPointer(start: $0, count: call.dirtyCount)) }
        let input = unsafe StrategyInput(
            nodes: nodes, pod: pod, nodeCount: Int(nodes.pointee.node_count), scores: memory.array(at: call.data),
            dirty: dirty)
        // The interface promises zeros after the last node.
        let padding = unsafe Int(nodes.pointee.node_stride) - input.nodeCount
        switch function {
        case .score:
            unsafe (input.scores + input.nodeCount).update(repeating: 0, count: padding)
            return strategy.score(input)
        case .narrow:
            let feasible: UnsafeMutablePointer<UInt8> = unsafe memory.array(at: call.data)
            unsafe (feasible + input.nodeCount).update(repeating: 0, count: padding)
            return unsafe strategy.narrow(input, feasible)
        case .order:
            let waiting = unsafe WaitingPods(nodes: nodes, pods: pods, count: call.podCount)
            return unsafe strategy.order(waiting, into: memory.array(at: call.data))
        case .scoreDevices:
            return unsafe strategy.scoreDevices(on: call.node, count: call.dataCount, input, into: input.scores)
        case .explain:
            report.parts = strategy.explain(call.node, input) ?? []
            return !report.parts.isEmpty
        case .create, .destroy: return false
        }
    }
}

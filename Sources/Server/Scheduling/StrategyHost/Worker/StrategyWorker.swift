internal import CSchedulerABI
internal import Glibc
internal import SchedulerEngine
internal import Synchronization

/// Runs one strategy for a server, which calls it through a socket and shared memory.
public struct StrategyWorker {
    private let socket: Int32
    private let memory: SharedMemory
    private var strategy: LoadedStrategy?

    /// Executes calls until the server closes the socket.
    ///
    /// Expects the socket as descriptor 0 and the memory as descriptor 1.
    ///
    /// - Returns: false if there is no server.
    public static func run(directory: String, id: String) -> Bool {
        // What a strategy reads and prints must not be mixed with requests and responses.
        let (socket, file) = (fcntl(0, F_DUPFD_CLOEXEC, 3), fcntl(1, F_DUPFD_CLOEXEC, 3))
        let nothing = unsafe open("/dev/null", O_RDONLY | O_CLOEXEC)
        guard socket >= 0, file >= 0, dup2(nothing, 0) == 0, dup2(2, 1) == 1,
            let memory = SharedMemory(descriptor: file)
        else { return false }
        let lines = Mutex<[WorkerReport.Line]>([])
        HostServices.shared.setLog { level, text, _ in
            lines.withLock { $0.count < WorkerReport.linesMax ? $0.append(.init(level: level, text: text)) : () }
        }
        var worker = StrategyWorker(socket: socket, memory: memory)
        var message = WorkerStrategy.Message(number: 0)
        let size = MemoryLayout<WorkerStrategy.Message>.size
        while unsafe recv(socket, &message, size, 0) == size {
            var report = WorkerReport()
            let isDone = worker.perform(SharedMemory.Call.Function(rawValue: message.number), directory, id, &report)
            report.log = lines.withLock { lines in
                defer { lines = [] }
                return lines
            }
            report.counters = HostServices.shared.takeCounters()
            var response = WorkerStrategy.Message(number: isDone ? MARTLET_OK : MARTLET_FAILED)
            response.textCount = Int32(memory.writeText(report.text))
            guard unsafe send(socket, &response, size, Int32(MSG_NOSIGNAL)) == size else { break }
        }
        return true
    }

    private mutating func perform(
        _ function: SharedMemory.Call.Function?, _ directory: String, _ id: String, _ report: inout WorkerReport
    ) -> Bool {
        switch function {
        case .create:
            let call = memory.call
            let bytes = unsafe UnsafeBufferPointer<UInt8>(start: memory.array(at: call.data), count: call.dataCount)
            do throws(PluginRefusal) {
                let loaded = try PluginLoader(directory: directory).load(id, config: unsafe Array(bytes))
                report.facts = WorkerReport.Facts(
                    version: loaded.version, sha256: loaded.sha256, reads: loaded.reads, narrows: loaded.narrows,
                    orders: loaded.orders, scoresDevices: loaded.scoresDevices, weights: loaded.weights,
                    labelKeys: loaded.labelKeys)
                strategy = loaded
                return true
            } catch {
                report.refusal = error.reason
                return false
            }
        case .score, .narrow, .order, .scoreDevices: return decide(function, memory.readCall())
        case nil: return false
        }
    }

    private func decide(_ function: SharedMemory.Call.Function?, _ call: SharedMemory.Call) -> Bool {
        guard let strategy, let nodes = unsafe call.nodes, let pods = unsafe call.pods, let pod = unsafe pods.pointee
        else { return false }
        let input = unsafe StrategyInput(
            nodes: nodes, pod: pod, nodeCount: Int(nodes.pointee.node_count), scores: memory.array(at: call.data))
        switch function {
        case .score: return strategy.score(input)
        case .narrow: return unsafe strategy.narrow(input, memory.array(at: call.data))
        case .order:
            let waiting = unsafe WaitingPods(nodes: nodes, pods: pods, count: call.podCount)
            return unsafe strategy.order(waiting, into: memory.array(at: call.data))
        case .scoreDevices:
            return unsafe strategy.scoreDevices(on: call.node, count: call.dataCount, input, into: input.scores)
        case .create, nil: return false
        }
    }
}

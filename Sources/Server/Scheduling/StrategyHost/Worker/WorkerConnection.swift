internal import CSandbox
internal import Glibc

/// The server's side of a worker process. Sends requests, and enforces the limits. Not safe for concurrent use.
final class WorkerConnection: @unchecked Sendable {
    private static let threadsMax = 256

    /// A request. Its arguments are in the shared memory.
    enum Function: UInt8 { case create, score, narrow, order, scoreDevices, explain, destroy }

    /// Any bits are a valid value, since the strategy can write to the socket.
    struct Response {
        var result: Int32 = 0
        /// Size of the report in the shared memory.
        var textCount: Int32 = 0
        /// Where the worker has mapped the shared memory.
        var address = 0
    }

    let memory: SharedMemory
    /// Why the process was ended, such as `does not answer`.
    private(set) var fault: String?
    /// Of the last request.
    private(set) var timer = CallTimer()
    private let memoryMebibytes: Int
    private var nextCheck = ContinuousClock.now
    private let socket: Int32
    private let process: any WorkerProcess
    private var isReaped = false

    init(_ id: String, directory: String, program: WorkerProgram) throws(PluginRefusal) {
        func refuse(_ why: String) -> PluginRefusal {
            PluginRefusal(id: id, reason: "strategy \(id) can't have a process of its own: \(why)")
        }
        let permissions = try StrategyPermissions.read(of: id, in: directory)
        memoryMebibytes = permissions.memoryMebibytes
        let file = sandbox_create_memory(Int64(SharedMemory.bytesMax))
        guard file >= 0 else { throw refuse(PluginFile.describe(errno)) }
        defer { close(file) }
        guard let memory = SharedMemory(descriptor: file) else { throw refuse(PluginFile.describe(errno)) }
        self.memory = memory
        var sockets: [Int32] = [-1, -1]
        let type = Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue)
        guard unsafe socketpair(AF_UNIX, type, 0, &sockets) == 0 else { throw refuse(PluginFile.describe(errno)) }
        // With it open here, the end of the process would not close the connection.
        defer { close(sockets[1]) }
        socket = sockets[0]
        do {
            let arguments: [String] = StrategyWorker.command + [directory, id]
            process = try program.start(arguments, permissions.environment, [sockets[1], file])
        } catch {
            close(sockets[0])
            throw refuse("\(error)")
        }
    }

    deinit {
        close(socket)
        if !isReaped { _ = process.end() }
    }

    /// Returns nil if there is a ``fault``.
    func perform(_ function: Function, within limit: Duration) -> Response? {
        guard fault == nil else { return nil }
        timer = CallTimer()
        var request = function.rawValue
        guard unsafe send(socket, &request, 1, Int32(MSG_NOSIGNAL | MSG_DONTWAIT)) == 1 else {
            fault = reap() + " before the call"
            return nil
        }
        while !isReadable() {
            timer.tick(checkUsage())
            if timer.exceeds(limit) { stop("does not answer") }
            guard fault == nil else { return nil }
        }
        var response = Response()
        let size = MemoryLayout<Response>.size
        let count = unsafe recv(socket, &response, size, Int32(MSG_DONTWAIT))
        if count <= 0 {
            fault = reap()
        } else if count != size {
            stop("sends an invalid response")
        } else if ContinuousClock.now >= nextCheck {
            _ = checkUsage()
        }
        return fault == nil ? response : nil
    }

    /// Waits for one interval of the timer.
    private func isReadable() -> Bool {
        var waiting = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        while true {
            let count = unsafe poll(&waiting, 1, CallTimer.intervalMilliseconds)
            if count >= 0 || errno != EINTR { return count > 0 }
        }
    }

    private func checkUsage() -> ProcessUsage? {
        nextCheck = .now + CallTimer.interval
        guard let usage = ProcessUsage(of: "\(process.id)") else { return nil }
        if usage.residentBytes > memoryMebibytes << 20 { stop("uses more than \(memoryMebibytes) MiB of memory") }
        if usage.threads > Self.threadsMax { stop("has more than \(Self.threadsMax) threads") }
        return usage
    }

    /// Does not wait: a large process takes a while to exit.
    private func stop(_ reason: String) {
        fault = fault ?? reason
        kill(process.id, SIGKILL)
    }

    /// Returns how a process has ended that no longer uses its socket.
    private func reap() -> String {
        let status = process.end()
        isReaped = true
        return status > 128 ? "crashes with signal \(status - 128)" : "ends its process"
    }
}

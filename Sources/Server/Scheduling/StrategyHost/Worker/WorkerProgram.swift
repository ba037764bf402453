/// A started process that runs ``StrategyWorker``.
public protocol WorkerProcess: Sendable {
    var id: Int32 { get }

    /// Ends the process if it still runs, and waits for that.
    ///
    /// - Returns: Its exit status; 128 and the signal's number if a signal ended it.
    func end() -> Int32
}

/// Starts processes for strategies.
public struct WorkerProgram: Sendable {
    public typealias Start =
        @Sendable (_ arguments: [String], _ environment: [String], _ files: [Int32]) throws -> any WorkerProcess

    let start: Start

    /// - Parameter start: Starts a process that passes its arguments to ``StrategyWorker/run(arguments:)``. The files
    ///   become its descriptors from 0 on.
    public init(_ start: @escaping Start) { self.start = start }
}

/// A deadline for a test that polls. Only a hanging test reaches it, also on a busy machine.
public struct Patience: Sendable {
    public struct Exhausted: Error, CustomStringConvertible {
        public let description: String
    }

    private static let limit = Duration.seconds(600)

    private let deadline = ContinuousClock.now + limit

    public init() {}

    public var isExhausted: Bool { ContinuousClock.now >= deadline }

    /// Lets others work before the next attempt.
    ///
    /// - Throws: ``Exhausted`` after the deadline.
    public func pause(file: String = #fileID, line: Int = #line) async throws {
        guard !isExhausted else {
            throw Exhausted(description: "\(file):\(line): still waiting after \(Self.limit)")
        }
        try await Task.sleep(for: .milliseconds(1))
    }
}

/// Returns when the condition is false.
///
/// - Throws: ``Patience/Exhausted`` if it stays true.
public nonisolated(nonsending) func wait(
    file: String = #fileID, line: Int = #line, while condition: nonisolated(nonsending) () async throws -> Bool
) async throws {
    let patience = Patience()
    while try await condition() { try await patience.pause(file: file, line: line) }
}

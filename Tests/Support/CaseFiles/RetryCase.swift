import Foundation

/// A line of `Tests/BulkTests/Cases/retries.txt`, which explains it.
public struct RetryCase: Sendable {
    public let operation: String
    public let isAtomic: Bool
    public let isDryRun: Bool
    public let attempts: [String]
    public let outcome: String

    public static func all() throws -> [RetryCase] {
        let file = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../BulkTests/Cases/retries.txt")
            .standardized
        return try String(contentsOf: file, encoding: .utf8).split(separator: "\n").filter { !$0.hasPrefix("#") }.map {
            line in
            let columns = line.split(separator: "|").map { $0.split(separator: " ").map(String.init) }
            // Only the tests of the Go and Python clients include the transport.
            let attempts: [String] = columns[1].map { $0 == "reset" ? "lost" : $0 }
            return RetryCase(
                operation: columns[0].last ?? "", isAtomic: columns[0].contains("atomic"),
                isDryRun: columns[0].contains("dry-run"), attempts: attempts, outcome: columns[2][0])
        }
    }
}

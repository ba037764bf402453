public import Foundation

/// Responses of a real server: those of Tests/Conformance and, if they exist, those of ``shared``.
public enum Recordings {
    /// A directory with more recordings, which are not part of the repository.
    public static let shared = ProcessInfo.processInfo.environment["MARTLET_SHARED"].map { URL(filePath: $0) }

    /// The folders that have `cases` and `recorded`; the package's own comes first.
    public static let folders: [URL] = {
        let package = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let further = shared?.appending(path: "conformance")
        return [package.appending(path: "Tests/Conformance")]
            + [further].compactMap { $0 }.filter { FileManager.default.fileExists(atPath: $0.path) }
    }()

    /// The recordings with a name, one for each folder that has it.
    public static func files(_ name: String) -> [URL] {
        folders.map { $0.appending(path: "recorded/\(name).json") }
            .filter { FileManager.default.fileExists(atPath: $0.path) }
    }

    public static func bytes(_ file: URL) throws -> [UInt8] { [UInt8](try Data(contentsOf: file)) }
}

import Encodings
import FoundationEssentials
import PKI
import Posix

/// A directory among the user's caches, with a file for each key.
struct CacheDirectory {
    private let path: String?
    private let suffix: String
    private var hasWarned = false

    init(_ name: String, extension suffix: String = "") {
        self.suffix = suffix
        let set: [String: String] = ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }
        path = (set["XDG_CACHE_HOME"] ?? set["HOME"].map { "\($0)/.cache" }).map { "\($0)/martlet/\(name)" }
    }

    /// Returns nil if there is no home directory.
    func file(for key: String) -> String? {
        path.map { "\($0)/\(Hexadecimal.encode(SHA256.digest(Array(key.utf8))))\(suffix)" }
    }

    mutating func store(_ bytes: [UInt8], for key: String) {
        guard let path, let file = file(for: key) else { return warn("downloads are not cached: set XDG_CACHE_HOME") }
        do {
            try Files.makeDirectory(path)
            try Data(bytes).write(to: URL(filePath: file), options: .atomic)
        } catch { warn("downloads are not cached (\(error)): set XDG_CACHE_HOME to a writable directory") }
    }

    /// Only the first warning is printed.
    mutating func warn(_ text: String) {
        if !hasWarned { LogOutput.writeLine("warning: \(text)") }
        hasWarned = true
    }
}

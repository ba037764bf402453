import Encodings
import Posix

/// The files that a git repository tracks, which no pattern ignores. The index is read when it is first needed.
///
/// - Source: git's manual page gitformat-index(5).
package final class GitIndex {
    private static let bytesMax: Int = 256 << 20
    private static let pathBytesMax: Int = 4096

    private let workTree: String
    /// The files and their directories; nil if the index cannot be read.
    private lazy var tracked: Set<Substring>? = read()

    init(ofWorkTree workTree: String) { self.workTree = workTree }

    /// Whether the repository tracks a file, or one below a directory. If that is unknown, it is assumed.
    func tracks(_ path: String) -> Bool { tracked?.contains(path.trimmingPrefix(workTree).trimmingPrefix("/")) ?? true }

    private func read() -> Set<Substring>? {
        var directory = "\(workTree)/.git"
        // A submodule or a linked work tree has a file that names the directory.
        if let link = Self.content(of: directory) {
            let target = String(decoding: link.dropFirst("gitdir: ".count).prefix { $0 >= 0x20 }, as: UTF8.self)
            directory = target.hasPrefix("/") ? target : "\(workTree)/\(target)"
        }
        guard Files.exists("\(directory)/index") else { return [] }
        guard let index = Self.content(of: "\(directory)/index") else { return nil }
        func shared(_ hash: String) -> [UInt8]? { Self.content(of: "\(directory)/sharedindex.\(hash)") }
        // SHA-1 or SHA-256.
        return Self.paths(in: index, hashBytes: 20, shared: shared)
            ?? Self.paths(in: index, hashBytes: 32, shared: shared)
    }

    private static func content(of path: String) -> [UInt8]? {
        Files.isFile(path) ? try? Files.read(path, bytesMax: bytesMax) : nil
    }

    /// Returns the files of an index of version 2 to 4, and their directories; nil for other bytes.
    ///
    /// - Parameter shared: Returns the other part of a split index by its hash. Files that were removed from it count too.
    package static func paths(
        in index: [UInt8], hashBytes: Int, shared: (String) -> [UInt8]? = { _ in nil }
    ) -> Set<Substring>? {
        var rest = index.dropFirst(4)
        func number(_ byteCount: Int) -> Int {
            defer { rest = rest.dropFirst(byteCount) }
            return rest.prefix(byteCount).reduce(0) { $0 << 8 | Int($1) }
        }
        let version = number(4)
        guard index.starts(with: "DIRC".utf8), 2...4 ~= version else { return nil }
        var paths: Set<Substring> = []
        var path: [UInt8] = []
        for _ in 0..<number(4) {
            let start = rest.startIndex
            rest = rest.dropFirst(40 + hashBytes)
            let flags = number(2)
            if flags & 0x4000 != 0 { rest = rest.dropFirst(2) }
            // Version 4 has the number of bytes to remove from the previous path.
            var removed = version == 4 ? number(1) : path.count
            if version == 4, removed >= 0x80 { removed = (removed - 0x7f) << 7 | number(1) }
            guard let end = rest.prefix(pathBytesMax).firstIndex(of: 0) else { return nil }
            path = Array(path.dropLast(removed) + rest[..<end])
            guard path.count == flags & 0xfff else { return nil }
            rest = rest[end...].dropFirst(version == 4 ? 1 : 8 - (end - start) % 8)
            var name = Substring(decoding: path, as: UTF8.self)
            while paths.insert(name).inserted, let slash = name.lastIndex(of: "/") { name = name[..<slash] }
        }
        // Only a split index has entries without a path, which replace those of its other part.
        let hasReplacements: Bool = paths.remove("") != nil
        while rest.count >= 8 + hashBytes {
            let isLink: Bool = rest.starts(with: "link".utf8)
            rest = rest.dropFirst(4)
            let size: Int = number(4)
            if isLink, case let hash = Array(rest.prefix(hashBytes)), hash.contains(where: { $0 != 0 }) {
                return shared(Hexadecimal.encode(hash)).flatMap { Self.paths(in: $0, hashBytes: hashBytes) }?.union(
                    paths)
            }
            rest = rest.dropFirst(size)
        }
        return hasReplacements ? nil : paths
    }
}

import Glibc
import Manifests
import OfflineValidation

/// Files, objects or findings that are not reported. Each list that is not empty must have a match.
struct Exclusion: Sendable {
    /// The directory that ``paths`` are relative to.
    var root: Path
    var paths: [IgnorePattern] = []
    var kinds: [String] = []
    var names: [String] = []
    var rules: [Rule] = []

    func matches(_ path: Path, object: ObjectIdentity?, rule: Rule?) -> Bool {
        (rules.isEmpty || rules.contains { $0 == rule }) && Self.matches(names, [object?.name])
            && Self.matches(kinds, [object?.kind, object?.qualifiedKind])
            && (paths.isEmpty || root.contains(path) && covers(path))
    }

    private static func matches(_ patterns: [String], _ texts: [String?]) -> Bool {
        patterns.isEmpty
            || texts.compactMap(\.self).contains { text in patterns.contains { unsafe fnmatch($0, text, 0) == 0 } }
    }

    /// As in git, the last pattern that matches a file or a directory decides, and a directory includes its content.
    private func covers(_ path: Path) -> Bool {
        let parts: ArraySlice<String> = path.components.dropFirst(root.components.count)
        return parts.indices.contains { index in
            paths.last { $0.matches(parts[...index], isDirectory: index + 1 < parts.endIndex) }?
                .isNegated == false
        }
    }
}

extension Exclusion {
    /// Reads a file such as `.sourceignore`. Returns nil if it has no patterns that can be read.
    init?(patternsIn file: Path, _ permissions: Permissions) {
        guard file.isFile, permissions.permitsReading(file), let bytes = try? file.read() else { return nil }
        self.init(root: file.parent, paths: IgnorePattern.all(in: bytes))
        if paths.isEmpty { return nil }
    }
}

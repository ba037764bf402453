import Posix

/// A file that may have objects.
package struct InputFile: Sendable {
    /// `-` for standard input.
    package var path: String
    /// As messages show it.
    package var name: String
    /// Whether the user has named it. Any other file is skipped if it has no objects.
    package var isNamed: Bool

    package init(_ path: String, isNamed: Bool = true) {
        self.path = path
        self.isNamed = isNamed
        name = path == "-" ? "standard input" : path
    }

    /// `web.yaml, standard input`
    package static func names(_ paths: [String]) -> String { paths.map { InputFile($0).name }.joined(separator: ", ") }
}

/// Why a whole file or directory cannot be used.
package struct InputError: Error, CustomStringConvertible {
    package let description: String
    /// False if the content is at fault.
    package let isUnreadable: Bool

    init(_ description: String) {
        self.description = description
        isUnreadable = false
    }

    init(_ error: FileError) {
        let isMisnamed = error.path.hasReplacedBytes && !Files.exists(error.path)
        description = "cannot read \(error.path): \(isMisnamed ? "its name is not UTF-8; rename it" : error.reason)"
        isUnreadable = true
    }
}

/// Counts what was not read in directories and archives. A hidden or ignored directory counts once.
package struct SkippedFiles: Sendable {
    package enum Reason: CaseIterable, Sendable {
        case foreign, hidden, ignored, archive, brokenLink, linkToParent, invalidName, subdirectory, vendored
        case otherExtension, linkToDirectory
    }

    package var counts: [Reason: Int] = [:]

    package init() {}

    package mutating func add(_ reason: Reason) { counts[reason, default: 0] += 1 }

    /// `skipped 3 files without Kubernetes objects, 1 hidden path`; nil if nothing was skipped.
    package var summary: String? {
        let parts: [String] = Reason.allCases.compactMap { reason in
            guard let count = counts[reason] else { return nil }
            let plural = count == 1 ? "" : "s"
            return switch reason {
            case .foreign: "\(count) file\(plural) without Kubernetes objects"
            case .hidden: "\(count) hidden path\(plural)"
            case .ignored: "\(count) git-ignored path\(plural)"
            case .archive: "\(count) archive\(plural) (name one to read it)"
            case .brokenLink: "\(count) broken link\(plural)"
            case .linkToParent: "\(count) link\(plural) to a parent directory"
            case .invalidName: "\(count) path\(plural) whose name is not UTF-8 (rename one to read it)"
            case .subdirectory: "\(count) \(count == 1 ? "subdirectory" : "subdirectories") (see -R)"
            case .otherExtension: "\(count) file\(plural) with another extension (name one to read it)"
            case .linkToDirectory: "\(count) link\(plural) to a directory (name one to read it)"
            case .vendored: "\(count) tree\(plural) of vendored Go modules"
            }
        }
        return parts.isEmpty ? nil : "skipped " + parts.joined(separator: ", ")
    }
}

extension String {
    /// Whether a name seems to have been decoded from bytes that are not UTF-8.
    var hasReplacedBytes: Bool { unicodeScalars.contains("\u{FFFD}") }
}

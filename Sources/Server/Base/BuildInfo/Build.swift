/// Defined by CCommit, or by CNoCommit in a product without it.
@_extern(c, "martlet_commit")
private func linkedCommit() -> UnsafePointer<CChar>

/// The version of a binary, and the commit that it was built from.
package struct Build: Hashable, Sendable, CustomStringConvertible {
    package let version: String
    /// The full hash, followed by `-dirty` if the checkout had uncommitted changes. Empty if it is unknown.
    package let commit: String

    /// The build of this process.
    package static let current: Build = Build(version: "0.6.0", commit: unsafe String(cString: linkedCommit()))

    package init(version: String, commit: String) {
        self.version = version
        self.commit = commit
    }

    package var commitHash: String { String(commit.prefix { $0 != "-" }) }
    package var isDirty: Bool { commit.hasSuffix("-dirty") }

    /// `0.4.0 (28c3cfba)`.
    package var description: String {
        commit.isEmpty ? version : "\(version) (\(commitHash.prefix(8))\(isDirty ? "-dirty" : ""))"
    }
}
